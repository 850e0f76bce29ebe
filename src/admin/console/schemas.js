// The subjects of the schema registry: all, those of a topic or of an id, and the page of one.
import {ask, withQuery} from "./api.js";
import {difference} from "./diff.js";
import {h, redraw} from "./dom.js";
import * as parts from "./parts.js";
import {indent} from "./value.js";

const {card, field, heading, link, option, table} = parts;
const TYPES = {AVRO: "Avro", JSON: "JSON Schema", PROTOBUF: "Protobuf"};
const ROLE = /^(.+)-(key|value)$/s;

const subjectPath = name => `registry/subjects/${encodeURIComponent(name)}/versions`;
const versionLink = (name, version, text) => h("a", {href: withQuery("#schemas", {name, version})}, text);
const idLink = id => h("a", {href: withQuery("#schemas", {id})}, `schema ${id}`);
const offHint = () => h("div.card", h("p.empty", "The schema registry is off at this broker. To turn it on, set ",
  h("code", "registry_listener"), "."));

// Names the schema of a key or value.
export const schemaOf = ({id, guid, type}) => [type && `${TYPES[type]}, `, guid ? `schema ${guid}` : idLink(id)];

// Returns the id of a subject's latest version, or nothing when there is no such subject.
export async function latestId(name) {
  const names = await ask(withQuery("registry/subjects", {subjectPrefix: name}));
  return names.includes(name) ? (await ask(`${subjectPath(name)}/latest`)).id : undefined;
}

function subjects(state, names, topics) {
  const known = new Set(topics);
  const rows = names.filter(name => parts.matches(name, state.filter)).map(name => {
    const [, topic, role] = name.match(ROLE) ?? [];
    return {name, topic: known.has(topic) ? topic : "", role};
  });
  return h("div.card", table(state, "Subjects", [
    ["Subject", "name", name => link("schemas", name)],
    ["Describes", "topic", (topic, {role}) => topic && [`${role}s of `, link("topics", topic)]],
  ], rows));
}

const uses = (state, versions) => h("div.card", table(state, "Subjects", [
  ["Subject", "subject", (name, {version}) => versionLink(name, version, name)],
  ["Version", "version", String, ".number"],
], versions));

export const subjectsPage = {
  paths: (_, query) => (query.has("id") ? {slow: `registry/schemas/ids/${parseInt(query.get("id"))}/versions`}
    : {list: "topics", slow: "registry/subjects"}),
  head: state => (state.query.has("id") ? heading(`Schema ${state.query.get("id")}`)
    : heading("Schemas", parts.search(state, "Filter subjects"))),

  view: ({slow, list}, state) => [subjectsPage.head(state),
    !slow ? offHint() : list ? subjects(state, slow, list.topics.map(({name}) => name)) : uses(state, slow)],
};

// A subject such as orders-archive-value belongs to another topic.
export const topicSubjectsPage = {
  paths: topic => ({slow: withQuery("registry/subjects", {subjectPrefix: `${topic}-`})}),
  head: state => [heading(state.name), parts.topicTabs(state)],

  view: ({slow}, state) => [topicSubjectsPage.head(state), !slow ? offHint()
    : subjects(state, slow.filter(name => (name.match(ROLE)?.[1] ?? state.name) === state.name), [state.name])],
};

// Reads the chosen versions and the subject's settings, whenever the choice or the list is new.
async function load(state, versions) {
  const turn = state.turn = {versions};
  const chosen = +(state.version ?? state.query.get("version") ?? versions.at(-1));
  const other = +(state.other ?? versions.findLast(version => version < chosen) ?? 0);
  const path = subjectPath(state.name);
  try {
    const shown = await ask(`${path}/${chosen}`);
    const base = other > 0 && await ask(`${path}/${other}`);
    const referrers = await ask(`${path}/${chosen}/referencedby`);
    const config = await ask(`registry/config/${encodeURIComponent(state.name)}?defaultToGlobal=true`);
    if (state.turn !== turn) return;
    const [before, after] = [base, shown].map(({schema}) => schema && indent(schema, false));
    state.error = null;
    state.loaded = {shown, other, referrers, level: config.compatibilityLevel, text: indent(shown.schema),
      changes: base && difference(before, after)};
  } catch (error) {
    if (state.turn === turn) state.error = error.message;
  }
  redraw();
}

function version(state, versions) {
  const {shown, other, referrers, level, text, changes} = state.loaded;
  const {references = [], schemaType = "AVRO"} = shown;
  function onchange({target}) {
    Object.assign(state, {other: null, [target.name]: target.value});
    load(state, versions);
  }
  // The list of versions to compare with is made anew for each version, which resets the choice.
  const select = (label, name, selected, ...first) => field(label,
    h("select", {name, onchange, key: name === "other" && shown.version}, first,
      versions.toReversed().map(each => option(each, each, each === selected))));
  return [
    parts.figures(["Format", TYPES[schemaType]], ["Versions", versions.length],
      ["Compatibility", level.split("_")[0], level.includes("_") && h("span.quiet", "transitive")]),
    h("section.card",
      h("div.bar", h("h2", `Version ${shown.version} `, h("span.quiet", `id ${shown.id}`)),
        select("Version", "version", shown.version), select("Compare with", "other", other, option(0, "none", !other))),
      changes && [h("p.note", `Changes from version ${other} to ${shown.version}`), changes,
        h("p.remark.foot.quiet", "The whole text")],
      h("pre.schema", text)),
    references.length > 0 && card("References", table(state, "References", [
      ["Name", "name", String],
      ["Subject", "subject", (name, reference) => versionLink(name, reference.version, name)],
      ["Version", "version", String, ".number"],
    ], references)),
    referrers.length > 0 && card("Referenced by", h("p.note", referrers.map((id, i) => [i > 0 && ", ", idLink(id)]))),
  ];
}

export const subjectPage = {
  paths: name => ({slow: subjectPath(name)}),

  poll({slow}, state) {
    if (slow && slow !== state.turn?.versions) load(state, slow);
  },

  view: ({slow}, state) => [heading(state.name),
    state.error && h("p.empty.critical", {role: "alert"}, state.error),
    !slow ? offHint() : state.loaded ? version(state, slow) : !state.error && h("p.empty", "Loading…")],
};
