/* SPDX-License-Identifier: Apache-2.0
 *
 * options.cc -- turns the values of options in braces into bytes, before their file is linked.
 *
 * The linker of libprotobuf would make a message for such a value while the message's type is half
 * built and not validated, and crash.  So a trial links the file without these options, and the
 * values are parsed with the finished types of that trial.
 */
#include "schema/protobuf/protobuf.h"

#include <algorithm>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/text_format.h>
#include <set>

using option_list = std::vector<pb::UninterpretedOption>;

constexpr int UNINTERPRETED = pb::FileOptions::kUninterpretedOptionFieldNumber; /* in each kind */

/* The options of one definition. */
struct option_site {
    pb::Message *options;
    std::string scope;   /* around the definition */
    option_list written; /* all of them, as the text has them */
};

/* Finds names as the linker does. */
struct name_finder : pb::TextFormat::Finder {
    const pb::DescriptorPool &imports;
    const pb::DescriptorPool &trial;
    option_effort &effort;
    std::set<const pb::FileDescriptor *> visible;

    name_finder(const pb::DescriptorPool &pool, const pb::FileDescriptor *file, option_effort &sum)
        : imports(pool), trial(*file->pool()), effort(sum), visible{file}
    {
        for (int i = 0; i < file->dependency_count(); i++) {
            add_visible(file->dependency(i));
        }
    }

    void add_visible(const pb::FileDescriptor *file)
    {
        bool is_new = visible.insert(file).second;
        for (int i = 0; is_new && i < file->public_dependency_count(); i++) {
            add_visible(file->public_dependency(i));
        }
    }

    bool is_visible(const std::string &name) const
    {
        effort.spend(name.size() + FIELD_COST);
        return visible.count(trial.FindFileContainingSymbol(name)) > 0;
    }

    const pb::FieldDescriptor *field_named(const std::string &name) const
    {
        const pb::FieldDescriptor *field = trial.FindExtensionByName(name);
        return !is_visible(name) ? nullptr : field ? field : trial.FindFieldByName(name);
    }

    bool is_scope(const std::string &name) const
    {
        return is_visible(name) && !field_named(name) && !trial.FindOneofByName(name) &&
               !trial.FindEnumValueByName(name) && !trial.FindMethodByName(name);
    }

    /* Searches from the scope outwards, as far as the first one with the name's first word. */
    const pb::FieldDescriptor *look_up(const std::string &name, std::string scope) const
    {
        for (; name[0] != '.' && !scope.empty(); scope = outer_scope(scope)) {
            std::string full = scope + "." + name;
            if (is_visible(full) || is_scope(full.substr(0, full.find('.', scope.size() + 1)))) {
                return field_named(full);
            }
        }
        return field_named(name.substr(name[0] == '.'));
    }

    /* Two files may use one number, but a message has one place for it: the first file counts. */
    const pb::FieldDescriptor *FindExtension(pb::Message *message,
                                             const std::string &name) const override
    {
        const pb::Descriptor *type = message->GetDescriptor();
        const pb::FieldDescriptor *field = look_up(name, outer_scope(type->full_name()));
        if (field == nullptr || field->containing_type() != type) {
            return nullptr;
        }
        const pb::FieldDescriptor *first = imports.FindExtensionByNumber(type, field->number());
        return first == nullptr || first == field ? field : nullptr;
    }

    /* For each Any, the parser prepares its type and all that this reaches anew. */
    void spend_on_types(const pb::Descriptor *root) const
    {
        std::set<const pb::Descriptor *> seen{nullptr};
        for (std::vector<const pb::Descriptor *> due{root}; !due.empty();) {
            const pb::Descriptor *type = due.back();
            due.pop_back();
            if (!seen.insert(type).second) {
                continue;
            }
            field_list fields;
            trial.FindAllExtensions(type, &fields);
            for (int i = 0; i < type->field_count(); i++) {
                fields.push_back(type->field(i));
            }
            effort.spend((1 + fields.size()) * 8 * FIELD_COST);
            for (const pb::FieldDescriptor *field : fields) {
                due.push_back(field->message_type());
            }
        }
    }

