// The list of consumer groups, and the page of one group.
import {ask, withQuery} from "./api.js";
import {h} from "./dom.js";
import {clock, count, exact, plural, span} from "./format.js";
import * as parts from "./parts.js";
import {followTransactions, openTransactions} from "./transactions.js";

const {badge, card, field, heading, lag, line, link, option, table} = parts;

function progress({progress: word, moved_ms, still_ms, still_partitions: still, partitions,
  held_back_partitions: held}) {
  const since = ms => ms > 0 && h("span.quiet", ` since ${clock(ms)}`);
  const isPart = still < partitions;
  if (held > 0 && held >= still && word !== "stopped") {
    return h("span", badge(still ? "critical" : "warning", "waits for a transaction"), since(still_ms));
  }
  return h("span", {
    caught_up: badge("ok", "caught up"),
    moving: badge("accent", "moves"),
    stalled: [isPart && `${exact(still)} of ${exact(partitions)} partitions `,
      badge("critical", isPart && still > 1 ? "stand still" : "stands still"), since(still_ms)],
    stopped: [badge("warning", "stopped"), since(moved_ms)],
  }[word] ?? badge("quiet", "unknown"));
}

function chooseTarget({target: {form, value}}) {
  form.time.disabled = value !== "time";
}

const rewind = group => parts.action("Rewind group", () => [
  h("p.quiet", `Sets where ${group.name} reads on, in all partitions of a topic. ` +
    "Stop its consumers first."),
  field("Topic", h("select", {name: "topic"}, group.topics.map(({name}) => option(name)))),
  field("To", h("select", {name: "to", onchange: chooseTarget}, option("time", "a time"),
    option("earliest", "the start"), option("latest", "the end, skipping unread messages"))),
  field("Time", h("input", {name: "time", type: "datetime-local", step: 1, required: true})),
], async ({topic, to, time}) => {
  const {offsets} = await ask("rewind", {group: group.name, topic, to: time ? Date.parse(time) : to});
  return `Set the offsets of ${plural(offsets.length, "partition")}.`;
});

function chart(history) {
  const known = history.filter(([, value]) => value != null);
  if (known.length < 2) return h("p.empty", "The line grows while the console is open.");
  return h("div.chart.quiet", count(Math.max(...known.map(([, value]) => value))), line("Lag", known),
    h("div.bar", h("span", clock(known[0][0])), h("span", clock(known.at(-1)[0]))));
}

export const groupsPage = {
  paths: () => ({list: "groups", history: "history"}),

  view({list, history, health}, state) {
    const lags = new Map(history?.groups.map(group => [group.name, group.lag]));
    const trend = name => line("Lag", history.times_ms.map((ms, i) => [ms, lags.get(name)?.[i]]));
    return [
      heading("Groups", parts.search(state, "Filter groups")),
      h("div.card", parts.mayLackGroups(list.groups, health) || table(state, "Groups", [
        ["Group", "name", name => link("groups", name)],
        ["Progress", "progress", (_, group) => progress(group)],
        ["Reads", null, (_, {topics}) =>
          (topics.length === 1 ? link("topics", topics[0].name) : plural(topics.length, "topic")), ".wide"],
        ["Members", "members", exact, ".number.wide"],
        ["Lag", "unread", (_, group) => lag(group), ".number"],
        ...history ? [["Lag in the last minutes", null, (_, {name}) => trend(name), ".wide"]] : [],
      ], parts.withUnread(list.groups).filter(({name}) => parts.matches(name, state.filter)))),
      list.omitted_groups > 0 && h("p.empty", `The list lacks ${plural(list.omitted_groups, "group")}.`),
    ];
  },
};

export const groupPage = {
  paths: name => ({one: withQuery("groups", {name})}),

  poll: ({one: {partitions}, session}, state) => followTransactions(state,
    session.messages_refused ? [] : partitions.filter(row => row.held_back).map(row => row.topic)),

  view({one: {group, members, partitions, history}, session}, state) {
    const clients = new Map(members.map(member => [member.id, member.client_id]));
    return [
      heading(group.name, progress(group), session.may_change && group.topics[0] && rewind(group)),
      parts.figures(["Unread messages", count(group.lag), parts.uncommitted(group)],
        ["Age of the oldest", span(group.lag_seconds)],
        ["Members", exact(group.members), h("span.quiet", group.state)]),
      openTransactions(state, ({topic, partition}) =>
        partitions.some(row => row.held_back && row.topic === topic && row.partition === partition)),
      card("Lag", chart(history)),
      card("Partitions", table(state, "Partitions", [
        ["Topic", "topic", name => link("topics", name)],
        ["Partition", "partition", (number, row) =>
          [`${number} `, row.held_back && badge("warning", "held back")]],
        ["Client", "member", id => clients.get(id) ?? "–", ".wide"],
        ["Committed", "committed", exact, ".number.wide"],
        ["Next offset", "end_offset", exact, ".number.wide"],
        ["Lag", "unread", (_, partition) => lag(partition), ".number"],
      ], parts.withUnread(partitions))),
      card("Members", table(state, "Members", [
        ["Client", "client_id", String], ["Host", "host", host => host.replace(/^\//, "")],
        ["Member id", "id", String, ".wide"],
      ], members)),
    ];
  },
};
