/* SPDX-License-Identifier: Apache-2.0
 *
 * record.cc -- converts payloads to and from the standard JSON mapping of Protobuf.
 *
 * A payload begins with message indexes: a count, and the position of the message in the file and
 * in each outer message, all as zigzag varints.  A count of 0 stands for the first message.
 */
#include "schema/protobuf/protobuf.h"

#include <climits>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver.h>
#include <google/protobuf/util/type_resolver_util.h>
#include <google/protobuf/wire_format_lite.h>

using wire = pb::internal::WireFormatLite;

static const char type_url_prefix[] = "type.googleapis.com";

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

static void spend(size_t &cost, size_t more)
{
    check_limit(cost += more, COST_MAX, "the effort to unpack the message");
}

/* The converter searches fields and enum values one by one, and prints their names. */
static size_t cost_of(const pb::FieldDescriptor *field, size_t value_bytes)
{
    size_t escape_bytes = field->has_json_name() ? 6 : 1; /* as in \u0001 */
    size_t cost =
        field->containing_type()->field_count() + escape_bytes * field->json_name().size();
    if (field->enum_type() != nullptr) {
        cost += (value_bytes + 1) * (field->enum_type()->value_count() + NAME_BYTES_MAX);
    }
    return cost + value_bytes;
}

/* Walks the bytes without unpacking them. */
static void measure(const pb::Descriptor *type, std::string_view bytes, size_t depth, size_t &cost)
{
    check_limit(depth, SCHEMA_NESTING_MAX, "the nesting of messages");
    if (type->options().message_set_wire_format()) {
        throw refusal{type->full_name() + ": message_set_wire_format is not supported"};
    }
    spend(cost, (type->field_count() + 4) * FIELD_COST);
    const pb::DescriptorPool *pool = type->file()->pool();
    byte_reader input(bytes);
    while (static_cast<size_t>(input.CurrentPosition()) < bytes.size()) {
        uint32_t tag = input.ReadTag();
        int start = input.CurrentPosition();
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
        spend(cost, field != nullptr ? cost_of(field, length) : FIELD_COST);
        if (has_length && field != nullptr && field->message_type() != nullptr) {
            measure(field->message_type(), value, depth + 1, cost);
        } else if (wire::GetTagWireType(tag) == wire::WIRETYPE_START_GROUP) {
            spend(cost,
                  (input.CurrentPosition() - start) * FIELD_COST); /* kept as unknown fields */
        }
    }
}

std::unique_ptr<pb::Message> protobuf_unpack(const protobuf_schema &schema,
                                             const pb::Descriptor *type, std::string_view bytes,
                                             size_t &cost, size_t depth)
{
    /* The linker validates only the entries that a map uses. */
    if (type->options().map_entry() || (!bytes.empty() && protobuf_is_placeholder(type))) {
        throw refusal{type->full_name() + " is a map entry, and cannot stand alone"};
    }
    measure(type, bytes, depth, cost);
    std::unique_ptr<pb::Message> message(schema.factory.GetPrototype(type)->New());
    if (!message->ParsePartialFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
        throw malformed(type);
    }
    return message;
}

void protobuf_check_required(pb::Message &message)
{
    const pb::Descriptor *type = message.GetDescriptor();
    for (int i = 0; i < type->field_count(); i++) {
        const pb::FieldDescriptor *field = type->field(i);
        if (field->is_required() && !message.GetReflection()->HasField(message, field)) {
            throw refusal{"a required field of " + type->full_name() +
                          " is missing: " + field->name()};
        }
    }
    for_each_child(message, protobuf_check_required);
}

static std::string pack(const pb::Message &message)
{
    std::string packed;
    {
        pb::io::StringOutputStream stream(&packed);
        pb::io::CodedOutputStream output(&stream);
        output.SetSerializationDeterministic(true);
        message.SerializePartialToCodedStream(&output);
    }
    return packed;
}

/* The converter checks nothing in the value of an Any, and takes any field of a wrapper for its
 * value.  This step follows the parser, which may merge an Any from several pieces. */
static void repack_well_known(const protobuf_schema &schema, pb::Message &message, size_t depth,
                              size_t &cost)
{
    const pb::Descriptor *type = message.GetDescriptor();
    const pb::Reflection &reflection = *message.GetReflection();
    if (type->well_known_type() != pb::Descriptor::WELLKNOWNTYPE_UNSPECIFIED &&
        !reflection.GetUnknownFields(message).empty()) {
        reflection.MutableUnknownFields(&message)->Clear();
    }
    if (type->well_known_type() != pb::Descriptor::WELLKNOWNTYPE_ANY) {
        for_each_child(message, [&](pb::Message &child) {
            repack_well_known(schema, child, depth + 1, cost);
        });
        return;
    }
    std::string url = reflection.GetString(message, type->field(0));
    /* The converter refuses a value of an unknown type. */
    if (auto *inner = schema.pool.FindMessageTypeByName(url.substr(url.rfind('/') + 1))) {
        auto value = protobuf_unpack(schema, inner, reflection.GetString(message, type->field(1)),
                                     cost, depth + 1);
        repack_well_known(schema, *value, depth + 1, cost);
        reflection.SetString(&message, type->field(1), pack(*value));
    }
}

