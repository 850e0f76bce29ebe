/* SPDX-License-Identifier: Apache-2.0
 *
 * print.cc -- prints a linked file as .proto text.  Equal texts share an id, so a change of the
 * layout would give new ids to known schemas.
 *
 * libprotobuf's DebugString() does not serve: it moves nested messages in front of maps, and so
 * changes the message indexes by which records name their types.
 *
 * Runtimes disagree on whether map entries count in these indexes, and some refuse a written entry.
 * So each map becomes map<,> behind the nested messages, and an entry that counts leaves an empty
 * placeholder message.  Every runtime counts alike in such a text, and one with map<,> in front of
 * a message comes from an earlier release or an import.
 */
#include "schema/protobuf/protobuf.h"

#include <algorithm>
#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/text_format.h>

using text_list = std::vector<std::string>;

/* The map entries that count in the message indexes of the printed text. */
enum class counting { written, all, none, not_even_placeholders };

struct printer {
    const protobuf_schema &schema;
    bool normalized;
    counting entries;
    bool keeps_places; /* of maps among the messages; an entry that counts is written out */
    std::string text = "";
    std::string indent = "";
    size_t cost = 0;
    size_t option_bytes = 0;

    /* A byte of a descriptor can stand for a long name. */
    void count(const std::string &part_of_option)
    {
        check_limit(option_bytes += part_of_option.size(), SCHEMA_TOTAL_BYTES_MAX,
                    "the size of the options");
    }
    void line(const std::string &words)
    {
        text += indent + words + "\n";
    }
    void open(const std::string &words)
    {
        text += indent.empty() ? "\n" : "";
        line(words + " {");
        indent += "  ";
    }
    void close()
    {
        indent.resize(indent.size() - 2);
        line("}");
    }
};

static std::string quote(const std::string &text)
{
    bool is_utf8 = pb::internal::IsStructurallyValidUTF8(text);
    return '"' + (is_utf8 ? pb::strings::Utf8SafeCEscape(text) : pb::CEscape(text)) + '"';
}

/* Java clients cannot parse the plus in 1e+10. */
static std::string without_plus(std::string number)
{
    number.erase(std::remove(number.begin(), number.end(), '+'), number.end());
    return number;
}

/* ---- Options ---- */

static field_list fields_of(const pb::Message &message)
{
    const pb::UnknownFieldSet &unknown = message.GetReflection()->GetUnknownFields(message);
    if (!unknown.empty()) {
        throw refusal{"an option sets field " + std::to_string(unknown.field(0).number()) + " of " +
                      message.GetTypeName() + ", which no imported file defines"};
    }
    field_list fields;
    message.GetReflection()->ListFields(message, &fields);
    return fields;
}

static std::string aggregate_of(printer &out, const pb::Message &message);

static text_list values_of(printer &out, const pb::Message &message,
                           const pb::FieldDescriptor *field)
{
    const pb::Reflection &reflection = *message.GetReflection();
    bool is_list = field->is_repeated();
    text_list values(is_list ? reflection.FieldSize(message, field) : 1);
    for (int i = 0; i < static_cast<int>(values.size()); i++) {
        if (field->message_type() != nullptr) {
            values[i] = aggregate_of(out, is_list ? reflection.GetRepeatedMessage(message, field, i)
                                                  : reflection.GetMessage(message, field));
            continue;
        }
        if (field->type() == pb::FieldDescriptor::TYPE_STRING) {
            values[i] = quote(is_list ? reflection.GetRepeatedString(message, field, i)
                                      : reflection.GetString(message, field));
        } else {
            pb::TextFormat::PrintFieldValueToString(message, field, is_list ? i : -1, &values[i]);
            values[i] = field->type() == pb::FieldDescriptor::TYPE_BYTES ? values[i]
                                                                         : without_plus(values[i]);
        }
        out.count(values[i]);
    }
    if (field->is_map()) {
        std::sort(values.begin(), values.end());
    }
    return values;
}

static std::string aggregate_of(printer &out, const pb::Message &message)
{
    text_list members;
    for (const pb::FieldDescriptor *field : fields_of(message)) {
        std::string values = pb::Join(values_of(out, message, field), ", ");
        std::string name = field->is_extension() ? "[" + field->full_name() + "]" : field->name();
        out.count(name);
        members.push_back(name + ": " + (field->is_repeated() ? "[" + values + "]" : values));
    }
    return members.empty() ? "{}" : "{ " + pb::Join(members, ", ") + " }";
}

/* Returns the usual spelling, with a leading dot only where a scope hides the name's first word. */
static std::string option_name(const printer &out, const std::string &name, std::string scope)
{
    std::string first_word = "." + name.substr(0, name.find('.'));
    for (; !scope.empty(); scope = outer_scope(scope)) {
        if (out.schema.pool.FindFileContainingSymbol(scope + first_word) != nullptr) {
            return "(." + name + ")";
        }
    }
    return "(" + name + ")";
}

