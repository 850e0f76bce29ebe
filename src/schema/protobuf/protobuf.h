/* SPDX-License-Identifier: Apache-2.0
 *
 * protobuf.h -- a parsed Protobuf schema, and the steps that the C++ files of this folder share.
 *
 * libprotobuf trusts its input: it recurses without a limit, and some of its checks take quadratic
 * time.  So each step measures the input first.  A step that refuses throws; format.cc catches.
 * Messages are made only of types that protobuf_link() has returned, and the JSON converter reads
 * only bytes that the library has written.
 *
 * Private: for this folder alone.
 */
#ifndef SCHEMA_PROTOBUF_PROTOBUF_H
#define SCHEMA_PROTOBUF_PROTOBUF_H

#include "schema/format.h"

#include <functional>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace pb = google::protobuf;

using field_list = std::vector<const pb::FieldDescriptor *>;

constexpr size_t FIELD_COST = 24;      /* a message in memory has room for each field of its type */
constexpr size_t NAME_BYTES_MAX = 500; /* of a name with its package and its outer messages */
constexpr size_t COST_MAX =
    256u << 20; /* bytes of memory or steps, to unpack a record or options */

struct protobuf_schema {
    pb::DescriptorPool pool;
    mutable pb::DynamicMessageFactory factory; /* has its own lock */
    const pb::FileDescriptor *file = nullptr;
    bool defines_google_types = false;    /* in a user's file */
    std::set<std::string> hidden_entries; /* the messages that map<,> defines, by full name */
    bool was_text = false;                /* not a descriptor */
    bool is_former = false;               /* the text was its own SCHEMA_FORMER */

    bool is_hidden(const pb::Descriptor *type) const
    {
        return type->options().map_entry() && hidden_entries.count(type->full_name()) != 0;
    }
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

/* The work for the options of a schema and its imports, and a size on which it depends. */
struct option_effort {
    size_t reserved_names_max = 0; /* of one message */
    size_t cost = 0;

    void spend(size_t more)
    {
        check_limit(cost += more, COST_MAX, "the effort to read the options");
    }
};

/* Returns a.b for a.b.c, and an empty text for a. */
inline std::string outer_scope(const std::string &name)
{
    size_t dot = name.rfind('.');
    return name.substr(0, dot != std::string::npos ? dot : 0);
}

/* Returns the number of debug_redact in these options, or 0.  The library is older than the
 * option, and keeps it as an unknown field. */
inline int debug_redact_number(const pb::Message &options)
{
    const std::string &type = options.GetDescriptor()->name();
    return type == "FieldOptions" ? 16 : type == "EnumValueOptions" ? 3 : 0;
}

/* Visits the messages in the fields of a message. */
template <typename visitor> void for_each_child(pb::Message &message, visitor visit)
{
    const pb::Reflection &reflection = *message.GetReflection();
    field_list fields;
    reflection.ListFields(message, &fields);
    for (const pb::FieldDescriptor *field : fields) {
        int count = field->is_repeated() ? reflection.FieldSize(message, field) : 1;
        for (int i = 0; field->message_type() != nullptr && i < count; i++) {
            visit(field->is_repeated() ? *reflection.MutableRepeatedMessage(&message, field, i)
                                       : *reflection.MutableMessage(&message, field));
        }
    }
}

/* Visits a part of a FileDescriptorProto and then all below it, each with its full name. */
void protobuf_visit(pb::Message &part, const std::string &name,
                    const std::function<void(pb::Message &, const std::string &)> &visit);
/* Replaces the options that have values in braces with their bytes. */
void protobuf_pack_options(const pb::DescriptorPool &imports, pb::FileDescriptorProto &file,
                           option_effort &effort);
/* Adds a file to the pool that has its imports.  No option of the file may have braces. */
const pb::FileDescriptor *protobuf_link(pb::DescriptorPool &pool,
                                        const pb::FileDescriptorProto &file);
/* Builds a text, or a FileDescriptorProto in base64, with the files that it imports. */
std::unique_ptr<protobuf_schema> protobuf_build(schema_text text, const schema_text *references,
                                                size_t reference_count);
/* Returns the text of a file of google/type or confluent, or an empty text. */
std::string protobuf_builtin_text(const std::string &name);

std::string protobuf_print_text(const protobuf_schema &schema, schema_form form);
/* Prints as SCHEMA_PLAIN does, but moves no message in front of a map. */
std::string protobuf_print_in_place(const protobuf_schema &schema);
/* Returns whether the message only holds the index of a map entry. */
bool protobuf_is_placeholder(const pb::Descriptor *type);
std::string protobuf_print_base64(const protobuf_schema &schema);
/* Returns the type as the text has it: int32, .shop.Order, map<string, int32>. */
std::string protobuf_type_name(const pb::FieldDescriptor *field);

void protobuf_compare(const protobuf_schema &reader, const protobuf_schema &writer,
                      schema_reasons *reasons);

/* Refuses at the first missing field.  The library would list them all, each with its path. */
void protobuf_check_required(pb::Message &message);
/* Parses the bytes of a message, and adds the effort to cost.  The value of an Any stays bytes. */
std::unique_ptr<pb::Message> protobuf_unpack(const protobuf_schema &schema,
                                             const pb::Descriptor *type, std::string_view bytes,
                                             size_t &cost, size_t depth = 1);
const pb::Descriptor *protobuf_message_of(const protobuf_schema &schema, std::string_view payload);
std::string protobuf_decode(const protobuf_schema &schema, std::string_view payload);
std::string protobuf_encode(const protobuf_schema &schema, const char *message,
                            std::string_view json);

#endif
