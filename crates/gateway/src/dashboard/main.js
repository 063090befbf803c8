// The pages by their addresses, and the requests that keep the open page up to date.
//
// The dashboard asks again and again, because a stream of events could not carry the token in a
// header, and not every proxy lets a stream through. It asks only while somebody can see it, and
// pauses for longer after a slow answer, so that a slow store is not made slower.

import { confirmAction } from "./actions.js";
import { Problem, keepToken } from "./ask.js";
import { addressWith } from "./controls.js";
import { ZONE, make, patch, span } from "./draw.js";
import { incidents } from "./incidents.js";
import { jobs } from "./jobs.js";
import { elections, rates, store } from "./lists.js";
import { askToBreak, lock, locks } from "./locks.js";
import { overview } from "./overview.js";

const view = document.getElementById("view");
const state = document.getElementById("state");
const news = document.getElementById("news");

const pages = { "": overview, incidents, locks, elections, jobs, rates, store };
// After a slow answer, the next request waits at most so long.
const LONGEST_PAUSE_MS = 15_000;

/** The page that the address names, with the key and the query in it. */
function route() {
  const [path, query] = location.hash.replace(/^#\/?/, "").split("?");
  const place = { argument: null, query: new URLSearchParams(query) };
  // The table of locks also has the address `#/?search=…`.
  if (path === "" && query) return { ...place, page: locks };
  if (Object.hasOwn(pages, path)) return { ...place, page: pages[path] };
  if (!path.startsWith("locks/")) return { ...place, page: overview };
  try {
    return { ...place, page: lock, argument: decodeURIComponent(path.slice("locks/".length)) };
  } catch {
    return { ...place, page: locks }; // The address was cut off.
  }
}

/** A page without an answer. `shown` is the query of the answer. */
const opened = () => ({ ...route(), answer: null, answered: 0, shown: null, trouble: null });

// The open page, its last answer, and the trouble since then.
let open = opened();
let timer;

function draw() {
  const { page, argument, shown, answer, answered, trouble } = open;
  const elapsed = performance.now() - answered;
  const next = document.createElement("main");
  if (trouble !== null) {
    // A screen reader would read an alert again whenever its text changes.
    const told = make("span", { role: "alert" }, trouble.message);
    const age = answer !== null && ` Showing data from ${span(elapsed)} ago.`;
    next.append(make("p", { class: "banner" }, told, age));
  }
  if (answer !== null) {
    next.append(...page.draw(answer, elapsed, argument, shown).flat().filter(Boolean));
  }
  if (answer === null && trouble === null) next.append(make("p", { class: "empty" }, "Loading…"));
  view.classList.toggle("old", answer !== null && trouble !== null);
  patch(view, next);
  state.textContent = trouble !== null ? "no response" : answer === null ? "" : "live";
  state.className = trouble !== null ? "away" : "live";
}

/** Asks for the open page, and again after a while. */
async function look() {
  clearTimeout(timer);
  const asked = open;
  const began = performance.now();
  try {
    const answer = await asked.page.ask(asked.argument, asked.query, draw);
    Object.assign(asked, { answer, answered: began, shown: asked.query, trouble: null });
  } catch (error) {
    const isLogin = error instanceof Problem && error.status === 401;
    // Before the first answer, the question for the token says enough.
    asked.trouble = isLogin && asked.answer === null ? null : error;
    if (isLogin) askForToken();
  }
  if (asked !== open) return; // Another page was opened meanwhile, and asks for itself.
  draw();
  if (document.hidden || document.getElementById("token").open) return;
  clearTimeout(timer);
  const rest = Math.min(10 * (performance.now() - began), LONGEST_PAUSE_MS);
  timer = setTimeout(look, Math.max(asked.page.every, rest));
}

/** Takes the token from the link that `leasehold serve` prints, and removes it from the address. */
function takeLinkedToken() {
  const token = /^#token=([\w-]+)$/.exec(location.hash)?.[1];
  if (token === undefined) return;
  keepToken(token);
  history.replaceState(null, "", "#/");
  document.getElementById("token").close();
}

function go() {
  takeLinkedToken();
  const before = open;
  open = opened();
  const isSame = before.page === open.page && before.argument === open.argument;
  // The old rows stay until the new rows are there.
  if (isSame) {
    const { answer, answered, shown } = before;
    Object.assign(open, { answer, answered, shown });
  }
  const title = open.page.title(open.argument);
  document.title = `${title} · leasehold`;
  for (const link of document.querySelectorAll("header nav a")) {
    const page = pages[link.getAttribute("href").slice("#/".length)];
    const isOpen = page === open.page || (page === locks && open.page === lock);
    if (isOpen) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  if (!isSame) {
    view.replaceChildren();
    draw();
    view.focus({ preventScroll: true });
  }
  if (!isSame || before.query.get("skip") !== open.query.get("skip")) scrollTo(0, 0);
  const search = document.getElementById("search");
  if (search !== null && search !== document.activeElement) {
    search.value = open.query.get("search") ?? ""; // The reader went back.
  }
  look();
}

function askForToken() {
  const dialog = document.getElementById("token");
  const form = dialog.querySelector("form");
  if (dialog.open) return;
  const isSecond = form.elements.token.value !== "";
  form.querySelector(".trouble").textContent = isSecond ? "The gateway rejected this token." : "";
  form.onsubmit = (event) => {
    event.preventDefault();
    keepToken(form.elements.token.value);
    dialog.close();
  };
  dialog.onclose = () => look(); // also after Esc
  dialog.showModal();
}

addEventListener("hashchange", go);
document.addEventListener("visibilitychange", () => document.hidden || look());

view.addEventListener("click", ({ target }) => {
  const button = target.closest("button[data-break], button[data-action]");
  if (button === null) return;
  const report = (outcome) => {
    news.textContent = outcome;
    setTimeout(() => { news.textContent = ""; }, 8_000);
    look();
  };
  if ("action" in button.dataset) confirmAction(button.dataset, report);
  else askToBreak(button.dataset.break, JSON.parse(button.dataset.hold), report);
});

// A search changes the address, so that it can be sent to somebody.
let typing;
view.addEventListener("input", ({ target }) => {
  if (target.id !== "search") return;
  clearTimeout(typing);
  typing = setTimeout(() => {
    if (!target.isConnected) return; // Another page was opened meanwhile.
    history.replaceState(null, "", addressWith({ search: target.value }));
    go();
  }, 200);
});

// The key `/` goes to the search, as in many tools.
addEventListener("keydown", (event) => {
  const isTyping = event.target.matches("input") || document.querySelector("dialog[open]") !== null;
  if (event.key !== "/" || isTyping || event.ctrlKey || event.metaKey) return;
  const search = document.getElementById("search");
  if (search === null) return;
  event.preventDefault();
  search.focus();
});

document.getElementById("zone").textContent = `Times are in ${ZONE}.`;

// Times go on between two answers.
setInterval(() => document.hidden || draw(), 1_000);
go();
