/* SPDX-License-Identifier: Apache-2.0
 *
 * record.cc -- converts payloads to and from the standard JSON mapping of Protobuf.
 *
 * A payload begins with message indexes: a count, and the position of the message in the file and
 * in each outer message, all as zigzag varints.  A count of 0 stands for the first message.
 */
#include "schema/protobuf/protobuf.h"

#include <climits>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver.h>
#include <google/protobuf/util/type_resolver_util.h>
#include <google/protobuf/wire_format_lite.h>

using wire = pb::internal::WireFormatLite;

static const char type_url_prefix[] = "type.googleapis.com";
constexpr size_t FIELD_COST = 24; /* a message in memory has room for each field of its type */

struct byte_reader : pb::io::CodedInputStream {
    explicit byte_reader(std::string_view bytes)
        : CodedInputStream(reinterpret_cast<const uint8_t *>(bytes.data()),
                           static_cast<int>(bytes.size()))
    {
        SetRecursionLimit(SCHEMA_NESTING_MAX);
    }
};

static refusal malformed(const pb::Descriptor *type)
{
    return {"the bytes are no valid message " + type->full_name()};
}

/* ---- Bytes ---- */

/* The converter searches fields and enum values one by one, and prints their names. */
static size_t cost_of(const pb::FieldDescriptor *field, size_t value_bytes)
{
    size_t cost = field->containing_type()->field_count() + field->json_name().size();
    if (field->enum_type() != nullptr) {
        cost += (value_bytes + 1) * (field->enum_type()->value_count() + NAME_BYTES_MAX);
    }
    return cost + value_bytes;
}

/* Walks the bytes without unpacking them.  The library would not count the levels inside an Any. */
static void measure(const pb::Descriptor *type, std::string_view bytes, size_t depth, size_t &cost)
{
    check_limit(depth, SCHEMA_NESTING_MAX, "the nesting of messages");
    if (type->options().message_set_wire_format()) {
        throw refusal{type->full_name() + ": message_set_wire_format is not supported"};
    }
    cost += (type->field_count() + 4) * FIELD_COST;
    const pb::DescriptorPool *pool = type->file()->pool();
    bool is_any = type->well_known_type() == pb::Descriptor::WELLKNOWNTYPE_ANY;
    std::string_view any_url;
    std::string_view any_value;
    byte_reader input(bytes);
    while (static_cast<size_t>(input.CurrentPosition()) < bytes.size()) {
        uint32_t tag = input.ReadTag();
        bool has_length = wire::GetTagWireType(tag) == wire::WIRETYPE_LENGTH_DELIMITED;
        int length = 0;
        if (has_length ? !input.ReadVarintSizeAsInt(&length) || !input.Skip(length)
                       : !wire::SkipField(&input, tag)) {
            throw malformed(type);
        }
        std::string_view value = bytes.substr(input.CurrentPosition() - length, length);
        int number = wire::GetTagFieldNumber(tag);
        const pb::FieldDescriptor *field = type->FindFieldByNumber(number);
        field = field != nullptr ? field : pool->FindExtensionByNumber(type, number);
        cost += field != nullptr ? cost_of(field, length) : FIELD_COST;
        if (has_length && field != nullptr && field->message_type() != nullptr) {
            measure(field->message_type(), value, depth + 1, cost);
        } else if (has_length && field != nullptr && is_any) {
            (number == 1 ? any_url : any_value) = value;
        }
        check_limit(cost, COST_MAX, "the effort to unpack the message");
    }
    std::string any_name(any_url.substr(any_url.rfind('/') + 1));
    if (const pb::Descriptor *inner = is_any ? pool->FindMessageTypeByName(any_name) : nullptr) {
        measure(inner, any_value, depth + 1, cost);
    }
}

std::unique_ptr<pb::Message> protobuf_unpack(const protobuf_schema &schema,
                                             const pb::Descriptor *type, std::string_view bytes,
                                             size_t &cost)
{
    measure(type, bytes, 1, cost);
    std::unique_ptr<pb::Message> message(schema.factory.GetPrototype(type)->New());
    if (!message->ParsePartialFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
        throw malformed(type);
    }
    return message;
}

/* Returns the message as serializers write it: fields in order, each once, and no zero values. */
static std::string repack(const protobuf_schema &schema, const pb::Descriptor *type,
                          std::string_view bytes)
{
    size_t cost = 0;
    std::unique_ptr<pb::Message> message = protobuf_unpack(schema, type, bytes, cost);
    if (!message->IsInitialized()) {
        throw refusal{"a required field of " + type->full_name() +
                      " is missing: " + message->InitializationErrorString()};
    }
    std::string packed;
    {
        pb::io::StringOutputStream stream(&packed);
        pb::io::CodedOutputStream output(&stream);
        output.SetSerializationDeterministic(true);
        message->SerializePartialToCodedStream(&output);
    }
    return packed;
}