    /* A user's file may have defined the Any. */
    const pb::Descriptor *FindAnyType(const pb::Message &any, const std::string &prefix,
                                      const std::string &name) const override
    {
        const pb::Descriptor *type = is_visible(name) ? trial.FindMessageTypeByName(name) : nullptr;
        spend_on_types(type);
        bool fits = (prefix == "type.googleapis.com/" || prefix == "type.googleprod.com/") &&
                    !any.GetDescriptor()->FindFieldByNumber(1)->is_repeated() &&
                    !any.GetDescriptor()->FindFieldByNumber(2)->is_repeated();
        return fits && type != nullptr && !type->options().map_entry() ? type : nullptr;
    }
};

struct value_refuser : pb::io::ErrorCollector {
    std::string option;

    void AddError(int, int, const std::string &message) override
    {
        throw refusal{"the value of option " + option + ": " + message};
    }
};

static auto uninterpreted_of(pb::Message &options)
{
    return options.GetReflection()->GetMutableRepeatedFieldRef<pb::UninterpretedOption>(
        &options, options.GetDescriptor()->FindFieldByNumber(UNINTERPRETED));
}

static bool is_aggregate(const pb::UninterpretedOption &option)
{
    return option.has_aggregate_value();
}

/* Lists the options of all definitions, and takes those with braces out of the file. */
static std::vector<option_site> take_aggregates(pb::FileDescriptorProto &file)
{
    std::vector<option_site> sites;
    protobuf_visit(file, file.package(), [&](pb::Message &part, const std::string &name) {
        const pb::FieldDescriptor *list = part.GetDescriptor()->FindFieldByNumber(UNINTERPRETED);
        if (list == nullptr) {
            return;
        }
        std::string scope = &part == &file.options() ? name : outer_scope(name);
        if (dynamic_cast<pb::EnumValueOptions *>(&part) != nullptr) {
            scope = outer_scope(scope); /* a value stands beside its enum */
        }
        auto all = part.GetReflection()->GetRepeatedFieldRef<pb::UninterpretedOption>(part, list);
        sites.push_back({&part, scope, {all.begin(), all.end()}});
        uninterpreted_of(part).Clear();
        for (const pb::UninterpretedOption &option : sites.back().written) {
            if (!is_aggregate(option)) {
                uninterpreted_of(part).Add(option);
            }
        }
    });
    return sites;
}

/* Returns the fields that a name such as (a).b.c passes. */
static field_list path_of(const name_finder &names, const option_site &site,
                          const pb::UninterpretedOption &option)
{
    const pb::Descriptor *type = names.trial.FindMessageTypeByName(site.options->GetTypeName());
    type = type != nullptr ? type : site.options->GetDescriptor();
    field_list path;
    std::string name;
    for (const auto &part : option.name()) {
        const std::string &word = part.name_part();
        name += (path.empty() ? "" : ".") + (part.is_extension() ? "(" + word + ")" : word);
        const pb::FieldDescriptor *field = type == nullptr       ? nullptr
                                           : part.is_extension() ? names.look_up(word, site.scope)
                                                                 : type->FindFieldByName(word);
        if (field == nullptr || field->containing_type() != type ||
            (path.empty() && field->number() == UNINTERPRETED)) {
            throw refusal{"option " + name + " is unknown in " + site.options->GetTypeName() +
                          ": check the name, and import the file that defines it"};
        }
        path.push_back(field);
        type = field->is_repeated() ? nullptr : field->message_type();
    }
    return path;
}

