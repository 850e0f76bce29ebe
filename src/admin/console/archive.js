// Mirror topics, the tiers of tiered topics, and the last backup.
import {h} from "./dom.js";
import {bytes, clock, count, plural, span} from "./format.js";
import {badge, figures} from "./parts.js";

const SILENT_MS = 60000;

export const isTiered = row => "remote_bytes" in row;
const sum = (rows, read) => (rows.some(row => read(row) == null) ? null : rows.reduce((all, row) => all + read(row), 0));

// The lag is that of the mirror's last report, so an old one proves nothing.
export function mirrorBadge({mirror}, nowMs) {
  if (!mirror) return null;
  if (mirror.error) return badge("critical", "mirror stopped");
  if (mirror.heard_ms == null || nowMs - mirror.heard_ms > SILENT_MS) return badge("warning", "mirror silent");
  return badge("accent", `mirror, ${count(mirror.lag)} behind`);
}

export const mirrorNote = ({mirror}) => mirror && h("p.card.remark",
  "A mirror of ", mirror.source ? h("code", mirror.source) : "another topic",
  mirror.heard_ms != null && `, ${plural(mirror.lag, "message")} behind at ${clock(mirror.heard_ms)}`,
  ". It refuses producers until ", h("code", "flotilla mirror promote"), ".",
  mirror.error && h("span.critical", " Stopped: ", mirror.error));

export const size = row =>
  [bytes(row.bytes), isTiered(row) && h("div.quiet", `${bytes(row.remote_bytes)} archived`)];

export function totals(topics) {
  const [mirrors, tiered] = [topics.filter(topic => topic.mirror), topics.filter(isTiered)];
  const of = rows => h("span.quiet", plural(rows.length, "topic"));
  const list = [
    ...mirrors.length ? [["Mirror lag", count(sum(mirrors, topic => topic.mirror.lag)), of(mirrors)]] : [],
    ...tiered.length ? [["Tiered, on the brokers", bytes(sum(tiered, topic => topic.local_bytes)), of(tiered)],
      ["Tiered, in the archive", bytes(sum(tiered, topic => topic.remote_bytes))]] : [],
  ];
  return list.length > 0 && figures(...list);
}

export const lastBackup = ({backup, time_ms: nowMs}) => backup && h("span", {title: backup.id},
  ` · last backup ${span(Math.max(nowMs - backup.time_ms, 0) / 1000)} ago, ${bytes(backup.bytes)}`);
