// The list of queues (share groups), and the pages of one queue.
import {ask, withQuery} from "./api.js";
import {makeConfigsPage} from "./configs.js";
import {h} from "./dom.js";
import {count, exact, plural, span} from "./format.js";
import * as parts from "./parts.js";

const {action, badge, card, heading, link, table} = parts;

const FIGURES = [
  ["Unfinished", "lag", count, ".number"],
  ["Waiting", "waiting", count, ".number.wide"],
  ["Held", "in_flight", count, ".number.wide"],
  ["Parked", "parked", parked => h(parked > 0 ? "span.warning" : "span", count(parked)), ".number.wide"],
  ["Accepted", "accepted", count, ".number.wide"],
  ["Dead letters", "dead_letters", count, ".number.wide"],
  ["Dropped", "dropped", dropped => h(dropped > 0 ? "span.critical" : "span", count(dropped)), ".number.wide"],
  ["Oldest", "oldest_seconds", span, ".number"],
];

const idle = ({lag, members}) => lag > 0 && members === 0 && badge("warning", "no worker");
const blocked = ({obstacle}) => obstacle && badge("critical", "blocked");
const parking = ({parked}) => parked > 0 && badge("warning", "parked jobs");
const isOverdue = ({grace_seconds: seconds}) => typeof seconds === "number";
const overdue = queue => isOverdue(queue) && badge("critical", "past retention");
const tabs = state => parts.tabs("queues", state, ["Overview"], ["Configs", "configs"], ["Dead letters", "letters"]);
// Each share is [number, words].
const shares = (...list) => h("span.quiet",
  list.filter(([number]) => number > 0).map(([number, words]) => `${count(number)} ${words}`).join(", "));
const gaps = ({complete, omitted_queues: omitted}) => [
  omitted > 0 && h("p.empty", `The list lacks ${plural(omitted, "queue")}.`),
  !complete && h("p.empty", "Figures are incomplete: a coordinator or a leader has not answered."),
];

export const queuesPage = {
  paths: () => ({list: "queues"}),

  view: ({list}, state) => [
    heading("Queues", parts.search(state, "Filter queues")),
    h("div.card", table(state, "Queues", [
      ["Queue", "name", (name, queue) => [link("queues", name), " ", blocked(queue) || overdue(queue) || parking(queue) || idle(queue)]],
      ["Workers", "members", exact, ".number"],
      ...FIGURES,
    ], list.queues.filter(({name}) => parts.matches(name, state.filter))
      .toSorted((a, b) => a.name.localeCompare(b.name)))),
    gaps(list),
  ],
};

const release = queue => action("Redrive", () => [
  h("p", "This gives the parked jobs of ", h("b", queue), " all their attempts again."),
  parts.input("Jobs", "count", {type: "number", min: 1, placeholder: "all"}),
], async values => {
  const {released, more} = await ask("redrive", {queue, ...values.count && {count: +values.count}});
  return `Released ${plural(released, "job")}.${more ? " More are left." : ""}`;
});

export const queuePage = {
  paths: name => ({one: withQuery("queues", {name})}),

  view({one, session}, state) {
    const {partitions = [], workers = [], ...queue} = one.queues[0] ?? {};
    return [
      heading(state.name, idle(queue), blocked(queue), overdue(queue), parking(queue),
        session.may_change && queue.parked > 0 && release(state.name)),
      tabs(state),
      queue.obstacle && h("div.card", h("p.empty.critical", `Blocked: ${queue.obstacle}`)),
      isOverdue(queue) && h("div.card", h("p.empty.critical",
        `Unfinished jobs are past the retention of their topic, and will be dropped in ${span(queue.grace_seconds)}.`)),
      parts.figures(
        ["Unfinished messages", count(queue.lag), shares([queue.in_flight, "held"], [queue.retrying, "retrying"],
          [queue.dead_letters_waiting, "waiting for the dead-letter topic"])],
        ["Age of the oldest", span(queue.oldest_seconds)], ["Workers", exact(queue.members)]),
      parts.figures(["Accepted", count(queue.accepted)], ["Parked", count(queue.parked)], ["Dead letters", count(queue.dead_letters)],
        ["Dropped", count(queue.dropped),
          shares(...["attempts", "retention", "compaction"].map(reason => [queue[`dropped_by_${reason}`], `by ${reason}`]))]),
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

export const queueConfigsPage = makeConfigsPage("queue", tabs, /^(share|errors)\./);

const redrive = queue => action("Redrive", () => [
  h("p", "This sends the dead letters of ", h("b", queue), " back as new messages, which all readers of their topics get."),
  parts.input("Letters", "count", {type: "number", min: 1, placeholder: "all"}),
  parts.choice("A letter that is refused", "failed", ["stops the redrive", "is left out"]),
], async values => {
  const {sent, skipped, more} = await ask("redrive",
    {queue, skip_failed: values.failed === "is left out", ...values.count && {count: +values.count}});
  return `Sent ${plural(sent, "letter")} back.${skipped ? ` Left out ${exact(skipped)}.` : ""}${more ? " More are left." : ""}`;
});

const messageLink = (name, {partition, offset}) =>
  h("a", {href: withQuery("#topics", {name, partition, offset})}, `${partition} @ ${offset}`);

export const lettersPage = {
  paths: queue => ({slow: withQuery("dead-letters", {queue})}),
  head: state => [heading(state.name), tabs(state)],

  view: ({slow: {topic, letters, more}, session}, state) => [
    heading(state.name, session.may_change && (letters.length > 0 || more) && redrive(state.name)),
    tabs(state),
    card(["Not sent back yet, in ", link("topics", topic)], table(state, "Dead letters", [
      ["Letter", null, (_, letter) => messageLink(topic, letter)],
      ["Topic", null, (_, {job}) => job && link("topics", job.topic), ".wide"],
      ["Reason", "message", String, ".wide"],
      ["Attempts", "attempts", exact, ".number.wide"],
      ["Key", null, (_, {job}) => h("code", job?.key), ".wide"],
      ["Value", null, (_, {job, problem}) => (job ? h("code", job.value) : h("span.warning", `Cannot go back: ${problem}`))],
    ], letters)),
    more && h("p.empty", "These are the first letters. The topic's page has all."),
  ],
};
