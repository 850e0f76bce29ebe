/* SPDX-License-Identifier: Apache-2.0
 *
 * build.cc -- measures a file and its imports, and lets libprotobuf parse and link them.
 */
#include "schema/protobuf/protobuf.h"

#include <algorithm>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/stubs/strutil.h>
#include <set>
#include <utility>

constexpr size_t DEFINITIONS_MAX = 100000;
constexpr size_t MESSAGES_MAX = 5000; /* libprotobuf recurses along fields of message types */
constexpr size_t LIST_MAX = 1000;     /* libprotobuf compares ranges, and options, pair by pair */
constexpr size_t IMPORT_BYTES_MAX = 4096; /* each error of the linker may quote a file's name */

static const char own_name[] = "default"; /* clients expect this name of the schema's own file */
static const char meta_name[] = "confluent/meta.proto";
static const char no_editions[] = "editions are not supported: use syntax proto2 or proto3";
static const char no_range_options[] = "options of extension ranges are not supported";

/* Ends the parser at its first error, behind which it would work on broken definitions. */
struct text_refuser : pb::io::ErrorCollector {
    void AddError(int line, int column, const std::string &message) override
    {
        throw refusal{"line " + std::to_string(line + 1) + ", column " +
                      std::to_string(column + 1) + ": " + message};
    }
};

struct builder {
    protobuf_schema &schema;
    const schema_text *references;
    size_t reference_count;
    std::set<std::string> begun = {};
    option_effort effort = {};
    size_t definitions = 0;
    size_t messages = 0;
    size_t fields_max = 0;      /* of one message */
    size_t option_messages = 0; /* each takes memory for all fields of its type */
    bool uses_meta = false;     /* of the file in hand */
};

/* ---- Text and base64 ---- */

/* Finds optional fields of the same name, for whose oneofs the parser would need cubic time. */
struct optional_names {
    std::vector<std::set<std::string>> blocks{1};
    bool is_in_field = false;

    bool is_duplicate(const std::string &before, const std::string &token)
    {
        if (token == "{") {
            blocks.emplace_back();
        } else if (token == "}" && blocks.size() > 1) {
            blocks.pop_back();
        }
        if (before == ";" || before == "{" || before == "}") {
            is_in_field = token == "optional";
        }
        return token == "=" && std::exchange(is_in_field, false) &&
               !blocks.back().insert(before).second;
    }
};

/* Checks what would cost the parser stack, memory or time. */
static void measure_tokens(std::string_view text, text_refuser &error)
{
    pb::io::ArrayInputStream stream(text.data(), static_cast<int>(text.size()));
    pb::io::Tokenizer tokens(&stream, &error);
    std::string closers;
    size_t name_bytes = 0;
    size_t dots = 0; /* of a name such as (a.b).c, outside its parentheses */
    size_t statements = 0;
    bool is_in_range = false;
    optional_names optionals;
    while (tokens.Next()) {
        const pb::io::Tokenizer::Token &token = tokens.current();
        const std::string &before = tokens.previous().text;
        char symbol = token.type == pb::io::Tokenizer::TYPE_SYMBOL ? token.text[0] : ' ';
        if (size_t kind = std::string_view("{[<(").find(symbol); kind != std::string::npos) {
            closers += "}]>)"[kind];
        } else if (!closers.empty() && symbol == closers.back()) {
            closers.pop_back();
        }
        name_bytes = symbol == '.' || before == "." ? name_bytes : 0;
        name_bytes += token.type == pb::io::Tokenizer::TYPE_IDENTIFIER ? token.text.size() : 0;
        statements += symbol == ';' || symbol == ',' || symbol == '{';
        statements += symbol == '=' ? dots : 0;
        if (symbol != ')' && (closers.empty() || closers.back() != ')')) {
            dots = symbol == '.' ? dots + 1 : before == "." ? dots : 0;
        }
        is_in_range = (is_in_range && symbol != ';') ||
                      (before == "extensions" && token.type == pb::io::Tokenizer::TYPE_INTEGER);
        check_limit(closers.size(), SCHEMA_NESTING_MAX, "the nesting of brackets");
        check_limit(name_bytes, NAME_BYTES_MAX, "the length of a name");
        check_limit(dots, NAME_BYTES_MAX, "the length of a name");
        check_limit(statements, DEFINITIONS_MAX, "the number of definitions");
        if (is_in_range && symbol == '[') {
            error.AddError(token.line, token.column, no_range_options);
        } else if (before.empty() && token.text == "edition") {
            error.AddError(token.line, token.column, no_editions);
        } else if (optionals.is_duplicate(before, token.text)) {
            error.AddError(token.line, token.column, '"' + before + "\" is already defined");
        }
    }
}

static void read_text(std::string_view text, pb::FileDescriptorProto &file)
{
    text_refuser error;
    measure_tokens(text, error);
    pb::io::ArrayInputStream stream(text.data(), static_cast<int>(text.size()));
    pb::io::Tokenizer tokens(&stream, &error);
    pb::compiler::Parser parser;
    parser.RecordErrorsTo(&error);
    if (!parser.Parse(&tokens, &file)) {
        throw refusal{"the text is no valid .proto file"};
    }
}