/* ---- Message indexes ---- */

/* Returns INT_MAX for anything but a number from 0 on. */
static int read_index(byte_reader &input)
{
    uint32_t zigzag = 0;
    return input.ReadVarint32(&zigzag) && zigzag % 2 == 0 ? static_cast<int>(zigzag / 2) : INT_MAX;
}

/* Returns the message that the indexes name, and takes them off the payload. */
static const pb::Descriptor *take_indexes(const pb::FileDescriptor *file, std::string_view &payload)
{
    byte_reader input(payload);
    const pb::Descriptor *type = nullptr;
    int count = read_index(input);
    for (int level = 0; level == 0 || level < count; level++) {
        int index = count > 0 ? read_index(input) : 0;
        if (index < (type ? type->nested_type_count() : file->message_type_count())) {
            type = type ? type->nested_type(index) : file->message_type(index);
            continue;
        }
        /* The serializer of KafkaJS writes no indexes, so its payloads begin with a field. */
        bool has_no_indexes =
            payload.empty() || wire::GetTagFieldNumber(static_cast<uint8_t>(payload[0])) > 0;
        if (has_no_indexes && file->message_type_count() > 0) {
            return file->message_type(0);
        }
        throw refusal{"the message indexes of the payload name no message of the schema"};
    }
    payload.remove_prefix(input.CurrentPosition());
    return type;
}

static std::string indexes_of(const pb::Descriptor *type)
{
    auto zigzag = [](int number) {
        uint8_t bytes[5];
        return std::string(bytes,
                           pb::io::CodedOutputStream::WriteVarint32ToArray(2 * number, bytes));
    };
    std::string indexes;
    int count = 0;
    for (; type != nullptr; type = type->containing_type(), count++) {
        indexes.insert(0, zigzag(type->index()));
    }
    return indexes == zigzag(0) ? indexes : zigzag(count) + indexes;
}

/* ---- JSON ---- */

static void check_nesting(std::string_view json)
{
    size_t depth = 0;
    char quote = 0; /* the library also takes single quotes */
    for (size_t i = 0; i < json.size(); i++) {
        if (quote != 0) {
            quote = json[i] == quote ? '\0' : quote;
            i += json[i] == '\\';
        } else if (json[i] == '"' || json[i] == '\'') {
            quote = json[i];
        } else if (json[i] == '{' || json[i] == '[') {
            check_limit(++depth, SCHEMA_NESTING_MAX, "the nesting of the JSON");
        } else if ((json[i] == '}' || json[i] == ']') && depth > 0) {
            depth--;
        }
    }
}

static std::string convert(const protobuf_schema &schema, const pb::Descriptor *type,
                           const std::string &input, bool is_json)
{
    if (schema.defines_google_types) { /* the converter would trust their names */
        throw refusal{
            "records have no JSON form when their schema defines types in google.protobuf"};
    }
    std::unique_ptr<pb::util::TypeResolver> types(
        pb::util::NewTypeResolverForDescriptorPool(type_url_prefix, &schema.pool));
    std::string url = type_url_prefix + ("/" + type->full_name());
    std::string output;
    pb::util::Status status = is_json
                                  ? pb::util::JsonToBinaryString(types.get(), url, input, &output)
                                  : pb::util::BinaryToJsonString(types.get(), url, input, &output);
    if (!status.ok()) {
        std::string cause(status.message());
        cause.erase(0, cause.find_first_not_of(": "));
        throw refusal{"message " + type->full_name() + ": " + cause.substr(0, cause.find('\n'))};
    }
    check_limit(output.size(), SCHEMA_RECORD_BYTES_MAX, "the size of the record in bytes");
    return output;
}

std::string protobuf_decode(const protobuf_schema &schema, std::string_view payload)
{
    const pb::Descriptor *type = take_indexes(schema.file, payload);
    return convert(schema, type, repack(schema, type, payload), false);
}

static const pb::Descriptor *message_named(const protobuf_schema &schema, const char *name)
{
    const pb::FileDescriptor *file = schema.file;
    if (name == nullptr) {
        return file->message_type_count() > 0 ? file->message_type(0)
                                              : throw refusal{"the schema has no message"};
    }
    for (const std::string &prefix : {std::string(), file->package() + "."}) {
        const pb::Descriptor *type = schema.pool.FindMessageTypeByName(prefix + name);
        if (type != nullptr && type->file() == file) {
            return type;
        }
    }
    throw refusal{std::string("the schema has no message ") + name};
}

std::string protobuf_encode(const protobuf_schema &schema, const char *message,
                            std::string_view json)
{
    const pb::Descriptor *type = message_named(schema, message);
    check_nesting(json);
    return indexes_of(type) + repack(schema, type, convert(schema, type, std::string(json), true));
}
