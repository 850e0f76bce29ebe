/* SPDX-License-Identifier: Apache-2.0
 *
 * format.cc -- the table of functions that the shared object exports.  No exception leaves it.
 */
#include "schema/protobuf/loader.h"
#include "schema/protobuf/protobuf.h"

#include <cstring>

/* libprotobuf would write to standard error.  Its failed checks throw, and become refusals. */
static pb::LogHandler *const former_log_handler = pb::SetLogHandler(nullptr);

template <typename step> static bool attempt(schema_error *error, step run)
{
    try {
        run();
        return true;
    } catch (const refusal &refused) {
        error->too_large = refused.is_limit;
        return schema_fail(error, "%s", refused.message.c_str());
    } catch (const std::exception &failure) {
        return schema_fail(error, "libprotobuf refuses the input: %s", failure.what());
    }
}

static schema_bytes bytes_of(const std::string &text)
{
    auto *data = new char[text.size() + 1];
    std::memcpy(data, text.c_str(), text.size() + 1);
    return {data, text.size()};
}

static void release_bytes(schema_bytes bytes)
{
    delete[] bytes.data;
}

static const protobuf_schema &schema_of(const void *parsed)
{
    return *static_cast<const protobuf_schema *>(parsed);
}

/* The registry stores the printed text, so that text must parse, and its meaning counts. */
static void *parse(schema_text text, const schema_text *references, size_t count,
                   schema_error *error) noexcept
{
    std::unique_ptr<protobuf_schema> schema;
    bool is_parsed = attempt(error, [&] {
        schema = protobuf_build(text, references, count);
        std::string printed = protobuf_print_in_place(*schema);
        if (printed == std::string_view(text.text, text.length)) {
            schema->is_former = !schema->hidden_entries.empty() &&
                                printed == protobuf_print_text(*schema, SCHEMA_FORMER);
            return;
        }
        bool was_text = schema->was_text;
        schema = protobuf_build({nullptr, printed.data(), printed.size()}, references, count);
        std::string again = protobuf_print_in_place(*schema); /* refuses what print() must not */
        if (again != printed) { /* a written map entry in an option has lost its default values */
            schema = protobuf_build({nullptr, again.data(), again.size()}, references, count);
            protobuf_print_in_place(*schema);
        }
        schema->was_text = was_text;
    });
    return is_parsed ? schema.release() : nullptr;
}

static void release(void *parsed) noexcept
{
    delete static_cast<protobuf_schema *>(parsed);
}

/* The printer refuses nothing here, because parse() has printed the same definitions. */
static schema_bytes print(const void *parsed, schema_form form) noexcept
{
    const protobuf_schema &schema = schema_of(parsed);
    return bytes_of(form == SCHEMA_SERIALIZED ? protobuf_print_base64(schema)
                                              : protobuf_print_text(schema, form));
}

static void reads(const void *reader, const void *writer, schema_reasons *reasons) noexcept
{
    protobuf_compare(schema_of(reader), schema_of(writer), reasons);
}

static bool decode(const void *parsed, const uint8_t *payload, size_t length, schema_bytes *json,
                   schema_error *error) noexcept
{
    std::string_view bytes(reinterpret_cast<const char *>(payload), length);
    return attempt(error, [&] { *json = bytes_of(protobuf_decode(schema_of(parsed), bytes)); });
}

static bool encode(const void *parsed, const char *message, const char *json, size_t length,
                   schema_bytes *payload, schema_error *error) noexcept
{
    return attempt(error, [&] {
        *payload = bytes_of(protobuf_encode(schema_of(parsed), message, {json, length}));
    });
}

static const char *message_of(const void *parsed, const uint8_t *payload, size_t length) noexcept
{
    std::string_view bytes(reinterpret_cast<const char *>(payload), length);
    const pb::Descriptor *type = nullptr;
    schema_error error = {};
    attempt(&error, [&] { type = protobuf_message_of(schema_of(parsed), bytes); });
    return type != nullptr && type != type->file()->message_type(0) ? type->full_name().c_str()
                                                                    : nullptr;
}

const schema_format schema_protobuf_format = {parse,  release,       print,   reads,   decode,
                                              encode, release_bytes, nullptr, nullptr, message_of};
