// The messages of a topic: live, page by page from an offset or a time, or found by a search.
import {ask, withQuery} from "./api.js";
import {find, h, redraw} from "./dom.js";
import {bytes, clock} from "./format.js";
import {badge, button, field, matches, option} from "./parts.js";
import {schemaOf} from "./schemas.js";
import {PARTITIONS_AT_ONCE, searchFooter, searchForm} from "./search.js";
import {messageLink} from "./transactions.js";
import {inFull, inShort} from "./value.js";

const FIRST_JUMP_MS = 15 * 60000;
const LIVE_KEPT = 200;
const SHOWN_BYTES_MAX = 1 << 20;
const HELD_BACK_MS = 5000;

// For each state of a transaction: the badge, if any, and its meaning.
const TRANSACTIONS = {
  committed: [null, "Committed."],
  aborted: [badge("critical", "aborted"), "Aborted. Consumers with read_committed skip this message."],
  open: [badge("warning", "open"), "Still open. Consumers with read_committed wait for its end."],
  held_back: [badge("quiet", "held back"), "An earlier transaction is open, and consumers with read_committed wait."],
};

const read = (state, query) => ask(withQuery("records", {topic: state.name, readable: true, ...query}));
const isHeld = list => list.records.some(record => record.isOpen) ||
  find(".messages")?.scrollTop > 0 || find(".messages :focus-visible");

// The offsets at which the list begins and ends, one for each partition.
const starts = ({partitions, records}) => partitions.map(({partition, from}) => Math.min(from,
  ...records.filter(record => record.partition === partition).map(record => record.offset)));
const ends = ({partitions}) => partitions.map(({to}) => to);

const isUnsettled = ({transaction}) => transaction === "open" || transaction === "held_back";
const placeOf = ({partition, offset}) => `${partition}/${offset}`;

export const isHeldBack = ({list}) =>
  list?.records.some(record => isUnsettled(record) && record.time_ms < Date.now() - HELD_BACK_MS);

// A live list reads its unsettled records again, because their transactions end.
const followed = ({partitions, records}) => partitions.map(({partition, to}) => Math.min(to,
  ...records.filter(record => record.partition === partition && isUnsettled(record)).map(record => record.offset)));

function withNews(list, records) {
  const known = new Map(list.partitions?.map(({partition, to}) => [partition, to]));
  const again = new Map(records.map(record => [placeOf(record), record]));
  return [...records.filter(({partition, offset}) => !(offset < known.get(partition))).reverse(),
    ...list.records.map(record => (isUnsettled(record) ? again.get(placeOf(record)) : record)).filter(Boolean),
  ].slice(0, LIVE_KEPT);
}

async function load(state, list, position) {
  list.isLoading = true;
  try {
    const answer = await read(state, {partition: list.partition, ...position});
    if (!list.isLive) list.records = answer.records;
    else if (position.follow && isHeld(list)) return;
    else list.records = withNews(list, answer.records);
    const failed = answer.partitions.find(({error}) => error);
    list.error = failed && `Partition ${failed.partition}: ${failed.error}`;
    list.partitions = answer.partitions;
    list.isLimited = answer.limited;
  } catch (error) {
    list.error = error.message;
    list.isDenied = error.status === 403;
  } finally {
    list.isLoading = false;
    redraw();
  }
}

// Begins a new list. Without a position, the list follows the end of the topic.
function show(state, partition, position) {
  state.list = {partition, isLive: !position, records: []};
  return load(state, state.list, position ?? {});
}

// Shows the message that the address names, and those behind it.
async function showLinked(state, partition, offset) {
  state.from = "offset";
  const loaded = show(state, partition, {offset});
  const {list} = state;
  await loaded;
  if (`${list.records[0]?.offset}` === offset) list.records[0].isOpen = true;
  else list.error ||= `Partition ${partition} has no message at offset ${offset}. It may have been deleted.`;
  redraw();
}

export function followMessages({session}, state) {
  const {list, query} = state;
  if (session.messages_refused) return;
  if (!list && query.has("offset")) showLinked(state, query.get("partition") ?? "0", query.get("offset"));
  else if (!list) show(state, `0-${PARTITIONS_AT_ONCE - 1}`);
  else if (list.isLive && !list.isLoading && !list.isDenied && !isHeld(list)) {
    load(state, list, list.partitions ? {follow: followed(list)} : {});
  }
}

// Shows a key or a value as its schema decodes it, and on request as it is stored.
function content(value) {
  if (!value?.schema) return inFull(value);
  function toggle() {
    value.isRaw = !value.isRaw;
    redraw();
  }
  return [
    h("p.quiet.decoding", schemaOf(value.schema), " ", value.decoded
      ? button(value.isRaw ? "Show decoded" : "Show raw", toggle) : h("span.warning", `Not decoded: ${value.undecoded}`)),
    inFull((!value.isRaw && value.decoded) || value)];
}

