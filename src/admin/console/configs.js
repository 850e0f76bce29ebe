// The configs in force for a topic or a queue, with the source of each value.
import {ask, withQuery} from "./api.js";
import {h} from "./dom.js";
import {bytes, span} from "./format.js";
import * as parts from "./parts.js";

const {action, badge, heading, input, table} = parts;
const UNITS = {ms: {s: 1e3, m: 6e4, h: 36e5, d: 864e5}, bytes: {KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40}};
const kindOf = name => name.split(".").find(word => Object.hasOwn(UNITS, word));

// Turns "7d" or "2 GiB" into the number. The broker judges all other text.
function withoutUnit(name, text) {
  const [, number, unit] = text.match(/^([\d.]+) ?(\w+)$/) ?? [];
  const product = Math.round(number * UNITS[kindOf(name)]?.[unit]);
  return Number.isSafeInteger(product) ? `${product}` : text;
}

function inWords(name, value) {
  if (!kindOf(name) || !(value >= 1024)) return null;
  if (value >= 2 ** 62) return "no limit";
  return kindOf(name) === "ms" ? span(value / 1000) : bytes(+value);
}

const edit = (kind, owner, {name, value, documentation}) => action("Set config", () => [
  h("p.quiet", documentation),
  input(name, "value", {value}),
  kindOf(name) && h("p.quiet", `Units: ${Object.keys(UNITS[kindOf(name)]).join(", ")}.`),
], async values => {
  const text = withoutUnit(name, values.value.trim());
  await ask("configs", {[kind]: owner, configs: {[name]: text}});
  return `Set ${name} to ${text}.`;
}, {text: "Edit", subject: name});

const reset = (kind, owner, {name}) => action("Reset config", () => [
  h("p", `${owner} will take ${name} from the cluster's defaults again.`),
], async () => {
  await ask("configs", {[kind]: owner, configs: {[name]: null}});
  return `Reset ${name}.`;
}, {text: "Reset", subject: name});

const head = (state, tabs) => [heading(state.name, parts.search(state, "Filter configs")), tabs(state)];

// The kind is "topic" or "queue". The page has the configs whose names match the pattern.
export const makeConfigsPage = (kind, tabs, pattern = /./) => ({
  paths: name => ({slow: withQuery("configs", {[kind]: name})}),
  head: state => head(state, tabs),

  view: ({slow: {configs}, session}, state) => [
    head(state, tabs),
    h("div.card.stacked", table(state, "Configs", [
      ["Config", "name", (name, config) => h("span", {title: config.documentation}, name)],
      ["Value", null, (_, {name, value, source}) => [h(source === kind ? "b" : "span", value),
        inWords(name, value) && h("span.quiet", ` · ${inWords(name, value)}`)]],
      ["Set by", "source", source => (source === "default" ? h("span.quiet", source) : badge("accent", source)), ".wide"],
      ...parts.actions(session, config => !config.read_only &&
        [config.source === kind && reset(kind, state.name, config), edit(kind, state.name, config)]),
    ], configs.filter(({name}) => pattern.test(name) && parts.matches(name, state.filter))
      .sort((a, b) => (b.source === kind) - (a.source === kind) || a.name.localeCompare(b.name)))),
  ],
});

export const configsPage = makeConfigsPage("topic", parts.topicTabs);
