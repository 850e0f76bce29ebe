// The list of topics, and the page of one topic.
import {ask, withQuery} from "./api.js";
import {isTiered, mirrorBadge, mirrorNote, size, totals} from "./archive.js";
import {h} from "./dom.js";
import {bytes, clock, count, exact, span} from "./format.js";
import {followMessages, isHeldBack, messages} from "./messages.js";
import * as parts from "./parts.js";
import {latestId} from "./schemas.js";
import {followTransactions, openTransactions} from "./transactions.js";

const {action, badge, card, field, heading, input, lag, link, table} = parts;
const GROUPS_SHOWN = 3;

const createTopic = () => action("Create topic", () => [
  field("Name", h("input", {name: "name", required: true, autocomplete: "off"})),
  [["Partitions", "partitions"], ["Replicas of each", "replicas"], ["Hours to keep", "hours"]]
    .map(([label, name]) => field(label, h("input", {name, type: "number", min: 1,
      placeholder: "the cluster's default"}))),
], async ({name, partitions, replicas, hours}) => {
  await ask("topics", {name, partitions: +partitions || -1, replication_factor: +replicas || -1,
    configs: hours ? {"retention.ms": `${hours * 3600000}`} : {}});
  return `Created the topic ${name}.`;
});

const sendMessage = (topic, session) => action("Send message", () => [
  field("Key", h("input", {name: "key", placeholder: "none"})),
  field("Value", h("textarea", {name: "value", rows: 6})),
  session.registry && [
    field("Format", h("select", {name: "format"}, parts.option("schema", "the topic's schemas, if any; type JSON"),
      parts.option("text", "plain text"))),
    input("Protobuf message", "message", {placeholder: "the first"})],
  field("Partition",
    h("input", {name: "partition", type: "number", min: 0, max: topic.partitions - 1,
      placeholder: "by the key, as Java's clients"})),
], async ({key, value, partition, format, message}) => {
  const [keyId, valueId] = format !== "schema" ? []
    : await Promise.all(["key", "value"].map(part => latestId(`${topic.name}-${part}`)));
  const sent = await ask("records", {topic: topic.name, partition: partition ? +partition : "by_key", key: key || null,
    value, key_schema_id: keyId, value_schema_id: valueId, value_message: message || undefined});
  return `Sent to partition ${sent.partition} at offset ${sent.offset}${valueId ? `, with schema ${valueId}` : ""}.`;
});

const addPartitions = topic => action("Add partitions", () => [
  h("p.quiet", "Producers then send most keys to other partitions than before. Partitions cannot be removed."),
  input("Partitions in all", "partitions", {type: "number", min: topic.partitions + 1, value: topic.partitions + 1,
    required: true}),
], async ({partitions}) => {
  await ask("partitions", {topic: topic.name, partitions: +partitions});
  return `${topic.name} has ${partitions} partitions.`;
}, {isMinor: true});

const deleteTopic = topic => action("Delete topic", () => [
  h("p", "This deletes ", h("b", topic.name), ` with all its messages, for good.`),
  input("The topic's name, to confirm", "name", {required: true}),
], async ({name}) => {
  if (name !== topic.name) throw new Error("The name differs.");
  await ask("topics/delete", {name});
  location.hash = "topics";
  return `Deleted the topic ${name}.`;
}, {isMinor: true});

function retention({cleanup_policy: policy, retention_ms: ms, retention_bytes: size}) {
  if (!policy) return "–";
  const limits = policy.includes("delete") ? [ms >= 0 && span(ms / 1000), size >= 0 && bytes(size)] : [];
  return [policy.includes("compact") && "compacted", ...limits].filter(Boolean).join(", ") || "for ever";
}

function trouble({leaderless_partitions: leaderless, under_replicated_partitions: short}) {
  if (leaderless > 0) return badge("critical", `${leaderless} without leader`);
  return short > 0 && badge("warning", `${short} short of replicas`);
}

function readers({groups, queues}) {
  const all = [...parts.withUnread(groups), ...queues.map(queue => ({...queue, unread: queue.lag, page: "queues"}))];
  return [
    all.sort((a, b) => b.unread - a.unread).slice(0, GROUPS_SHOWN)
      .map(group => h("div.reader", link(group.page ?? "groups", group.name), h("span", lag(group)))),
    all.length > GROUPS_SHOWN && h("span.quiet", `and ${all.length - GROUPS_SHOWN} more`),
  ];
}

const delayBadge = ({delay}) => delay && (delay.obstacle ? badge("warning", "delay stalled") : badge("accent", "delay"));

