// Users, ACLs and quotas.
import {ask} from "./api.js";
import {h} from "./dom.js";
import {exact, flow} from "./format.js";
import * as parts from "./parts.js";

const {action, actions, badge, choice, heading, input, matches, table} = parts;

const head = (state, things, ...more) => [
  heading("Access", parts.search(state, `Filter ${things}`), more),
  parts.tabs("access", state, ["Users"], ["ACLs", "acls"], ["Quotas", "quotas"]),
];

// ---- Users ----

const password = () => input("Password", "password", {type: "password", autocomplete: "new-password", required: true});

const createUser = users => action("Create user", () => [input("Name", "name", {required: true}), password()],
  async values => {
    if (users.some(({name}) => name === values.name)) throw new Error("The user exists already.");
    await ask("users", values);
    return `Created the user ${values.name}.`;
  });

const setPassword = ({name}) => action("Set password", () => [h("p", "For ", h("b", name)), password()],
  async values => {
    await ask("users", {name, ...values});
    return `Set the password of ${name}.`;
  }, {text: "Password", subject: `of ${name}`});

const deleteUser = ({name}) => action("Delete user", () => [
  h("p", h("b", name), " will no longer log in with a password. The user's ACLs and quotas stay."),
], async () => {
  await ask("users/delete", {name});
  return `Deleted the user ${name}.`;
}, {text: "Delete", subject: name});

export const usersPage = {
  paths: () => ({slow: "users"}),
  head: state => head(state, "users"),

  view: ({slow: {users}, session}, state) => [
    head(state, "users", session.may_change && createUser(users)),
    h("div.card", table(state, "Users", [
      ["User", "name", String],
      ["Mechanisms", null, (_, {mechanisms}) => mechanisms.join(", "), ".wide"],
      ...actions(session, user => [setPassword(user), deleteUser(user)]),
    ], users.filter(({name}) => matches(name, state.filter)))),
    h("p.note", "Users with a certificate or a token need no entry here."),
  ],
};

// ---- ACLs ----

const OPERATIONS = {
  Topic: ["Read", "Write", "Create", "Delete", "Alter", "Describe", "DescribeConfigs", "AlterConfigs", "All"],
  Group: ["Read", "Delete", "Describe", "DescribeConfigs", "AlterConfigs", "All"],
  TransactionalId: ["Write", "Describe", "TwoPhaseCommit", "All"],
  Cluster: ["Describe", "Alter", "Create", "DescribeConfigs", "AlterConfigs", "IdempotentWrite", "ClusterAction", "All"],
};

const resourceOf = ({resource_type: type, pattern, name}) =>
  (type === "Cluster" ? "the cluster" : `${type} ${pattern === "Prefixed" ? "with prefix " : ""}${name}`);
const sentence = acl =>
  `${acl.permission} ${acl.principal} to ${acl.operation} ${resourceOf(acl)} from ${acl.host === "*" ? "any host" : acl.host}`;

function chooseType({target: {form: {elements}, value}}) {
  elements.operation.replaceChildren(...OPERATIONS[value].map(operation => new Option(operation)));
  elements.name.disabled = elements.pattern.disabled = value === "Cluster";
}

const createAcl = () => action("Create ACL", () => [
  h("div.pair", choice("Permission", "permission", ["Allow", "Deny"]),
    input("User", "user", {required: true, placeholder: "* for all"})),
  h("div.pair", choice("Resource", "resource_type", Object.keys(OPERATIONS), {onchange: chooseType}),
    choice("Operation", "operation", OPERATIONS.Topic)),
  h("div.pair", choice("Pattern", "pattern", ["Literal", "Prefixed"]),
    input("Name", "name", {required: true, placeholder: "* for all"})),
  input("Host", "host", {placeholder: "any"}),
], async ({user, host, ...values}) => {
  const acl = {name: "kafka-cluster", ...values, principal: `User:${user.replace(/^User:/, "")}`, host: host || "*"};
  await ask("acls", acl);
  return `${sentence(acl)}.`;
});

const deleteAcl = acl => action("Delete ACL", () => [h("p", `${sentence(acl)}.`)], async () => {
  await ask("acls/delete", acl);
  return "Deleted the ACL.";
}, {text: "Delete", subject: sentence(acl)});

