// Searches a whole topic. The broker reads a bounded piece for each request and tells where it
// has stopped, so the page shows the progress, and a stop is only a request that is not sent.
import {ask, withQuery} from "./api.js";
import {h, redraw} from "./dom.js";
import {count, plural} from "./format.js";
import {button, option, search} from "./parts.js";

export const PARTITIONS_AT_ONCE = 100;
const FOUND_AT_ONCE = 100;
const PAUSE_MS = 1000; // after a piece without progress
const HINTS = {contains: "Text in key or value", key: "The whole key", header: "name, or name=value"};

// Takes the next piece of the current block of partitions. The search ends at the offsets that
// the block had at first, so a busy topic does not keep it going.
function takePiece(list, {records, partitions}) {
  const {search: job} = list;
  list.records.push(...records);
  const failed = partitions.find(({error}) => error);
  list.error = failed && `Partition ${failed.partition}: ${failed.error}`;
  partitions.forEach(({from, to, end_offset: end, error}, i) => {
    if (error || job.offsets[i] < 0) return;
    job.searched += to - from;
    job.offsets[i] = to < (job.ends[i] ??= end) ? to : -1;
  });
  if (job.offsets.every(offset => offset < 0)) beginBlock(job, job.first + PARTITIONS_AT_ONCE);
}

function beginBlock(job, first) {
  const length = Math.min(PARTITIONS_AT_ONCE, job.partitions - first);
  Object.assign(job, {first, offsets: Array.from({length}, () => 0), ends: [], isDone: length <= 0});
}

// Keeps trying while a partition has no leader or the broker is busy.
async function run(state, list) {
  const {search: job} = list;
  const turn = job.turn = {};
  const enough = list.records.length + FOUND_AT_ONCE;
  const isWanted = () => job.turn === turn && state.list === list && !state.isLeft;
  while (!job.isDone && list.records.length < enough) {
    redraw();
    const before = job.searched;
    const answer = await ask(withQuery("records", {readable: true, topic: state.name, ...job.filter, offset: job.offsets,
      partition: `${job.first}-${job.first + job.offsets.length - 1}`})).catch(error => error);
    if (!isWanted()) return;
    if (answer instanceof Error) list.error = answer.message;
    else takePiece(list, answer);
    if (answer.status >= 400 && answer.status < 500) break;
    if (job.searched === before && (list.error || answer.limited)) await new Promise(done => setTimeout(done, PAUSE_MS));
    if (!isWanted()) return;
  }
  stop(job);
}

function stop(job) {
  job.turn = null;
  redraw();
}

export function searchForm({partitions, records: total}, state) {
  function onsubmit(event) {
    event.preventDefault();
    if (!state.filter) return;
    const job = {filter: {[state.within ?? "contains"]: state.filter}, partitions, total, searched: 0};
    beginBlock(job, 0);
    state.list = {search: job, records: []};
    run(state, state.list);
  }
  function onchange({target}) {
    state.within = target.value;
    redraw();
  }
  return h("form.bar.search", {onsubmit},
    h("select", {name: "within", "aria-label": "Search for", onchange},
      option("contains", "Text"), option("key", "Key"), option("header", "Header")),
    search(state, HINTS[state.within ?? "contains"]), h("button", "Search topic"));
}

export function searchFooter(state, list, goLive) {
  const {search: job} = list;
  const found = `Found ${plural(list.records.length, "message")}`;
  const total = Math.max(job.total, job.searched);
  return h("div.bar.foot",
    h("span.quiet", {role: "status", "aria-busy": job.turn && "true"}, job.isDone ? `${found} in the whole topic.`
      : `${found} in ${count(job.searched)} of ${count(total)}${job.turn ? "…" : " so far."}`),
    !job.isDone && [h("progress", {max: total || 1, value: job.searched, "aria-label": "Searched"}),
      job.turn ? button("Stop", () => stop(job)) : button("Go on", () => run(state, list))],
    button("Live", goLive, {key: "live"}));
}
