/* SPDX-License-Identifier: Apache-2.0
 *
 * build.cc -- measures a file and its imports, and lets libprotobuf parse and link them.
 */
#include "schema/protobuf/protobuf.h"

#include <algorithm>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/stubs/strutil.h>
#include <set>

constexpr size_t DEFINITIONS_MAX = 100000;
constexpr size_t MESSAGES_MAX = 5000; /* libprotobuf recurses along fields of message types */
constexpr size_t LIST_MAX = 1000;     /* libprotobuf compares ranges, and options, pair by pair */

static const char own_name[] = "default"; /* clients expect this name of the schema's own file */
static const char meta_name[] = "confluent/meta.proto";
static const char no_editions[] = "editions are not supported: use syntax proto2 or proto3";
static const char no_weak_fields[] = "weak fields are not supported";
static const char no_range_options[] = "options of extension ranges are not supported";

/* Keeps the first error of the parser or the linker. */
struct first_error : pb::io::ErrorCollector, pb::DescriptorPool::ErrorCollector {
    std::string text;

    void keep(const std::string &place, const std::string &message)
    {
        if (text.empty()) {
            text = place.empty() ? message : place + ": " + message;
        }
    }
    void AddError(int line, int column, const std::string &message) override
    {
        keep("line " + std::to_string(line + 1) + ", column " + std::to_string(column + 1),
             message);
    }
    void AddError(const std::string &file, const std::string &element, const pb::Message *,
                  ErrorLocation, const std::string &message) override
    {
        keep(element == file ? "" : element, message);
    }
};

struct builder {
    protobuf_schema &schema;
    const schema_text *references;
    size_t reference_count;
    std::set<std::string> begun = {};
    size_t definitions = 0;
    size_t messages = 0;
    size_t fields_max = 0;      /* of one message */
    size_t option_messages = 0; /* each takes memory for all fields of its type */
    bool uses_meta = false;     /* of the file in hand */
};

/* ---- Text and base64 ---- */

/* Checks what would cost the parser stack or memory. */
static void measure_tokens(std::string_view text, first_error &error)
{
    pb::io::ArrayInputStream stream(text.data(), static_cast<int>(text.size()));
    pb::io::Tokenizer tokens(&stream, &error);
    std::string closers;
    size_t name_bytes = 0;
    size_t statements = 0;
    bool is_in_range = false;
    while (tokens.Next() && error.text.empty()) {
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
        is_in_range = (is_in_range && symbol != ';') ||
                      (before == "extensions" && token.type == pb::io::Tokenizer::TYPE_INTEGER);
        check_limit(closers.size(), SCHEMA_NESTING_MAX, "the nesting of brackets");
        check_limit(name_bytes, NAME_BYTES_MAX, "the length of a name");
        check_limit(statements, DEFINITIONS_MAX, "the number of definitions");
        if (is_in_range && symbol == '[') {
            error.AddError(token.line, token.column, no_range_options);
        } else if (before.empty() && token.text == "edition") {
            error.AddError(token.line, token.column, no_editions);
        }
    }
}

static void read_text(std::string_view text, pb::FileDescriptorProto &file)
{
    first_error error;
    measure_tokens(text, error);
    if (error.text.empty()) {
        pb::io::ArrayInputStream stream(text.data(), static_cast<int>(text.size()));
        pb::io::Tokenizer tokens(&stream, &error);
        pb::compiler::Parser parser;
        parser.RecordErrorsTo(&error);
        if (parser.Parse(&tokens, &file) && error.text.empty()) {
            return;
        }
    }
    throw refusal{error.text};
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
    check_limit(option.name_size(), SCHEMA_NESTING_MAX, "the nesting of an option's name");
    for (char c : option.aggregate_value()) {
        state.option_messages += c == '{' || c == '<';
    }
    state.option_messages += option.has_aggregate_value();
    std::string &name = *option.mutable_name(0)->mutable_name_part();
    if (name == "weak" && !option.name(0).is_extension()) {
        throw refusal{no_weak_fields};
    }
    /* Kafka Connect writes these options without the import, and in packages that hide them. */
    for (const char *kind : {"file", "message", "field", "enum", "enum_value"}) {
        if (name == std::string("confluent.") + kind + "_meta") {
            name.insert(0, ".");
            state.uses_meta = true;
        }
    }
}

static void check_definition(builder &state, pb::Message &part, bool is_text)
{
    if (auto *option = dynamic_cast<pb::UninterpretedOption *>(&part)) {
        check_option(state, *option, is_text);
    } else if (auto *message = dynamic_cast<pb::DescriptorProto *>(&part)) {
        check_limit(++state.messages, MESSAGES_MAX, "the number of messages and maps");
        check_limit(message->reserved_range_size() + message->extension_range_size(), LIST_MAX,
                    "the number of ranges in a message");
        state.fields_max = std::max<size_t>(state.fields_max, message->field_size());
    } else if (auto *enumeration = dynamic_cast<pb::EnumDescriptorProto *>(&part)) {
        check_limit(enumeration->reserved_range_size(), LIST_MAX,
                    "the number of ranges in an enum");
    } else if (auto *field = dynamic_cast<pb::FieldDescriptorProto *>(&part)) {
        if (field->type() == pb::FieldDescriptorProto::TYPE_GROUP) {
            throw refusal{"field " + field->name() + ": groups are not supported: use a message"};
        }
        if (field->options().weak()) {
            throw refusal{no_weak_fields};
        }
    } else if (dynamic_cast<pb::ExtensionRangeOptions *>(&part) != nullptr) {
        throw refusal{no_range_options};
    }
}