const delayNote = ({delay}) => delay && h("p.card.remark",
  "Due messages go to ", delay.target ? link("topics", delay.target) : "another topic", ".",
  delay.obstacle && h("span.warning", " Stalled: ", delay.obstacle));

// The offsets of a delay topic also count forwarded messages, and the broker's records of its progress.
const withMessages = topic => ({...topic, messages: topic.delay ? topic.delay.waiting : topic.records});

const messagesFigure = ({delay, ...topic}) => (delay
  ? ["Waiting messages", count(delay.waiting), h("span.quiet", `next due: ${clock(delay.next_due_ms)}`)]
  : ["Messages", count(topic.records), h("span.quiet", `kept: ${retention(topic)}`)]);

const hold = ({held_by: holder, held_offset: offset}) =>
  holder !== undefined && h("div.quiet", `held by ${holder} from offset ${exact(offset)}`);

export const topicsPage = {
  paths: () => ({list: "topics"}),

  view: ({list, session}, state) => [
    heading("Topics", parts.search(state, "Filter topics"), session.may_change && createTopic()),
    totals(list.topics),
    h("div.card", table(state, "Topics", [
      ["Topic", "name", (name, topic) => [link("topics", name), " ", trouble(topic), " ", mirrorBadge(topic, list.time_ms),
        delayBadge(topic)]],
      ["Partitions", "partitions", (number, topic) =>
        [exact(number), h("span.quiet", ` × ${topic.replication_factor}`)], ".number.wide"],
      ["Messages", "messages", (number, {delay}) => [count(number), delay && h("span.quiet", " waiting")], ".number.wide"],
      ["Size", "bytes", (_, topic) => size(topic), ".number"],
      ["Messages/s", "records_in_per_second", count, ".number"],
      ["Kept", null, (_, topic) => retention(topic), ".wide"],
      ["Lag of groups", null, (_, topic) => readers(topic), ".wide"],
    ], list.topics.filter(({name}) => parts.matches(name, state.filter)).map(withMessages)
      .sort((a, b) => a.internal - b.internal))),
  ],
};

export const topicPage = {
  paths: name => ({one: withQuery("topics", {name})}),

  poll(documents, state) {
    followMessages(documents, state);
    followTransactions(state, isHeldBack(state) ? [state.name] : []);
  },

  view: ({one: {topic, partitions, history, time_ms: nowMs}, session, health}, state) => [
    heading(topic.name, trouble(topic), mirrorBadge(topic, nowMs), session.may_change && !topic.internal &&
      [deleteTopic(topic), !topic.mirror && [addPartitions(topic), sendMessage(topic, session)]]),
    parts.topicTabs(state),
    mirrorNote(topic),
    delayNote(topic),
    parts.figures(
      ["Messages per second", count(topic.records_in_per_second), parts.line("Rate", history)],
      messagesFigure(topic),
      [isTiered(topic) ? "On the brokers" : "Size", bytes(topic.bytes),
        h("span.quiet", `${bytes(topic.disk_bytes)} with replicas`)],
      ...isTiered(topic) ? [["In the archive", bytes(topic.remote_bytes)]] : []),
    openTransactions(state),
    session.messages_refused ? card("Messages", h("p.empty", session.messages_refused))
      : messages(topic, state),
    card("Groups", parts.mayLackGroups(topic.groups, health) || table(state, "Groups", [
      ["Group", "name", name => link("groups", name)],
      ["Lag", "unread", (_, group) => lag(group), ".number"],
    ], parts.withUnread(topic.groups))),
    topic.queues.length > 0 && card("Queues", table(state, "Queues", [
      ["Queue", "name", (name, {obstacle}) => [link("queues", name), obstacle && h("div.warning", obstacle)]],
      ["Workers", "members", exact, ".number"],
      ["Lag", "lag", (_, queue) => lag(queue), ".number"],
    ], topic.queues)),
    card("Partitions", table(state, "Partitions", [
      ["Partition", "partition", String],
      ["Leader", "leader", id => id || badge("critical", "none")],
      ["Replicas", null, (_, {replicas, in_sync: inSync}) =>
        replicas.map((id, i) => [i > 0 && ", ", inSync.includes(id) ? id : badge("warning", `broker ${id} is behind`)])],
      ["First offset", "start_offset", exact, ".number.wide"],
      ["Next offset", "end_offset", exact, ".number.wide"],
      ["Size", "bytes", (_, partition) => [size(partition), hold(partition)], ".number"],
      ["Messages/s", "records_in_per_second", count, ".number.wide"],
    ], partitions)),
  ],
};