static text_list options_of(printer &out, const pb::Message &options, const std::string &scope)
{
    text_list result;
    std::string bytes = options.SerializePartialAsString();
    if (bytes.empty()) {
        return result;
    }
    /* Only the schema's own copy of the type knows the custom options. */
    const pb::Descriptor *type = out.schema.pool.FindMessageTypeByName(options.GetTypeName());
    auto known =
        protobuf_unpack(out.schema, type ? type : options.GetDescriptor(), bytes, out.cost);
    pb::UnknownFieldSet &unknown = *known->GetReflection()->MutableUnknownFields(known.get());
    if (unknown.field_count() == 1 && unknown.field(0).number() == debug_redact_number(options) &&
        unknown.field(0).type() == pb::UnknownField::TYPE_VARINT) {
        result.emplace_back(unknown.field(0).varint() != 0 ? "debug_redact = true"
                                                           : "debug_redact = false");
        unknown.Clear();
    }
    for (const pb::FieldDescriptor *field : fields_of(*known)) {
        std::string name =
            field->is_extension() ? option_name(out, field->full_name(), scope) : field->name();
        for (const std::string &value : values_of(out, *known, field)) {
            result.push_back(name + " = " + value);
            out.count(name);
        }
    }
    return result;
}

static void print_options(printer &out, const pb::Message &options, const std::string &scope)
{
    for (const std::string &option : options_of(out, options, scope)) {
        out.line("option " + option + ";");
    }
}

static std::string in_brackets(const text_list &options)
{
    return options.empty() ? ";" : " [" + pb::Join(options, ", ") + "];";
}

/* ---- Fields ---- */

static std::string default_json_name(const std::string &name)
{
    std::string result;
    for (size_t i = 0; i < name.size(); i++) {
        if (name[i] != '_') {
            bool is_raised = i > 0 && name[i - 1] == '_' && pb::ascii_islower(name[i]);
            result += is_raised ? pb::ascii_toupper(name[i]) : name[i];
        }
    }
    return result;
}

std::string protobuf_type_name(const pb::FieldDescriptor *field)
{
    if (const pb::Descriptor *message = field->message_type()) {
        return field->is_map() ? "map<" + protobuf_type_name(message->map_key()) + ", " +
                                     protobuf_type_name(message->map_value()) + ">"
                               : "." + message->full_name();
    }
    return field->enum_type() ? "." + field->enum_type()->full_name() : field->type_name();
}

/* Returns whether this map entry counts, and a message follows it. */
static bool shifts_indexes(const printer &out, const pb::Descriptor *entry)
{
    if (out.entries != counting::all &&
        (out.entries != counting::written || out.schema.is_hidden(entry))) {
        return false;
    }
    const pb::Descriptor *outer = entry->containing_type();
    /* Go moves the maps to the front when it sends a text that was printed here. */
    for (int i = out.schema.is_hidden(entry) ? outer->nested_type_count() - 1 : 0;
         i > entry->index(); i--) {
        if (protobuf_is_placeholder(outer->nested_type(i))) {
            return false;
        }
    }
    int last = outer->nested_type_count() - 1;
    while (last > entry->index() && outer->nested_type(last)->options().map_entry()) {
        last--;
    }
    return last > entry->index();
}

/* Returns whether map<,> stands for this nested message. */
static bool is_folded(const printer &out, const pb::Descriptor *type)
{
    return type->options().map_entry() && !(out.keeps_places && shifts_indexes(out, type));
}

bool protobuf_is_placeholder(const pb::Descriptor *type)
{
    const std::string &name = type->name();
    return name.back() == '_' &&
           pb::HasSuffixString(name.substr(0, name.find_last_not_of('_') + 1), "Entry") &&
           type->containing_type() != nullptr &&
           type->field_count() + type->nested_type_count() == 0;
}

static void print_placeholder(printer &out, const pb::Descriptor *entry)
{
    std::string suffix = "_";
    while (out.schema.pool.FindFileContainingSymbol(entry->full_name() + suffix) != nullptr) {
        suffix += "_";
    }
    out.open("message " + entry->name() + suffix);
    out.close();
}

static void check_map_entries(const pb::Descriptor *message)
{
    std::vector<int> uses(message->nested_type_count());
    for (int i = 0; i < message->field_count(); i++) {
        if (message->field(i)->is_map()) {
            uses.at(message->field(i)->message_type()->index())++;
        }
    }
    for (int i = 0; i < message->nested_type_count(); i++) {
        if (message->nested_type(i)->options().map_entry() && uses[i] != 1) {
            throw refusal{message->full_name() + ": each map entry must belong to one map field"};
        }
    }
}

