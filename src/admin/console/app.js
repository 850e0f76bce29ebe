// Chooses the page by the address, polls its documents, and draws the frame around it.
// A page has paths(name, query), view(documents, state), and perhaps poll(documents, state). A page with
// head(state) shows that also without its documents. The document "slow" is polled less often.
import {aclsPage, quotasPage, usersPage} from "./access.js";
import {ask, hasLogin, setLogin} from "./api.js";
import {configsPage} from "./configs.js";
import {find, h, patch} from "./dom.js";
import {fleetPage} from "./fleet.js";
import {clock} from "./format.js";
import {groupPage, groupsPage} from "./groups.js";
import {badge, button, field, form, heading, openDialog} from "./parts.js";
import {lettersPage, queueConfigsPage, queuePage, queuesPage} from "./queues.js";
import {subjectPage, subjectsPage, topicSubjectsPage} from "./schemas.js";
import {topicPage, topicsPage} from "./topics.js";

const SECTIONS = [
  {id: "fleet", title: "Fleet", all: fleetPage, isForMonitors: true},
  {id: "topics", title: "Topics", all: topicsPage, one: topicPage, tabs: {configs: configsPage, schemas: topicSubjectsPage}},
  {id: "groups", title: "Groups", all: groupsPage, one: groupPage},
  {id: "queues", title: "Queues", all: queuesPage, one: queuePage, tabs: {configs: queueConfigsPage, letters: lettersPage}},
  {id: "access", title: "Access", all: usersPage, tabs: {acls: aclsPage, quotas: quotasPage}, isForMonitors: true},
  {id: "schemas", title: "Schemas", all: subjectsPage, one: subjectPage},
];
const MONITORS_PATHS = ["health", "brokers", "partitions", "history", "moves"]; // need Describe on the cluster
const HEALTH = {ok: "Healthy", warning: "Needs attention", critical: "Critical"};
const FAULT_INJECTION = "Fault injection is on: this broker is for tests, and fails on command.";
const RETRY_MS = 1000;
const LATE_MS = 4000;
const SLOW_MS = 10000;
const REFRESH_MS = 2000; // without a word from the broker

const answers = new Map(); // the last document of each path, shown also while the broker is away
let visit; // the current page with its section, paths and state
let failure = null; // of the last poll
let needsLogin = false;
let isPaused = false;
let polls = 0;
let timer;

const mayMonitor = () => answers.get("session")?.may_monitor !== false;
const isOffered = path => (path.startsWith("registry/") ? answers.get("session")?.registry !== false
  : mayMonitor() || !MONITORS_PATHS.includes(path));
const sections = () => SECTIONS.filter(section => mayMonitor() || !section.isForMonitors);
const documents = () => Object.fromEntries(Object.entries(visit.paths)
  .filter(([, path]) => isOffered(path)).map(([name, path]) => [name, answers.get(path)]));

function settle(error) {
  failure = error;
  needsLogin = error?.status === 401;
  const session = answers.get("session");
  if (needsLogin || error?.status === 403) answers.clear();
  if (session && !needsLogin) answers.set("session", session);
  draw();
}

// Asks for one document after the other, so that a tab needs few of the port's connections.
async function poll() {
  const number = ++polls;
  const {paths, state} = visit;
  clearTimeout(timer);
  timer = setTimeout(settle, LATE_MS, {status: 0, message: "The broker is slow to answer."});
  let error = null;
  try {
    for (const [name, path] of Object.entries(paths)) {
      if (!isOffered(path) || (name === "slow" && answers.has(path) && Date.now() < state.slowMs)) continue;
      const answer = await ask(path);
      if (number !== polls) return;
      answers.set(path, answer);
      if (name === "slow") state.slowMs = Date.now() + SLOW_MS;
      if (!sections().includes(visit.section)) {
        needsLogin = false;
        failure = null;
        return navigate();
      }
    }
  } catch (caught) {
    error = caught;
  }
  if (number !== polls) return;
  clearTimeout(timer);
  if (!error) visit.page.poll?.(documents(), state);
  const refreshMs = Object.values(documents()).find(answer => answer?.refresh_ms)?.refresh_ms ?? REFRESH_MS;
  timer = setTimeout(pollIfWatched, error ? RETRY_MS : refreshMs);
  settle(error);
}

function pollAll() {
  visit.state.slowMs = 0;
  poll();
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

const explainReadOnly = session => openDialog("Why read-only?", h("div.fields", h("p", session.changes_refused),
  h("div.bar", h("span"), button("Close", () => find("dialog").close()))));

function header({health, session}, isStale) {
  const [tone, words] = isStale ? ["critical", "No contact"] : isPaused ? ["quiet", "Paused"]
    : [health?.status, HEALTH[health?.status]];
  return [
    h("p.brand", h("img", {src: "console/icon.svg", alt: "", width: 26}), h("b", "Flotilla"),
      h("span.quiet.wide", health?.cluster)),
    h("nav", sections().map((section, i) => h("a", {href: `#${section.id}`, "aria-keyshortcuts": i + 1,
      "aria-current": section === visit.section && "page"}, section.title))),
    h("p", {role: "status"}, words && badge(tone, words)),
    h("div.tools.quiet",
      session?.user && h("span.wide", session.user),
      session?.changes_refused && button("read-only", () => explainReadOnly(session), {title: session.changes_refused}),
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
    const {missing = []} = all.health ?? all.list ?? all.one ?? {};
    const gaps = missing.map(({broker, reason}) => `broker ${broker} ${reason}`);
    return [visit.page.view(all, visit.state), visit.page !== fleetPage && gaps.length > 0 &&
      h("p.empty", `Figures may be incomplete: ${gaps.join(", ")}.`)];
  }
  const hasSameGuard = visit.paths.slow && failure && failure.message === all.session?.messages_refused;
  return [visit.page.head?.(visit.state) ?? heading(visit.title),
    h("p.empty", hasSameGuard && "This page is guarded like messages. ", failure?.message ?? "Loading…")];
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
  const [id] = location.hash.slice(1).split("?");
  const query = new URLSearchParams(location.hash.slice(1 + id.length));
  const section = sections().find(each => each.id === id) ?? sections()[0];
  const name = section.one ? query.get("name") : null;
  const [, tab] = Object.entries(section.tabs ?? {}).find(([each]) => each === query.get("tab")) ?? [];
  const page = section.one && name === null ? section.all : tab ?? section.one ?? section.all;
  const paths = {session: "session", health: "health", brokers: "brokers", ...page.paths(name, query)};
  answers.delete(visit?.paths.one);
  answers.delete(visit?.paths.slow);
  if (visit) visit.state.isLeft = true;
  visit = {section, page, paths, title: name ?? section.title, state: {name, query}};
  if ([403, 404].includes(failure?.status)) failure = null;
  draw();
  if (event) find("h1").focus();
  if (!needsLogin) poll();
}

function takeShortcut(event) {
  const isTyping = event.target.closest("input, select, textarea, dialog");
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  if (sections()[event.key - 1]) location.hash = sections()[event.key - 1].id;
  if (event.key === "/") {
    event.preventDefault();
    find("[type=search]")?.focus();
  }
}

addEventListener("hashchange", navigate);
addEventListener("keydown", takeShortcut);
addEventListener("redraw", draw);
addEventListener("resize", draw);
addEventListener("refresh", pollAll);
addEventListener("visibilitychange", pollIfWatched);
navigate();
document.documentElement.style.colorScheme = localStorage.theme ?? "";