export const aclsPage = {
  paths: () => ({slow: "acls"}),
  head: state => head(state, "ACLs"),

  view: ({slow: {acls, enforced}, session}, state) => [
    head(state, "ACLs", session.may_change && enforced && createAcl()),
    h("div.card.stacked", !enforced ? h("p.empty", "ACLs are off, so every client may do everything. To turn them on, set ",
      h("code", "authorization: true"), " on all brokers.") : table(state, "ACLs", [
      ["Principal", "principal", String],
      ["Operation", "operation", (operation, {permission}) =>
        [badge(permission === "Allow" ? "ok" : "critical", permission), " ", operation]],
      ["Resource", "name", (_, acl) => [resourceOf(acl), acl.host !== "*" && h("span.quiet", ` from ${acl.host}`)]],
      ...actions(session, deleteAcl),
    ], acls.filter(acl => matches(sentence(acl), state.filter)).sort((a, b) => a.principal.localeCompare(b.principal)))),
  ],
};

// ---- Quotas ----

const PARTS = {user: "User", "client-id": "Client id", ip: "IP address"};
const QUOTAS = {
  producer_byte_rate: ["Produced bytes a second", rate => `produces ${flow(rate)}`],
  consumer_byte_rate: ["Consumed bytes a second", rate => `consumes ${flow(rate)}`],
  request_percentage: ["Percent of a core", percent => `${percent} % of a core`],
  controller_mutation_rate: ["Partitions changed a second", rate => `changes ${exact(rate)} partitions/s`],
  connection_creation_rate: ["Connections a second, for an IP address", rate => `${exact(rate)} connections/s`],
};

const holderOf = entity => Object.keys(PARTS).filter(part => part in entity)
  .map(part => `${PARTS[part]} ${entity[part] ?? "(default)"}`).join(", ");
const keysOf = entity => Object.keys(QUOTAS).filter(key => (key === "connection_creation_rate") === "ip" in entity);
const limitField = (key, value) => input(QUOTAS[key][0], key, {type: "number", min: 0, step: "any", value,
  placeholder: "no limit"});

const createQuota = () => action("Set quota", () => [
  h("p.quiet", "Name a user, a client id, both, or an IP address. * stands for the default."),
  h("div.pair", Object.entries(PARTS).map(([part, label]) => input(label, part))),
  Object.keys(QUOTAS).map(key => limitField(key)),
], async values => {
  const given = (names, read) => Object.fromEntries(Object.keys(names).filter(name => values[name])
    .map(name => [name, read(values[name])]));
  const [entity, quotas] = [given(PARTS, name => (name === "*" ? null : name)), given(QUOTAS, Number)];
  if (!holderOf(entity) || !Object.keys(quotas).length) throw new Error("Give a name and at least one limit.");
  await ask("quotas", {entity, quotas});
  return `Set the quotas of ${holderOf(entity)}.`;
});

const editQuota = ({entity, quotas: before}) => action("Set quota", () => [
  h("p", h("b", holderOf(entity)), ". An empty field removes the limit."),
  keysOf(entity).map(key => limitField(key, before[key])),
], async values => {
  const changes = Object.entries(values).filter(([key, text]) => text || key in before);
  await ask("quotas", {entity, quotas: Object.fromEntries(changes.map(([key, text]) => [key, text ? +text : null]))});
  return `Set the quotas of ${holderOf(entity)}.`;
}, {text: "Edit", subject: holderOf(entity)});

export const quotasPage = {
  paths: () => ({slow: "quotas"}),
  head: state => head(state, "quotas"),

  view: ({slow: {entries}, session}, state) => [
    head(state, "quotas", session.may_change && createQuota()),
    h("div.card.stacked", table(state, "Quotas", [
      ["For", "holder", String],
      ["Limits", null, (_, {quotas}) => Object.entries(quotas).map(([key, value]) => QUOTAS[key][1](value)).join(", ")],
      ...actions(session, editQuota),
    ], entries.map(row => ({...row, holder: holderOf(row.entity)})).filter(({holder}) => matches(holder, state.filter)))),
  ],
};