static void print_field(printer &out, const pb::FieldDescriptor *field)
{
    text_list options = options_of(out, field->options(), field->full_name());
    if (field->json_name() != default_json_name(field->name())) {
        options.insert(options.begin(), "json_name = " + quote(field->json_name()));
    }
    if (field->has_default_value()) {
        pb::FieldDescriptorProto copy;
        field->CopyTo(&copy);
        std::string value = copy.default_value(); /* bytes are escaped already */
        value = field->type() == pb::FieldDescriptor::TYPE_STRING  ? quote(value)
                : field->type() == pb::FieldDescriptor::TYPE_BYTES ? '"' + value + '"'
                                                                   : without_plus(value);
        options.insert(options.begin(), "default = " + value);
    }
    bool names_entry = field->is_map() && !is_folded(out, field->message_type());
    std::string type =
        names_entry ? "." + field->message_type()->full_name() : protobuf_type_name(field);
    const char *label = field->is_map() && !names_entry ? ""
                        : field->is_repeated()          ? "repeated "
                        : field->is_required()          ? "required "
                        : field->has_optional_keyword() ? "optional "
                                                        : "";
    out.line(label + type + " " + field->name() + " = " + std::to_string(field->number()) +
             in_brackets(options));
}

/* Lists the fields or values of a definition.  Normalizing sorts those from first_sorted on. */
template <typename owner, typename member>
static std::vector<const member *> members_of(const printer &out, const owner *parent, int count,
                                              const member *(owner::*at)(int) const,
                                              int first_sorted = 0)
{
    std::vector<const member *> members;
    for (int i = 0; i < count; i++) {
        members.push_back((parent->*at)(i));
    }
    if (out.normalized) {
        std::stable_sort(members.begin() + first_sorted, members.end(),
                         [](auto *a, auto *b) { return a->number() < b->number(); });
    }
    return members;
}

/* ---- Definitions ---- */

static std::string range_of(int first, int last, int largest)
{
    return std::to_string(first) + (first == last     ? ""
                                    : last == largest ? " to max"
                                                      : " to " + std::to_string(last));
}

/* beyond: 1 if the end of a range is the number behind it, as in messages. */
template <typename owner>
static void print_reserved(printer &out, const owner *parent, int beyond, int largest)
{
    std::vector<std::pair<int, int>> ranges;
    text_list names;
    for (int i = 0; i < parent->reserved_range_count(); i++) {
        int end = parent->reserved_range(i)->end;
        ranges.emplace_back(parent->reserved_range(i)->start, end > 0 ? end - beyond : end);
    }
    for (int i = 0; i < parent->reserved_name_count(); i++) {
        names.push_back(quote(parent->reserved_name(i)));
    }
    if (out.normalized) {
        std::sort(ranges.begin(), ranges.end());
        std::sort(names.begin(), names.end());
    }
    text_list numbers;
    for (auto [first, last] : ranges) {
        numbers.push_back(range_of(first, last, largest));
    }
    for (const text_list *list : {&numbers, &names}) {
        if (!list->empty()) {
            out.line("reserved " + pb::Join(*list, ", ") + ";");
        }
    }
}

template <typename owner> static void print_enums_and_extensions(printer &out, const owner *parent)
{
    for (int i = 0; i < parent->enum_type_count(); i++) {
        const pb::EnumDescriptor *type = parent->enum_type(i);
        out.open("enum " + type->name());
        print_options(out, type->options(), type->full_name());
        print_reserved(out, type, 0, INT32_MAX);
        /* The first value is the default, and keeps its place. */
        for (auto *value :
             members_of(out, type, type->value_count(), &pb::EnumDescriptor::value, 1)) {
            out.line(value->name() + " = " + std::to_string(value->number()) +
                     in_brackets(options_of(out, value->options(), value->full_name())));
        }
        out.close();
    }
    for (int i = 0; i < parent->extension_count(); i++) {
        out.open("extend ." + parent->extension(i)->containing_type()->full_name());
        print_field(out, parent->extension(i));
        out.close();
    }
}

static void print_oneof(printer &out, const pb::OneofDescriptor *oneof)
{
    out.open("oneof " + oneof->name());
    print_options(out, oneof->options(), oneof->full_name());
    for (auto *field : members_of(out, oneof, oneof->field_count(), &pb::OneofDescriptor::field)) {
        print_field(out, field);
    }
    out.close();
}

