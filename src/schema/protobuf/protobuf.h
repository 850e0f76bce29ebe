/* SPDX-License-Identifier: Apache-2.0
 *
 * protobuf.h -- a parsed Protobuf schema, and the steps that the C++ files of this folder share.
 *
 * libprotobuf trusts its input: it recurses without a limit, and some of its checks take quadratic
 * time.  So each step measures the input first.  A step that refuses throws; format.cc catches.
 *
 * Private: for this folder alone.
 */
#ifndef SCHEMA_PROTOBUF_PROTOBUF_H
#define SCHEMA_PROTOBUF_PROTOBUF_H

#include "schema/format.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace pb = google::protobuf;

constexpr size_t NAME_BYTES_MAX = 500; /* of a name with its package and its outer messages */
constexpr size_t COST_MAX =
    256u << 20; /* bytes of memory or steps, to unpack a record or options */

struct protobuf_schema {
    pb::DescriptorPool pool;
    mutable pb::DynamicMessageFactory factory; /* has its own lock */
    const pb::FileDescriptor *file = nullptr;
    bool defines_google_types = false; /* in a user's file */
    std::string plain_text;
};

struct refusal {
    std::string message;
    bool is_limit = false;
};

inline void check_limit(size_t value, size_t limit, const char *what)
{
    if (value > limit) {
        throw refusal{std::string(what) + " exceeds the limit of " + std::to_string(limit), true};
    }
}

/* Builds a text, or a FileDescriptorProto in base64, with the files that it imports. */
std::unique_ptr<protobuf_schema> protobuf_build(schema_text text, const schema_text *references,
                                                size_t reference_count);
/* Returns the text of a file of google/type or confluent, or an empty text. */
std::string protobuf_builtin_text(const std::string &name);

std::string protobuf_print_text(const protobuf_schema &schema, bool normalized);
std::string protobuf_print_base64(const protobuf_schema &schema);
/* Returns the type as the text has it: int32, .shop.Order, map<string, int32>. */
std::string protobuf_type_name(const pb::FieldDescriptor *field);

void protobuf_compare(const protobuf_schema &reader, const protobuf_schema &writer,
                      schema_reasons *reasons);

/* Parses the bytes of a message, and adds the effort to cost. */
std::unique_ptr<pb::Message> protobuf_unpack(const protobuf_schema &schema,
                                             const pb::Descriptor *type, std::string_view bytes,
                                             size_t &cost);
std::string protobuf_decode(const protobuf_schema &schema, std::string_view payload);
std::string protobuf_encode(const protobuf_schema &schema, const char *message,
                            std::string_view json);

#endif
