/* SPDX-License-Identifier: Apache-2.0
 *
 * compare.cc -- tells whether a reader's schema can read what a writer's schema writes.
 *
 * Messages match by name and fields by number.  Each message is compared once, so the limits of
 * build.cc bound the steps.
 */
#include "schema/protobuf/protobuf.h"

#include <set>

using field = pb::FieldDescriptor;

struct comparison {
    schema_reasons *reasons;
    std::set<const pb::Descriptor *> seen = {}; /* of the writer */
    std::vector<std::pair<const pb::Descriptor *, const pb::Descriptor *>> pairs = {};

    void add(const pb::Descriptor *reader, const pb::Descriptor *writer)
    {
        if (seen.insert(writer).second) {
            pairs.emplace_back(reader, writer);
        }
    }
    void refuse(const field *at, const std::string &rule) const
    {
        schema_reason_add(reasons, "field %s (number %d): %s", at->full_name().c_str(),
                          at->number(), rule.c_str());
    }
};

/* Types of one class have the same encoding. */
static field::Type class_of(const field *of)
{
    switch (of->type()) {
    case field::TYPE_INT64:
    case field::TYPE_UINT32:
    case field::TYPE_UINT64:
    case field::TYPE_BOOL:
    case field::TYPE_ENUM:
        return field::TYPE_INT32;
    case field::TYPE_SINT64:
        return field::TYPE_SINT32;
    case field::TYPE_BYTES:
        return field::TYPE_STRING;
    case field::TYPE_SFIXED32:
        return field::TYPE_FIXED32;
    case field::TYPE_SFIXED64:
        return field::TYPE_FIXED64;
    default:
        return of->type();
    }
}

/* Notes the messages of both fields for a comparison, because an import may have changed them. */
static bool types_match(comparison &state, const field *reader, const field *writer)
{
    if (class_of(reader) != class_of(writer) || reader->is_map() != writer->is_map()) {
        return false;
    }
    const pb::Descriptor *read = reader->message_type();
    const pb::Descriptor *written = writer->message_type();
    if (reader->is_map()) {
        return types_match(state, read->map_key(), written->map_key()) &&
               types_match(state, read->map_value(), written->map_value());
    }
    if (read != nullptr && read->full_name() == written->full_name()) {
        state.add(read, written);
        return true;
    }
    return read == nullptr;
}

static std::string label_of(const field *of)
{
    return of->is_repeated()            ? "repeated"
           : of->is_required()          ? "required"
           : of->has_optional_keyword() ? "optional"
                                        : "";
}

static void compare_field(comparison &state, const field *reader, const field *writer)
{
    std::string read = label_of(reader);
    std::string written = label_of(writer);
    bool is_number = reader->message_type() == nullptr && class_of(reader) != field::TYPE_STRING;
    if (!types_match(state, reader, writer)) {
        state.refuse(reader, "the reader's type " + protobuf_type_name(reader) +
                                 " cannot read the writer's type " + protobuf_type_name(writer));
    } else if (reader->is_required() && !writer->is_required()) {
        state.refuse(reader, "the reader requires the field, but the writer may omit it");
    } else if (is_number && !read.empty() && !written.empty() && read != written) {
        state.refuse(reader, "a number cannot change its label, which is " + read +
                                 " for the reader and " + written + " for the writer");
    } else if (writer->is_packed() && !reader->is_repeated()) {
        state.refuse(reader, "the reader's single number cannot read the writer's packed list");
    }
}

/* A reader keeps one member of a oneof, so the writer must never set two of them. */
static void compare_oneof(comparison &state, const pb::OneofDescriptor *reader,
                          const pb::Descriptor *writer,
                          std::set<const pb::OneofDescriptor *> &kept_oneofs)
{
    const field *first = nullptr;
    kept_oneofs.insert(writer->FindOneofByName(reader->name()));
    for (int i = 0; i < reader->field_count(); i++) {
        const field *written = writer->FindFieldByNumber(reader->field(i)->number());
        if (written == nullptr) {
            continue;
        }
        const pb::OneofDescriptor *oneof = written->real_containing_oneof();
        kept_oneofs.insert(oneof);
        if (first == nullptr) {
            first = written;
        } else if (oneof == nullptr || oneof != first->real_containing_oneof()) {
            state.refuse(reader->field(i), "the reader's oneof " + reader->name() +
                                               " joins this field and " + first->name() +
                                               ", but the writer may set both");
        }
    }
}

static void compare_message(comparison &state, const pb::Descriptor *reader,
                            const pb::Descriptor *writer)
{
    for (int i = 0; i < reader->field_count(); i++) {
        const field *read = reader->field(i);
        if (const field *written = writer->FindFieldByNumber(read->number())) {
            compare_field(state, read, written);
        } else if (read->is_required()) {
            state.refuse(read, "the reader requires the field, but the writer lacks it");
        }
    }
    std::set<const pb::OneofDescriptor *> kept_oneofs;
    for (int i = 0; i < reader->real_oneof_decl_count(); i++) {
        compare_oneof(state, reader->oneof_decl(i), writer, kept_oneofs);
    }
    for (int i = 0; i < writer->field_count(); i++) {
        const field *written = writer->field(i);
        const pb::OneofDescriptor *oneof = written->real_containing_oneof();
        if (reader->FindFieldByNumber(written->number()) != nullptr) {
            continue;
        }
        if (written->is_required()) {
            state.refuse(written, "the writer's field is required, but the reader lacks it");
        } else if (oneof != nullptr && kept_oneofs.count(oneof) > 0) {
            state.refuse(written, "the reader has the writer's oneof " + oneof->name() +
                                      ", but lacks this member");
        }
    }
}

/* A record may have any message of the writer's file as its type. */
static void find_message(comparison &state, const protobuf_schema &reader,
                         const pb::Descriptor *written)
{
    const pb::Descriptor *read = reader.pool.FindMessageTypeByName(written->full_name());
    if (read == nullptr || read->file() != reader.file) {
        schema_reason_add(state.reasons, "message %s: the writer has it, but the reader lacks it",
                          written->full_name().c_str());
        return;
    }
    state.add(read, written);
    for (int i = 0; i < written->nested_type_count(); i++) {
        if (written->nested_type(i)->map_key() == nullptr &&
            !protobuf_is_placeholder(written->nested_type(i))) {
            find_message(state, reader, written->nested_type(i));
        }
    }
}

void protobuf_compare(const protobuf_schema &reader, const protobuf_schema &writer,
                      schema_reasons *reasons)
{
    if (reader.file->package() != writer.file->package()) {
        schema_reason_add(reasons, "the reader's package is \"%s\", but the writer's is \"%s\"",
                          reader.file->package().c_str(), writer.file->package().c_str());
        return;
    }
    comparison state = {reasons};
    for (int i = 0; i < writer.file->message_type_count(); i++) {
        find_message(state, reader, writer.file->message_type(i));
    }
    for (size_t i = 0; i < state.pairs.size(); i++) {
        compare_message(state, state.pairs[i].first, state.pairs[i].second);
    }
}