static void print_message(printer &out, const pb::Descriptor *message)
{
    if (out.entries == counting::not_even_placeholders && protobuf_is_placeholder(message)) {
        return;
    }
    check_map_entries(message);
    out.open("message " + message->name());
    print_options(out, message->options(), message->full_name());
    print_reserved(out, message, 1, pb::FieldDescriptor::kMaxNumber);
    /* A map defines a nested message where it stands. */
    int next = 0;
    int nested_count = message->nested_type_count();
    auto print_nested_up_to_map = [&] {
        for (; next < nested_count; next++) {
            if (!is_folded(out, message->nested_type(next))) {
                print_message(out, message->nested_type(next));
            } else if (out.keeps_places) {
                break;
            } else if (shifts_indexes(out, message->nested_type(next))) {
                print_placeholder(out, message->nested_type(next));
            }
        }
    };
    std::vector<bool> is_printed(message->oneof_decl_count());
    for (auto *field : members_of(out, message, message->field_count(), &pb::Descriptor::field)) {
        const pb::OneofDescriptor *oneof = field->real_containing_oneof();
        if (field->is_map() && is_folded(out, field->message_type())) {
            print_nested_up_to_map();
            next++;
        }
        if (oneof == nullptr) {
            print_field(out, field);
        } else if (!is_printed[oneof->index()]) {
            is_printed[oneof->index()] = true;
            print_oneof(out, oneof);
        }
    }
    print_nested_up_to_map();
    for (int i = 0; i < message->extension_range_count(); i++) {
        const pb::Descriptor::ExtensionRange *range = message->extension_range(i);
        out.line("extensions " +
                 range_of(range->start, range->end - 1, pb::FieldDescriptor::kMaxNumber) + ";");
    }
    print_enums_and_extensions(out, message);
    out.close();
}

static void print_service(printer &out, const pb::ServiceDescriptor *service)
{
    out.open("service " + service->name());
    print_options(out, service->options(), service->full_name());
    for (int i = 0; i < service->method_count(); i++) {
        const pb::MethodDescriptor *method = service->method(i);
        out.open("rpc " + method->name() + (method->client_streaming() ? "(stream ." : "(.") +
                 method->input_type()->full_name() + ") returns " +
                 (method->server_streaming() ? "(stream ." : "(.") +
                 method->output_type()->full_name() + ")");
        print_options(out, method->options(), method->full_name());
        out.close();
    }
    out.close();
}

static std::string print_file(printer out)
{
    const pb::FileDescriptor *file = out.schema.file;
    out.line("syntax = " + quote(pb::FileDescriptor::SyntaxName(file->syntax())) + ";");
    if (!file->package().empty()) {
        out.line("package " + file->package() + ";");
    }
    text_list imports;
    for (int i = 0; i < file->dependency_count(); i++) {
        bool is_public = false;
        for (int k = 0; k < file->public_dependency_count(); k++) {
            is_public |= file->public_dependency(k) == file->dependency(i);
        }
        imports.push_back((is_public ? "public " : "") + quote(file->dependency(i)->name()));
    }
    if (out.normalized) {
        std::sort(imports.begin(), imports.end());
    }
    for (const std::string &name : imports) {
        out.line("import " + name + ";");
    }
    print_options(out, file->options(), file->package());
    for (int i = 0; i < file->message_type_count(); i++) {
        print_message(out, file->message_type(i));
    }
    print_enums_and_extensions(out, file);
    for (int i = 0; i < file->service_count(); i++) {
        print_service(out, file->service(i));
    }
    return out.text;
}

std::string protobuf_print_text(const protobuf_schema &schema, schema_form form)
{
    switch (form) {
    case SCHEMA_NORMALIZED_BY_CLIENT:
        return print_file(
            {schema, true, schema.was_text ? counting::none : counting::written, false});
    case SCHEMA_FORMER:
    case SCHEMA_FORMER_NORMALIZED:
        return print_file({schema, form != SCHEMA_FORMER, counting::none, true});
    case SCHEMA_COUNTED:
    case SCHEMA_COUNTED_NORMALIZED:
        return print_file({schema, form != SCHEMA_COUNTED, counting::all, false});
    case SCHEMA_UNCOUNTED:
    case SCHEMA_UNCOUNTED_NORMALIZED:
        return print_file({schema, form != SCHEMA_UNCOUNTED, counting::none, false});
    case SCHEMA_WITHOUT_PLACEHOLDERS:
    case SCHEMA_WITHOUT_PLACEHOLDERS_NORMALIZED:
        return print_file(
            {schema, form != SCHEMA_WITHOUT_PLACEHOLDERS, counting::not_even_placeholders, false});
    default:
        return print_file({schema, form == SCHEMA_NORMALIZED, counting::written, false});
    }
}

std::string protobuf_print_in_place(const protobuf_schema &schema)
{
    return print_file({schema, false, counting::written, true});
}

std::string protobuf_print_base64(const protobuf_schema &schema)
{
    pb::FileDescriptorProto file;
    schema.file->CopyTo(&file);
    schema.file->CopyJsonNameTo(&file); /* as protoc does; some runtimes rely on it */
    std::string text;
    pb::Base64Escape(file.SerializePartialAsString(), &text);
    return text;
}