static void read_base64(std::string_view text, pb::FileDescriptorProto &file)
{
    std::string bytes;
    bool is_base64 = pb::Base64Unescape({text.data(), text.size()}, &bytes);
    pb::io::CodedInputStream input(reinterpret_cast<const uint8_t *>(bytes.data()),
                                   static_cast<int>(bytes.size()));
    input.SetRecursionLimit(SCHEMA_NESTING_MAX);
    if (!is_base64 || bytes.empty() || !file.ParseFromCodedStream(&input) ||
        !input.ConsumedEntireMessage()) {
        throw refusal{"the schema is neither the text of a .proto file nor a FileDescriptorProto "
                      "in base64 with at most " +
                      std::to_string(SCHEMA_NESTING_MAX) + " levels"};
    }
    if (file.syntax() == "editions") {
        throw refusal{no_editions};
    }
}

/* ---- The descriptor, before it is linked ---- */

static void check_option(builder &state, pb::UninterpretedOption &option, bool is_text)
{
    if (!is_text || option.name_size() == 0) {
        throw refusal{"the descriptor has an uninterpreted option: compile it with protoc"};
    }
    for (char c : option.aggregate_value()) {
        state.option_messages += c == '{' || c == '<';
    }
    state.option_messages += option.has_aggregate_value();
    std::string &name = *option.mutable_name(0)->mutable_name_part();
    /* Kafka Connect writes these options without the import, and in packages that hide them. */
    for (const char *kind : {"file", "message", "field", "enum", "enum_value"}) {
        if (name == std::string("confluent.") + kind + "_meta") {
            name.insert(0, ".");
            state.uses_meta = true;
        }
    }
}

static void check_option_list(builder &state, const pb::Message &options,
                              const pb::FieldDescriptor *list)
{
    auto all = options.GetReflection()->GetRepeatedFieldRef<pb::UninterpretedOption>(options, list);
    check_limit(all.size(), LIST_MAX, "the number of options of a definition");
    size_t bytes = options.ByteSizeLong();
    for (const pb::UninterpretedOption &option : all) {
        check_limit(option.name_size(), SCHEMA_NESTING_MAX, "the nesting of an option's name");
        /* Each dot in (a).b.c parses the earlier values again, in search of the same option. */
        state.effort.spend(std::max(option.name_size() - 1, 0) * bytes);
    }
}

static void interpret_debug_redact(pb::Message &options, const pb::FieldDescriptor *list)
{
    const pb::Reflection &reflection = *options.GetReflection();
    int count = reflection.FieldSize(options, list);
    for (int i = 0; i < count; i++) {
        const auto &option = dynamic_cast<const pb::UninterpretedOption &>(
            reflection.GetRepeatedMessage(options, list, i));
        const std::string &value = option.identifier_value();
        if (option.name_size() == 1 && !option.name(0).is_extension() &&
            option.name(0).name_part() == "debug_redact" && (value == "true" || value == "false")) {
            reflection.MutableUnknownFields(&options)->AddVarint(debug_redact_number(options),
                                                                 value == "true");
            for (int later = i + 1; later < count; later++) {
                reflection.SwapElements(&options, list, later - 1, later);
            }
            reflection.RemoveLast(&options, list);
            return;
        }
    }
}

/* The linker would write an error for each pair of ranges, and for each field in each range.
 * beyond: 1 if the end of a range is the number behind it, as in messages. */
template <typename... lists>
static void check_ranges(const std::string &name, int64_t beyond, const lists &...each)
{
    std::vector<std::pair<int64_t, int64_t>> ranges;
    auto add = [&](const auto &list) {
        for (const auto &range : list) {
            if (range.start() <= range.end() - beyond) {
                ranges.emplace_back(range.start(), range.end() - beyond);
            }
        }
    };
    (add(each), ...);
    std::sort(ranges.begin(), ranges.end());
    for (size_t i = 1; i < ranges.size(); i++) {
        if (ranges[i].first <= ranges[i - 1].second) {
            throw refusal{name + ": two ranges overlap at " + std::to_string(ranges[i].first)};
        }
    }
}