/* Visits all below a part of the file.  scope: the full name of that part. */
static void check_parts(builder &state, pb::Message &part, const std::string &scope, bool is_text)
{
    check_limit(scope.size(), NAME_BYTES_MAX, "the length of a name");
    check_limit(++state.definitions, DEFINITIONS_MAX, "the number of definitions");
    check_definition(state, part, is_text);
    state.schema.defines_google_types |= scope == "google.protobuf";
    const pb::Reflection &reflection = *part.GetReflection();
    std::vector<const pb::FieldDescriptor *> fields;
    reflection.ListFields(part, &fields);
    for (const pb::FieldDescriptor *field : fields) {
        if (field->message_type() == nullptr) {
            continue;
        }
        int count = field->is_repeated() ? reflection.FieldSize(part, field) : 1;
        if (field->message_type() == pb::UninterpretedOption::descriptor()) {
            check_limit(count, LIST_MAX, "the number of options of a definition");
        }
        const pb::FieldDescriptor *name = field->message_type()->FindFieldByName("name");
        for (int i = 0; i < count; i++) {
            pb::Message &child = field->is_repeated()
                                     ? *reflection.MutableRepeatedMessage(&part, field, i)
                                     : *reflection.MutableMessage(&part, field);
            std::string inner = scope;
            if (name != nullptr && !name->is_repeated()) {
                inner += (scope.empty() ? "" : ".") + child.GetReflection()->GetString(child, name);
            }
            check_parts(state, child, inner, is_text);
        }
    }
}

/* ---- Linking ---- */

static void add_import(builder &state, const std::string &name);

/* A pool in which a check of libprotobuf has failed ends the process when it is destroyed.  So a
 * new pool takes its place, and its memory is lost. */
static const pb::FileDescriptor *build(pb::DescriptorPool &pool,
                                       const pb::FileDescriptorProto &file)
{
    first_error error;
    const pb::FileDescriptor *linked = nullptr;
    try {
        linked = pool.BuildFileCollectingErrors(file, &error);
    } catch (const std::exception &) {
        new (&pool) pb::DescriptorPool;
        throw;
    }
    return linked != nullptr ? linked : throw refusal{error.text};
}

static void remove_aggregate_options(pb::Message &part)
{
    const pb::Reflection &reflection = *part.GetReflection();
    std::vector<const pb::FieldDescriptor *> fields;
    reflection.ListFields(part, &fields);
    for (const pb::FieldDescriptor *field : fields) {
        if (field->message_type() == nullptr) {
            continue;
        }
        if (!field->is_repeated()) {
            remove_aggregate_options(*reflection.MutableMessage(&part, field));
            continue;
        }
        for (int i = reflection.FieldSize(part, field); i-- > 0;) {
            pb::Message *child = reflection.MutableRepeatedMessage(&part, field, i);
            auto *option = dynamic_cast<pb::UninterpretedOption *>(child);
            if (option == nullptr) {
                remove_aggregate_options(*child);
            } else if (option->has_aggregate_value()) {
                reflection.SwapElements(&part, field, i, reflection.FieldSize(part, field) - 1);
                reflection.RemoveLast(&part, field);
            }
        }
    }
}

/* libprotobuf makes a message for an option's value in braces before it validates the file, which
 * may define that message's type.  So the file must first be valid without these options. */
static void validate_types(const builder &state, pb::FileDescriptorProto file)
{
    pb::DescriptorPool trial(&state.schema.pool);
    trial.EnforceWeakDependencies(true);
    remove_aggregate_options(file);
    build(trial, file);
}

static const pb::FileDescriptor *link(builder &state, const pb::FileDescriptorProto &file)
{
    for (const std::string &name : file.dependency()) {
        add_import(state, name);
    }
    check_limit(state.option_messages * state.fields_max * sizeof(std::string), COST_MAX,
                "the memory for the values of options");
    if (state.option_messages > 0) {
        validate_types(state, file);
    }
    return build(state.schema.pool, file);
}

static const pb::FileDescriptor *add_file(builder &state, const std::string &name,
                                          std::string_view text)
{
    pb::FileDescriptorProto file;
    bool is_text = text.find_first_of(";{") != std::string::npos;
    is_text ? read_text(text, file) : read_base64(text, file);
    file.set_name(name);
    file.clear_source_code_info();
    state.uses_meta = false;
    check_parts(state, file, file.package(), is_text);
    const auto &imports = file.dependency();
    if (state.uses_meta && std::count(imports.begin(), imports.end(), meta_name) == 0) {
        file.add_dependency(meta_name);
    }
    return link(state, file);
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
        link(state, file);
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
    schema->pool.EnforceWeakDependencies(true);
    builder state = {*schema, references, reference_count, {own_name}};
    schema->file = add_file(state, own_name, {text.text, text.length});
    return schema;
}
