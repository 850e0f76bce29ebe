// The list of queues (share groups), and the page of one queue.
import {withQuery} from "./api.js";
import {h} from "./dom.js";
import {count, exact, plural, span} from "./format.js";
import * as parts from "./parts.js";

const {badge, card, heading, link, table} = parts;

const FIGURES = [
  ["Unfinished", "lag", count, ".number"],
  ["In flight", "in_flight", count, ".number.wide"],
  ["Retrying", "retrying", count, ".number.wide"],
  ["Given up", "dead_letters_waiting", count, ".number.wide"],
  ["Oldest", "oldest_seconds", span, ".number"],
];

const idle = ({lag, members}) => lag > 0 && members === 0 && badge("warning", "no worker");
const gaps = ({complete, omitted_queues: omitted}) => [
  omitted > 0 && h("p.empty", `The list lacks ${plural(omitted, "queue")}.`),
  !complete && h("p.empty", "Figures are incomplete: a coordinator or a leader has not answered."),
];

export const queuesPage = {
  paths: () => ({list: "queues"}),

  view: ({list}, state) => [
    heading("Queues", parts.search(state, "Filter queues")),
    h("div.card", table(state, "Queues", [
      ["Queue", "name", (name, queue) => [link("queues", name), " ", idle(queue)]],
      ["Workers", "members", exact, ".number"],
      ...FIGURES,
    ], list.queues.filter(({name}) => parts.matches(name, state.filter))
      .toSorted((a, b) => a.name.localeCompare(b.name)))),
    gaps(list),
  ],
};

export const queuePage = {
  paths: name => ({one: withQuery("queues", {name})}),

  view({one}, state) {
    const {partitions = [], workers = [], ...queue} = one.queues[0] ?? {};
    return [
      heading(state.name, idle(queue)),
      parts.figures(["Unfinished messages", count(queue.lag)], ["Age of the oldest", span(queue.oldest_seconds)],
        ["In flight", count(queue.in_flight)], ["Workers", exact(queue.members)]),
      card("Partitions", table(state, "Partitions", [
        ["Topic", "topic", name => link("topics", name)],
        ["Partition", "partition", String],
        ["Start", "start_offset", exact, ".number.wide"],
        ...FIGURES,
      ], partitions)),
      card("Workers", table(state, "Workers", [
        ["Client", "client_id", String], ["Host", "host", String], ["Member id", "id", String, ".wide"],
      ], workers)),
      gaps(one),
    ];
  },
};