function details(state, record) {
  const {partition, offset, headers, key, value} = record;
  const all = [key, value, key?.decoded, value?.decoded, ...headers.map(header => header.value)];
  const part = (label, shown) => [h("dt", label), h("dd", shown)];
  async function showMore() {
    try {
      const {records: [whole]} = await read(state, {partition, offset, limit: 1, bytes: SHOWN_BYTES_MAX});
      Object.assign(record, whole?.offset === offset && whole, {isWidened: true});
    } catch (error) {
      state.list.error = error.message;
    }
    redraw();
  }
  return h("dl",
    part("Time", h("code", new Date(record.time_ms).toJSON())),
    record.transaction && part("Transaction", TRANSACTIONS[record.transaction][1]),
    part("Key", content(key)),
    headers.length > 0 && part("Headers", [
      headers.map(header => h("div.header", h("code", inShort(header.key), ":"), inFull(header.value))),
      record.header_count > headers.length && `and ${record.header_count - headers.length} more`]),
    part("Value", [content(value),
      all.some(each => each?.cut) && !record.isWidened && button("Show up to 1 MiB", showMore)]),
    part("Link", messageLink(state.name, partition, offset, `${state.name}, partition ${partition}, offset ${offset}`)));
}

function row(state, record) {
  function ontoggle() {
    record.isOpen = this.open;
    redraw();
  }
  return h("details", {key: placeOf(record), open: record.isOpen, ontoggle},
    h("summary",
      h("span.quiet", clock(record.time_ms)),
      h("span.quiet", h("span.unseen", "partition at offset "), `${record.partition} @ ${record.offset}`),
      h("code", record.key && inShort(record.key)),
      h("code", TRANSACTIONS[record.transaction]?.[0],
        record.error ? h("span.critical", `Unreadable: ${record.error}`) : inShort(record.value)),
      h("span.quiet.number.wide", bytes(record.value?.bytes))),
    record.isOpen && !record.error && details(state, record));
}

function controls({partitions: count}, state) {
  function go(form) {
    const {partition, from, at} = Object.fromEntries(new FormData(form));
    const positions = {start: {offset: 0}, offset: {offset: +at}, time: {time_ms: Date.parse(at)}};
    if (at !== "") show(state, partition, positions[from]);
  }
  function onchange({target: {form}}) {
    state.from = form.from.value;
    state.time ??= new Date(Date.now() - FIRST_JUMP_MS).toLocaleString("sv").replace(" ", "T");
    redraw();
    go(form);
  }
  function onsubmit(event) {
    event.preventDefault();
    go(event.target);
  }
  // Every block of partitions is on offer, and the single partitions of the chosen block.
  const chosen = parseInt(state.list?.partition ?? 0);
  const linked = state.query.get("offset");
  const choices = [];
  for (let first = 0; first < count; first += PARTITIONS_AT_ONCE) {
    const last = Math.min(first + PARTITIONS_AT_ONCE, count) - 1;
    choices.push(option(`${first}-${last}`, count > PARTITIONS_AT_ONCE ? `${first} to ${last}` : "all"));
    for (let i = first; i <= last && chosen >= first && chosen <= last; i++) {
      choices.push(option(i, i, `${i}` === state.list?.partition));
    }
  }
  const type = {offset: "number", time: "datetime-local"}[state.from];
  return h("form.bar", {onsubmit},
    field("Partition", h("select", {name: "partition", onchange}, choices)),
    field("From", h("select", {name: "from", onchange}, option("now"), option("start", "the start"),
      option("time", "a time"), option("offset", "an offset", state.from === "offset"))),
    type && [h("input", {key: type, type, name: "at", step: 1, min: 0, required: true,
      value: state.from === "time" ? state.time : linked, "aria-label": state.from}), h("button", "Go")]);
}

function goLive(state) {
  state.from = find("[name=from]").value = "now";
  state.filter = find("[type=search]").value = "";
  show(state, find("[name=partition]").value);
}

function footer(state, list) {
  const turn = (text, name, edge) =>
    button(text, () => list.partitions && show(state, list.partition, {[name]: edge(list)}));
  const words = !list.isLive ? ["Oldest first.", "The messages are large, so the page has fewer."]
    : ["Newest first.", "The topic is busy or its messages large, so some are left out."];
  return h("div.bar.foot", h("span.quiet", words[0], list.isLimited && ` ${words[1]}`),
    turn("Older", "before", starts),
    !list.isLive && [turn("Newer", "offset", ends), button("Live", () => goLive(state))]);
}

export function messages(topic, state) {
  const list = state.list ?? {records: [], isLive: true};
  const textOf = ({key, value, headers = []}) =>
    [...[key, value].map(part => (part?.decoded ?? part)?.text), ...headers.map(textOf)].join(" ");
  const shown = list.records.filter(record => list.search || matches(textOf(record), state.filter));
  const pace = list.isLive && !list.error && (isHeld(list) ? badge("quiet", "held") : badge("ok", "live"));
  return h("section.card",
    h("div.bar", h("h2", "Messages ", pace), controls(topic, state)),
    searchForm(topic, state),
    list.error && h("p.empty.critical", {role: "alert"}, list.error),
    h("div.columns.quiet.wide", {"aria-hidden": "true"},
      ["Time", "Partition @ offset", "Key", "Value"].map(title => h("span", title))),
    h("div.messages", shown.map(record => row(state, record)),
      !shown.length && !list.error && !list.search && h("p.empty", !list.partitions ? "Reading…" : !list.records.length
        ? "No messages here." : "No loaded message matches. Press Enter to search the whole topic.")),
    list.search ? searchFooter(state, list, () => goLive(state)) : footer(state, list));
}