static bool is_set(const pb::UnknownFieldSet &values, const field_list &path, size_t level)
{
    for (int i = 0; i < values.field_count(); i++) {
        const pb::UnknownField &value = values.field(i);
        if (value.number() != path[level]->number()) {
            continue;
        }
        pb::UnknownFieldSet inner;
        if (level + 1 == path.size() ||
            (value.type() == pb::UnknownField::TYPE_LENGTH_DELIMITED &&
             inner.ParseFromString(value.length_delimited()) && is_set(inner, path, level + 1))) {
            return true;
        }
    }
    return false;
}

/* Returns the bytes of the path's first field, when its last field has this value. */
static std::string pack(const name_finder &names, pb::MessageFactory &factory,
                        const field_list &path, const std::string &text)
{
    value_refuser refuser;
    refuser.option = path.back()->full_name();
    if (path.back()->message_type() == nullptr) {
        throw refusal{"option " + refuser.option + " is no message, and takes no braces"};
    }
    /* The parser may compare each field's name with all reserved ones. */
    size_t fields_max = std::count_if(text.begin(), text.end(), [](char c) {
        return c == ':' || c == '{' || c == '<' || c == '[';
    });
    names.effort.spend(std::min(text.size(), 8 * fields_max) * names.effort.reserved_names_max);
    std::unique_ptr<pb::Message> value(factory.GetPrototype(path.back()->message_type())->New());
    pb::TextFormat::Parser parser;
    parser.RecordErrorsTo(&refuser);
    parser.SetFinder(&names);
    parser.AllowPartialMessage(true);
    if (!parser.ParseFromString(text, value.get())) {
        throw refusal{"the value of option " + refuser.option + " is invalid"};
    }
    protobuf_check_required(*value);
    std::string bytes = value->SerializePartialAsString();
    for (size_t level = path.size() - 1; level > 0; level--) {
        pb::UnknownFieldSet outer;
        outer.AddLengthDelimited(path[level]->number(), bytes);
        outer.SerializeToString(&bytes);
    }
    return bytes;
}

/* Sets all options in the order of the text.  linked: those without braces, from the trial. */
static void fill(const name_finder &names, pb::MessageFactory &factory, const option_site &site,
                 const pb::Message &linked)
{
    site.options->CopyFrom(linked);
    pb::UnknownFieldSet &values = *linked.GetReflection()->MutableUnknownFields(site.options);
    pb::UnknownFieldSet scalars; /* one for each custom option */
    scalars.Swap(&values);
    int next = 0;
    if (!scalars.empty() && scalars.field(0).number() == debug_redact_number(linked)) {
        values.AddField(scalars.field(next++));
    }
    for (const pb::UninterpretedOption &option : site.written) {
        field_list path = path_of(names, site, option);
        int number = path[0]->number();
        if (!path.back()->is_repeated() && is_set(values, path, 0)) {
            throw refusal{"option " + path.back()->full_name() + " is set twice"};
        }
        if (is_aggregate(option)) {
            values.AddLengthDelimited(number, pack(names, factory, path, option.aggregate_value()));
        } else if (next < scalars.field_count() && scalars.field(next).number() == number) {
            values.AddField(scalars.field(next++));
        }
    }
}

void protobuf_pack_options(const pb::DescriptorPool &imports, pb::FileDescriptorProto &file,
                           option_effort &effort)
{
    std::vector<option_site> sites = take_aggregates(file);
    pb::DescriptorPool trial(&imports);
    const pb::FileDescriptor *types = protobuf_link(trial, file);
    pb::FileDescriptorProto linked;
    types->CopyTo(&linked);
    std::vector<option_site> linked_sites = take_aggregates(linked);
    name_finder names(imports, types, effort);
    pb::DynamicMessageFactory factory;
    for (size_t i = 0; i < sites.size(); i++) {
        if (std::any_of(sites[i].written.begin(), sites[i].written.end(), is_aggregate)) {
            fill(names, factory, sites[i], *linked_sites.at(i).options);
        }
    }
}
