// The first page: the traffic of the cluster, its problems, and a row for each broker.
import {lastBackup} from "./archive.js";
import {find, h, redraw} from "./dom.js";
import {dotsOf, layOut, legend, topicLabels} from "./dots.js";
import {bytes, count, exact, flow, plural} from "./format.js";
import {badge, figures, heading, line} from "./parts.js";

const COLOURS = 8;
const MOVES_SHOWN = 20;
const byRack = brokers => [...brokers].sort((one, other) => one.rack.localeCompare(other.rack));
const dotsWidth = () => Math.max(find(".labels")?.clientWidth ?? 0, 100);
const withCode = text => text.split("`").map((piece, i) => (i % 2 ? h("code", piece) : piece));

function brokerRow(broker, controller, layout, colourOf) {
  const fact = (label, value) => h("div", h("dt", label), h("dd", value));
  return h("li.broker", {key: broker.id, "data-down": !broker.live},
    h("div",
      h("h2", h(`i.${colourOf(broker.id)}`), `Broker ${broker.id} `,
        !broker.live ? badge("critical", "down") : broker.leaving ? badge("warning", "leaving")
          : broker.fitness !== "fit" ? badge("warning", broker.fitness.replaceAll("_", " "))
          : broker.id === controller && badge("quiet", "controller")),
      h("p.quiet", {title: broker.version}, broker.kafka, broker.rack && ` · rack ${broker.rack}`),
      h("p.quiet", `leads ${exact(broker.leaders)} of ${exact(broker.replicas)}`)),
    dotsOf(broker, layout, colourOf),
    h("dl", fact("Messages/s", count(broker.records_in_per_second)),
      fact("Stored", bytes(broker.bytes)), fact("Free", bytes(broker.disk_free_bytes))));
}

function moveRow(move) {
  const way = (word, ids) => (ids.length > 0 ? ` ${word} broker ${ids.join(", ")}` : "");
  return h("li", badge("quiet", "moving"),
    h("p", `${move.topic}-${move.partition}${way("from", move.removing)}${way("to", move.adding)} `,
      h("span.quiet", `${bytes(move.copied_bytes)} of ${bytes(move.bytes)}`)));
}

export const fleetPage = {
  paths: () => ({partitions: "partitions", history: "history", moves: "moves"}),

  view({health, brokers: cluster, partitions, history, moves: {moves}}, state) {
    const colours = new Map(cluster.brokers.map(({id}, i) => [id, `colour${i % COLOURS}`]));
    const colourOf = id => colours.get(id) ?? "critical";
    const layout = state.layout = layOut(partitions.topics, dotsWidth(), state.layout);
    queueMicrotask(() => dotsWidth() !== layout.width && redraw());
    const rate = (label, name, format) => [label, format(cluster[name]),
      line(label, history.times_ms.map((ms, i) => [ms, history[name][i]]))];
    return [
      heading("Fleet", h("p.quiet",
        `${health.brokers_live} of ${plural(health.brokers_expected, "broker")} live · ` +
        `${plural(health.topics, "topic")} · ${plural(health.partitions, "partition")}`, lastBackup(health))),
      figures(rate("Messages per second", "records_in_per_second", count),
        rate("Produced", "bytes_in_per_second", flow), rate("Consumed", "bytes_out_per_second", flow)),
      h("section.card",
        h("div.broker.head", h("div.labels", topicLabels(layout))),
        h("ul", {"aria-label": "Brokers"},
          byRack(cluster.brokers).map(broker => brokerRow(broker, cluster.controller, layout, colourOf))),
        partitions.topics.length ? legend() : h("p.empty.foot", "No topics yet. Try ",
          h("code", "flotilla topic create orders --partitions 12"))),
      moves.length > 0 && h("ul.card.problems", {"aria-label": "Running moves"}, moves.slice(0, MOVES_SHOWN).map(moveRow),
        moves.length > MOVES_SHOWN && h("li.quiet", `and ${exact(moves.length - MOVES_SHOWN)} more`)),
      health.problems.length > 0 && h("ul.card.problems", {"aria-label": "Problems"},
        health.problems.map(({severity, text, remedy}) =>
          h("li", badge(severity, severity), h("p", text, " ", h("span.quiet", withCode(remedy)))))),
    ];
  },
};