static void check_part(builder &state, pb::Message &part, const std::string &name, bool is_text)
{
    check_limit(name.size(), NAME_BYTES_MAX, "the length of a name");
    check_limit(++state.definitions, DEFINITIONS_MAX, "the number of definitions");
    state.schema.defines_google_types |= name == "google.protobuf";
    if (auto *option = dynamic_cast<pb::UninterpretedOption *>(&part)) {
        check_option(state, *option, is_text);
    } else if (auto *message = dynamic_cast<pb::DescriptorProto *>(&part)) {
        check_limit(++state.messages, MESSAGES_MAX, "the number of messages and maps");
        check_limit(message->reserved_range_size() + message->extension_range_size(), LIST_MAX,
                    "the number of ranges in a message");
        check_ranges(name, 1, message->reserved_range(), message->extension_range());
        if (is_text && message->options().map_entry()) { /* a written option is not yet read */
            state.schema.hidden_entries.insert(name);
        }
        state.fields_max = std::max<size_t>(state.fields_max, message->field_size());
        state.effort.reserved_names_max =
            std::max<size_t>(state.effort.reserved_names_max, message->reserved_name_size());
    } else if (auto *enumeration = dynamic_cast<pb::EnumDescriptorProto *>(&part)) {
        check_limit(enumeration->reserved_range_size(), LIST_MAX,
                    "the number of ranges in an enum");
        check_ranges(name, 0, enumeration->reserved_range());
    } else if (auto *field = dynamic_cast<pb::FieldDescriptorProto *>(&part)) {
        if (field->type() == pb::FieldDescriptorProto::TYPE_GROUP) {
            throw refusal{"field " + field->name() + ": groups are not supported: use a message"};
        }
    } else if (dynamic_cast<pb::ExtensionRangeOptions *>(&part) != nullptr) {
        throw refusal{no_range_options};
    } else if (auto *list = part.GetDescriptor()->FindFieldByName("uninterpreted_option")) {
        check_option_list(state, part, list);
        if (is_text && debug_redact_number(part) != 0) {
            interpret_debug_redact(part, list);
        }
    }
}

void protobuf_visit(pb::Message &part, const std::string &name,
                    const std::function<void(pb::Message &, const std::string &)> &visit)
{
    visit(part, name);
    for_each_child(part, [&](pb::Message &child) {
        const pb::FieldDescriptor *word = child.GetDescriptor()->FindFieldByName("name");
        std::string inner = name;
        if (word != nullptr && !word->is_repeated()) {
            inner += (name.empty() ? "" : ".") + child.GetReflection()->GetString(child, word);
        }
        protobuf_visit(child, inner, visit);
    });
}

/* ---- Files and imports ---- */

static void add_import(builder &state, const std::string &name);

static const pb::FileDescriptor *link(builder &state, pb::FileDescriptorProto &file,
                                      bool has_braces)
{
    for (const std::string &name : file.dependency()) {
        check_limit(name.size(), IMPORT_BYTES_MAX, "the length of an import's name");
        add_import(state, name);
    }
    check_limit(state.option_messages * state.fields_max * sizeof(std::string), COST_MAX,
                "the memory for the values of options");
    if (has_braces) {
        protobuf_pack_options(state.schema.pool, file, state.effort);
    }
    return protobuf_link(state.schema.pool, file);
}

static const pb::FileDescriptor *add_file(builder &state, const std::string &name,
                                          std::string_view text)
{
    pb::FileDescriptorProto file;
    bool is_text = text.find_first_of(";{") != std::string::npos;
    is_text ? read_text(text, file) : read_base64(text, file);
    state.schema.was_text |= is_text && name == own_name;
    file.set_name(name);
    file.clear_source_code_info();
    state.uses_meta = false;
    size_t earlier_messages = state.option_messages;
    protobuf_visit(file, file.package(), [&](pb::Message &part, const std::string &full_name) {
        check_part(state, part, full_name, is_text);
    });
    const auto &imports = file.dependency();
    if (state.uses_meta && std::count(imports.begin(), imports.end(), meta_name) == 0) {
        file.add_dependency(meta_name);
    }
    return link(state, file, state.option_messages > earlier_messages);
}

/* The files of google/protobuf come from the library, whose code relies on their contents. */
static void add_import(builder &state, const std::string &name)
{
    if (state.schema.pool.FindFileByName(name) != nullptr) {
        return;
    }
    if (!state.begun.insert(name).second) {
        throw refusal{"the imports of \"" + name + "\" lead back to that file"};
    }
    if (const auto *own = pb::DescriptorPool::generated_pool()->FindFileByName(name)) {
        pb::FileDescriptorProto file;
        own->CopyTo(&file);
        link(state, file, false);
        return;
    }
    std::string builtin = protobuf_builtin_text(name);
    std::string_view text = builtin;
    for (size_t i = 0; i < state.reference_count; i++) {
        if (name == state.references[i].name) {
            text = {state.references[i].text, state.references[i].length};
        }
    }
    if (text.empty()) {
        throw refusal{"the import \"" + name + "\" has no reference of that name"};
    }
    try {
        add_file(state, name, text);
    } catch (refusal &refused) {
        refused.message += " (in \"" + name + "\")";
        throw;
    }
}

std::unique_ptr<protobuf_schema> protobuf_build(schema_text text, const schema_text *references,
                                                size_t reference_count)
{
    auto schema = std::make_unique<protobuf_schema>();
    builder state = {*schema, references, reference_count, {own_name}};
    schema->file = add_file(state, own_name, {text.text, text.length});
    return schema;
}
