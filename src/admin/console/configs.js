// The configs in force for a topic, with the source of each value.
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

const edit = (topic, {name, value, documentation}) => action("Set config", () => [
  h("p.quiet", documentation),
  input(name, "value", {value}),
  kindOf(name) && h("p.quiet", `Units: ${Object.keys(UNITS[kindOf(name)]).join(", ")}.`),
], async values => {
  const text = withoutUnit(name, values.value.trim());
  await ask("configs", {topic, configs: {[name]: text}});
  return `Set ${name} to ${text}.`;
}, {text: "Edit", subject: name});

const reset = (topic, {name}) => action("Reset config", () => [
  h("p", `${topic} will take ${name} from the cluster's defaults again.`),
], async () => {
  await ask("configs", {topic, configs: {[name]: null}});
  return `Reset ${name}.`;
}, {text: "Reset", subject: name});

export const configsPage = {
  paths: topic => ({slow: withQuery("configs", {topic})}),
  head: state => [heading(state.name, parts.search(state, "Filter configs")), parts.topicTabs(state)],

  view: ({slow: {configs}, session}, state) => [
    configsPage.head(state),
    h("div.card.stacked", table(state, "Configs", [
      ["Config", "name", (name, config) => h("span", {title: config.documentation}, name)],
      ["Value", null, (_, {name, value, source}) => [h(source === "topic" ? "b" : "span", value),
        inWords(name, value) && h("span.quiet", ` · ${inWords(name, value)}`)]],
      ["Set by", "source", source => (source === "default" ? h("span.quiet", source) : badge("accent", source)), ".wide"],
      ...parts.actions(session, config => !config.read_only &&
        [config.source === "topic" && reset(state.name, config), edit(state.name, config)]),
    ], configs.filter(({name}) => parts.matches(name, state.filter))
      .sort((a, b) => (b.source === "topic") - (a.source === "topic") || a.name.localeCompare(b.name)))),
  ],
};
