// The parts that several pages have.
import {withQuery} from "./api.js";
import {find, h, patch, redraw, refresh} from "./dom.js";
import {clock, count, exact, span} from "./format.js";

const ROWS_AT_ONCE = 100;

export const link = (page, name) => h("a", {href: withQuery(`#${page}`, {name})}, name);
export const badge = (tone, text) => h(`span.badge.${tone}`, text);
export const button = (text, onclick, more) => h("button", {type: "button", onclick, ...more}, text);
export const field = (label, control) => h("label", h("span", label), control);
export const option = (value, text = value, selected) => h("option", {value, key: value, selected}, text);
export const input = (label, name, more) => field(label, h("input", {name, autocomplete: "off", ...more}));
export const choice = (label, name, values, more) =>
  field(label, h("select", {name, ...more}, values.map(value => option(value))));
export const matches = (text, filter = "") => text.toLowerCase().includes(filter.toLowerCase());

export const heading = (title, ...more) => h("div.bar.title", h("h1", {tabindex: -1}, title), more);
export const card = (title, ...content) => h("section.card", h("div.bar", h("h2", title)), content);

// Each tab is [title, name]; the first has no name.
export const tabs = (page, {name, query}, ...list) => h("nav.tabs", {"aria-label": "Parts of the page"},
  list.map(([title, tab = null]) => h("a", {"aria-current": tab === query.get("tab") && "page",
    href: withQuery(`#${page}`, {...name && {name}, ...tab && {tab}})}, title)));
export const topicTabs = state => tabs("topics", state, ["Overview"], ["Configs", "configs"], ["Schemas", "schemas"]);

// Each figure is [label, value, more].
export const figures = (...list) => h("dl.figures", list.map(([label, value, more]) =>
  h("div.card", h("dt", label), h("dd", h("b", value), more))));

export const uncommitted = row => row.uncommitted_records > 0 && h("div.warning",
  {title: "In partitions without a commit"}, row.lag != null && "+ ", `${count(row.uncommitted_records)} uncommitted`);
export const lag = row => [(row.lag != null || !row.uncommitted_records) && count(row.lag),
  row.lag > 0 && row.lag_seconds >= 1 && h("span.quiet", ` · ${span(row.lag_seconds)}`), uncommitted(row)];

// Gives groups or partitions the sum by which tables sort them.
export const withUnread = rows => rows.map(row => ({...row, unread: row.lag + row.uncommitted_records}));

// Without a leader, no broker speaks for the groups of a partition.
export const mayLackGroups = (rows, health) => !rows.length && health?.status === "critical" &&
  h("p.empty", "The groups are not known while the cluster is critical.");

export const search = (state, label) => h("input", {
  type: "search", placeholder: label, "aria-label": label, "aria-keyshortcuts": "/",
  oninput(event) {
    state.filter = event.target.value;
    redraw();
  },
});

// Draws [time, value] pairs as an area that begins at zero.
export function line(label, samples) {
  const known = samples.filter(([, value]) => value != null);
  if (known.length < 2) return h("span.line");
  const [first, last] = [known[0], known.at(-1)];
  const top = Math.max(...known.map(([, value]) => value));
  const points = known.map(([ms, value]) =>
    `${100 * (ms - first[0]) / (last[0] - first[0] || 1)},${100 - 96 * value / (top || 1)}`);
  const words = `${label}: ${count(first[1])} at ${clock(first[0])}, now ${count(last[1])}`;
  return h("svg.line", {viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img"},
    h("title", `${words}, at most ${count(top)}`),
    h("polygon", {points: `0,100 ${points.join(" ")} 100,100`}),
    h("polyline", {points: points.join(" ")}));
}

// Each column is [title, field to sort by, cell(value, row), classes]. The page's state keeps the
// order and the number of rows shown.
export function table(state, label, columns, rows) {
  if (!rows.length) return h("p.empty", `No ${label.replace(/^.(?=[a-z])/, first => first.toLowerCase())}.`);
  const view = state[label] ??= {shown: ROWS_AT_ONCE};
  const {by, sign, shown} = view;
  const change = changes => () => {
    Object.assign(view, changes);
    redraw();
  };
  const head = ([title, name, , classes = ""]) => {
    const order = name === by && (sign > 0 ? "ascending" : "descending");
    const next = order ? -sign : classes.includes("number") ? -1 : 1;
    return h(`th${classes}`, {scope: "col", "aria-sort": order},
      name ? button(title, change({by: name, sign: next})) : title);
  };
  const cells = row => columns.map(([, name, cell, classes = ""]) =>
    h(`td${classes}`, cell(row[name], row)));
  const sorted = by ? rows.toSorted((a, b) => sign * ((a[by] > b[by]) - (a[by] < b[by]))) : rows;
  return [
    h("table", {"aria-label": label},
      h("thead", h("tr", columns.map(head))),
      h("tbody", sorted.slice(0, shown).map(row => h("tr", {key: row.name}, cells(row))))),
    rows.length > shown && h("div.bar.foot", h("span.quiet", `${shown} of ${exact(rows.length)}`),
      button("Show more", change({shown: 2 * shown}))),
  ];
}

// Returns a form that gives its values to act(), and shows the error that act() throws.
export function form(fields, verb, act, cancel) {
  async function onsubmit(event) {
    const element = event.target;
    event.preventDefault();
    if (element.ariaBusy) return;
    element.ariaBusy = "true";
    try {
      await act(Object.fromEntries(new FormData(element)));
    } catch (error) {
      element.querySelector("[role=alert]").textContent = error.message;
    }
    element.ariaBusy = null;
  }
  return h("form.fields", {onsubmit}, fields, h("p.critical", {role: "alert"}),
    h("div.bar", cancel && button("Cancel", cancel), h("button.primary", verb)));
}

export function openDialog(title, content) {
  const dialog = find("dialog");
  dialog.replaceChildren();
  patch(dialog, h("h2", {id: "dialog-title"}, title), content);
  dialog.showModal();
}

// Returns a button that opens a form in a dialog. act() returns the words for its success. A button
// in a row of a table has a short text, and names its subject to a screen reader.
export function action(title, fields, act, {text = title, subject, isMinor = Boolean(subject)} = {}) {
  const close = () => find("dialog").close();
  return button(text, () => openDialog(title, form(fields(), title, async values => {
    const words = await act(values);
    close();
    find("dialog").replaceChildren(); // a form may hold a password
    patch(find("#done"), h("p", {key: Date.now()}, words));
    refresh();
  }, close)), {class: !isMinor && "primary", "aria-label": subject && `${text} ${subject}`});
}

// The last column of a table, for those who may change its rows.
export const actions = (session, cell) =>
  (session.may_change ? [["Change", null, (_, row) => cell(row), ".number.actions"]] : []);
