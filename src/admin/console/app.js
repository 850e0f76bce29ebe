// Chooses the page by the address, polls its documents, and draws the frame around it.
// A page has paths(name), view(documents, state), and perhaps poll(documents, state).
import {ask, hasLogin, setLogin} from "./api.js";
import {find, h, patch} from "./dom.js";
import {fleetPage} from "./fleet.js";
import {clock} from "./format.js";
import {groupPage, groupsPage} from "./groups.js";
import {badge, button, field, form, heading} from "./parts.js";
import {queuePage, queuesPage} from "./queues.js";
import {topicPage, topicsPage} from "./topics.js";

const SECTIONS = [
  {id: "fleet", title: "Fleet", all: fleetPage},
  {id: "topics", title: "Topics", all: topicsPage, one: topicPage},
  {id: "groups", title: "Groups", all: groupsPage, one: groupPage},
  {id: "queues", title: "Queues", all: queuesPage, one: queuePage},
];
const HEALTH = {ok: "Healthy", warning: "Needs attention", critical: "Critical"};
const FAULT_INJECTION = "Fault injection is on: this broker is for tests, and fails on command.";
const RETRY_MS = 1000;
const LATE_MS = 4000;

const answers = new Map(); // the last document of each path, shown also while the broker is away
let visit; // the current page with its section, paths and state
let failure = null; // of the last poll
let needsLogin = false;
let isPaused = false;
let polls = 0;
let timer;

const documents = () =>
  Object.fromEntries(Object.entries(visit.paths).map(([name, path]) => [name, answers.get(path)]));

function settle(error) {
  failure = error;
  needsLogin = error?.status === 401;
  if (needsLogin || error?.status === 403) answers.clear();
  draw();
}

// Asks for one document after the other, so that a tab needs few of the port's connections.
async function poll() {
  const number = ++polls;
  clearTimeout(timer);
  timer = setTimeout(settle, LATE_MS, {status: 0, message: "The broker is slow to answer."});
  let error = null;
  try {
    for (const path of Object.values(visit.paths)) answers.set(path, await ask(path));
  } catch (caught) {
    error = caught;
  }
  if (number !== polls) return;
  clearTimeout(timer);
  if (!error) visit.page.poll?.(documents(), visit.state);
  timer = setTimeout(pollIfWatched, error ? RETRY_MS : answers.get("health").refresh_ms);
  settle(error);
}

function pollIfWatched() {
  const isRefused = needsLogin || failure?.status === 403; // each further try would be logged
  if (!isPaused && !isRefused && !document.hidden) poll();
}

const login = () => h("div.card.login", heading("Log in"), form([
  field("User", h("input", {name: "user", autocomplete: "username", placeholder: "none for a token"})),
  field("Password or token",
    h("input", {name: "secret", type: "password", autocomplete: "current-password", required: true})),
], "Log in", async ({user, secret}) => {
  setLogin(user, secret);
  await ask("session");
  await poll();
  find("h1").focus();
}));

function togglePause() {
  isPaused = !isPaused;
  draw();
  pollIfWatched();
}

function toggleTheme() {
  const {style} = document.documentElement;
  const other = matchMedia("(prefers-color-scheme: dark)").matches ? "light" : "dark";
  localStorage.theme = style.colorScheme = style.colorScheme === other ? "" : other;
}

function header({health, session}, isStale) {
  const [tone, words] = isStale ? ["critical", "No contact"] : isPaused ? ["quiet", "Paused"]
    : [health?.status, HEALTH[health?.status]];
  return [
    h("p.brand", h("img", {src: "console/icon.svg", alt: "", width: 26}), h("b", "Flotilla"),
      h("span.quiet.wide", health?.cluster)),
    h("nav", SECTIONS.map((section, i) => h("a", {href: `#${section.id}`, "aria-keyshortcuts": i + 1,
      "aria-current": section === visit.section && "page"}, section.title))),
    h("p", {role: "status"}, words && badge(tone, words)),
    h("div.tools.quiet",
      session && h("span.wide", {title: !session.may_change && "Changes need an administrator's login."},
        [session.user, !session.may_change && "read-only"].filter(Boolean).join(", ")),
      session && button(isPaused ? "Resume" : "Pause", togglePause), button("Theme", toggleTheme),
      hasLogin() && !needsLogin && button("Log out", () => location.reload())),
  ];
}

function staleNotice(all) {
  const {broker: own, brokers = []} = all.brokers ?? {};
  const times = Object.values(all).map(answer => answer?.time_ms).filter(Boolean);
  return h("p.notice", failure.message,
    own && ` This is what broker ${own} knew at ${clock(Math.min(...times))}.`, " The page keeps trying.",
    brokers.filter(({id, admin}) => admin && id !== own).map(({id, admin}) =>
      [" ", h("a", {href: `//${admin}/${location.hash}`}, `Open broker ${id}`)]));
}

function content(all) {
  if (needsLogin) return login();
  if (failure?.status !== 404 && Object.values(all).every(Boolean)) {
    const gaps = all.health.missing.map(({broker, reason}) => `broker ${broker} ${reason}`);
    return [visit.page.view(all, visit.state), visit.page !== fleetPage && gaps.length > 0 &&
      h("p.empty", `Figures may be incomplete: ${gaps.join(", ")}.`)];
  }
  return [heading(visit.title), h("p.empty", failure?.message ?? "Loading…")];
}

function draw() {
  const all = documents();
  const isStale = failure !== null && ![401, 403, 404].includes(failure.status);
  document.title = `${visit.title} · ${all.health?.cluster ?? "Flotilla"}`;
  patch(find("header"), header(all, isStale));
  patch(find("main"), h("div", {role: "alert"}, isStale && staleNotice(all)),
    all.session?.fault_injection && h("p.notice", {key: "faults"}, FAULT_INJECTION),
    h("div", {key: visit, "data-stale": isStale}, content(all)));
}

function navigate(event) {
  const [id, query] = location.hash.slice(1).split("?");
  const section = SECTIONS.find(each => each.id === id) ?? SECTIONS[0];
  const name = section.one ? new URLSearchParams(query).get("name") : null;
  const page = name === null ? section.all : section.one;
  const paths = {session: "session", health: "health", brokers: "brokers", ...page.paths(name)};
  answers.delete(visit?.paths.one);
  visit = {section, page, paths, title: name ?? section.title, state: {name}};
  if (failure?.status === 404) failure = null;
  draw();
  if (event) find("h1").focus();
  if (!needsLogin) poll();
}

function takeShortcut(event) {
  const isTyping = event.target.closest("input, select, textarea, dialog");
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  if (SECTIONS[event.key - 1]) location.hash = SECTIONS[event.key - 1].id;
  if (event.key === "/") {
    event.preventDefault();
    find("[type=search]")?.focus();
  }
}

addEventListener("hashchange", navigate);
addEventListener("keydown", takeShortcut);
addEventListener("redraw", draw);
addEventListener("resize", draw);
addEventListener("refresh", poll);
addEventListener("visibilitychange", pollIfWatched);
navigate();
document.documentElement.style.colorScheme = localStorage.theme ?? "";