/* Returns the message as serializers write it: fields in order, each once, and no zero values. */
static std::string repack(const protobuf_schema &schema, const pb::Descriptor *type,
                          std::string_view bytes, bool is_for_converter)
{
    size_t cost = 0;
    std::unique_ptr<pb::Message> message = protobuf_unpack(schema, type, bytes, cost);
    protobuf_check_required(*message);
    if (is_for_converter) {
        repack_well_known(schema, *message, 1, cost);
    }
    return pack(*message);
}

/* ---- Message indexes ---- */

/* Returns INT_MAX for anything but a number from 0 on. */
static int read_index(byte_reader &input)
{
    uint32_t zigzag = 0;
    return input.ReadVarint32(&zigzag) && zigzag % 2 == 0 ? static_cast<int>(zigzag / 2) : INT_MAX;
}

/* A message that the indexes of a payload may name, and the bytes behind them. */
struct reading {
    const pb::Descriptor *type; /* nullptr: none */
    std::string_view bytes;
};

static reading read_indexes(const protobuf_schema &schema, std::string_view payload,
                            bool counts_maps)
{
    byte_reader input(payload);
    int count = read_index(input);
    int index = count > 0 ? read_index(input) : 0;
    const pb::Descriptor *type =
        index < schema.file->message_type_count() ? schema.file->message_type(index) : nullptr;
    for (int level = 1; type != nullptr && level < count; level++) {
        const pb::Descriptor *outer = type;
        type = nullptr;
        index = read_index(input);
        for (int i = 0; type == nullptr && i < outer->nested_type_count(); i++) {
            if ((counts_maps || !schema.is_hidden(outer->nested_type(i))) && index-- == 0) {
                type = outer->nested_type(i);
            }
        }
    }
    return {type, payload.substr(input.CurrentPosition())};
}

static bool has_unknown_fields(pb::Message &message)
{
    bool has_any = !message.GetReflection()->GetUnknownFields(message).empty();
    for_each_child(message, [&](pb::Message &child) { has_any |= has_unknown_fields(child); });
    return has_any;
}

enum class fit { none, with_unknown_fields, whole };

static fit fit_of(const protobuf_schema &schema, const pb::Descriptor *type, std::string_view bytes)
{
    if (type == nullptr) {
        return fit::none;
    }
    try {
        size_t cost = 0;
        std::unique_ptr<pb::Message> message = protobuf_unpack(schema, type, bytes, cost);
        protobuf_check_required(*message);
        return has_unknown_fields(*message) ? fit::with_unknown_fields : fit::whole;
    } catch (const refusal &refused) {
        if (refused.is_limit) {
            throw;
        }
        return fit::none;
    }
}

/* Returns the message that the indexes name, and takes them off the payload.  Writers count in two
 * ways under an imported text.  Its map entries count unless the payload fits better without. */
static const pb::Descriptor *take_indexes(const protobuf_schema &schema, std::string_view &payload)
{
    reading chosen = read_indexes(schema, payload, true);
    reading other = schema.is_former ? chosen : read_indexes(schema, payload, false);
    if (other.type != nullptr && other.type != chosen.type &&
        fit_of(schema, other.type, other.bytes) > fit_of(schema, chosen.type, chosen.bytes)) {
        chosen = other;
    }
    if (chosen.type != nullptr) {
        payload = chosen.bytes;
        return chosen.type;
    }
    /* The serializer of KafkaJS writes no indexes, so its payloads begin with a field. */
    bool has_no_indexes =
        payload.empty() || wire::GetTagFieldNumber(static_cast<uint8_t>(payload[0])) > 0;
    if (has_no_indexes && schema.file->message_type_count() > 0) {
        return schema.file->message_type(0);
    }
    throw refusal{"the message indexes of the payload name no message of the schema"};
}

const pb::Descriptor *protobuf_message_of(const protobuf_schema &schema, std::string_view payload)
{
    return take_indexes(schema, payload);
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

/* The converter and repack() trust the names of the well-known types. */
static void check_convertible(const protobuf_schema &schema)
{
    if (schema.defines_google_types) {
        throw refusal{
            "records have no JSON form when their schema defines types in google.protobuf"};
    }
}

static std::string convert(const protobuf_schema &schema, const pb::Descriptor *type,
                           const std::string &input, bool is_json)
{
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
    const pb::Descriptor *type = take_indexes(schema, payload);
    check_convertible(schema);
    return convert(schema, type, repack(schema, type, payload, true), false);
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
    check_convertible(schema);
    check_nesting(json);
    std::string bytes = convert(schema, type, std::string(json), true);
    return indexes_of(type) + repack(schema, type, bytes, false);
}
