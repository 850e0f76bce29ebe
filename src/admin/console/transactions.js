// Names the open transactions that hold consumers back, on the pages of a topic and of a group.
import {ask, withQuery} from "./api.js";
import {h, redraw} from "./dom.js";
import {clock, exact} from "./format.js";
import {card, table} from "./parts.js";

const AGAIN_MS = 5000;
const TOPICS_MAX = 10;

export const messageLink = (name, partition, offset, text) =>
  h("a", {href: withQuery("#topics", {name, partition, offset})}, text);

// Asks again after some seconds, but never about a topic that was denied, as each try is logged.
export async function followTransactions(state, topics) {
  const own = state.transactions ??= {rows: [], denied: new Set(), dueMs: 0};
  const wanted = [...new Set(topics)].filter(topic => !own.denied.has(topic)).slice(0, TOPICS_MAX);
  if (!wanted.length) own.rows = [];
  if (!wanted.length || Date.now() < own.dueMs) return;
  own.dueMs = Infinity;
  const rows = [];
  for (const topic of wanted) {
    try {
      const {transactions} = await ask(withQuery("transactions", {topic}));
      rows.push(...transactions.map(row => ({...row, topic})));
    } catch (error) {
      if (error.status === 403) own.denied.add(topic);
    }
  }
  Object.assign(own, {rows, dueMs: Date.now() + AGAIN_MS});
  redraw();
}

export function openTransactions(state, isShown = () => true) {
  const rows = state.transactions?.rows.filter(isShown) ?? [];
  return rows.length > 0 && h("div", {key: "transactions"}, card("Open transactions",
    h("p.note", "Consumers with read_committed wait until the producer ends its transaction, or until that times out. ",
      h("code", "flotilla transaction abort"), " ends one now."),
    table(state, "Open transactions", [
      ["Transactional id", "transactional_id", (id, row) => id ?? h("i.quiet", `producer ${row.producer_id}`)],
      ["Begins at", "start_offset", (offset, {topic, partition}) =>
        messageLink(topic, partition, offset, `${topic}, partition ${partition}, offset ${exact(offset)}`)],
      ["Last message", "written_ms", clock, ".number.wide"],
    ], rows)));
}
