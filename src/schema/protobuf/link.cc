/* SPDX-License-Identifier: Apache-2.0
 *
 * link.cc -- lets libprotobuf link a file, and refuses the types that its linker accepts but its
 * messages cannot hold.  Only the linked file shows them, because an option has many spellings.
 */
#include "schema/protobuf/protobuf.h"

/* Must not throw: a pool whose linker was interrupted ends the process when it is destroyed. */
struct first_error : pb::DescriptorPool::ErrorCollector {
    std::string text;

    void AddError(const std::string &file, const std::string &element, const pb::Message *,
                  ErrorLocation, const std::string &message) override
    {
        if (text.empty()) {
            text = element == file || element.empty() ? message : element + ": " + message;
        }
    }
};

static void check_field(const pb::FieldDescriptor *field)
{
    if (field->options().weak()) {
        throw refusal{field->full_name() + ": weak fields are not supported"};
    }
    if (!field->is_map()) {
        return;
    }
    if (field->is_extension()) {
        throw refusal{field->full_name() + ": a map cannot be an extension"};
    }
    for (auto *part : {field->message_type()->map_key(), field->message_type()->map_value()}) {
        if (part->has_default_value() || part->real_containing_oneof() != nullptr) {
            throw refusal{part->full_name() + ": a map entry can have no default and no oneof"};
        }
    }
}

static void check_message(const pb::Descriptor *type)
{
    for (int i = 0; i < type->field_count(); i++) {
        check_field(type->field(i));
    }
    for (int i = 0; i < type->extension_count(); i++) {
        check_field(type->extension(i));
    }
    for (int i = 0; i < type->nested_type_count(); i++) {
        check_message(type->nested_type(i));
    }
}

const pb::FileDescriptor *protobuf_link(pb::DescriptorPool &pool,
                                        const pb::FileDescriptorProto &file)
{
    first_error error;
    pool.EnforceWeakDependencies(true);
    const pb::FileDescriptor *linked = pool.BuildFileCollectingErrors(file, &error);
    if (linked == nullptr) {
        throw refusal{error.text};
    }
    for (int i = 0; i < linked->extension_count(); i++) {
        check_field(linked->extension(i));
    }
    for (int i = 0; i < linked->message_type_count(); i++) {
        check_message(linked->message_type(i));
    }
    return linked;
}
