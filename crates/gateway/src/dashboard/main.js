// The pages by their addresses, and the requests that keep the open page up to date.
//
// The dashboard asks again and again, because a stream of events could not carry the token in a
// header, and not every proxy lets a stream through. It asks only while somebody can see it, and
// pauses for longer after a slow answer, so that a slow store is not made slower.

import { confirmAction } from "./actions.js";
import { Problem, ask, hasToken, keepToken } from "./ask.js";
import { addressWith } from "./controls.js";
import { ZONE, make, patch, span } from "./draw.js";
import { incidents } from "./incidents.js";
import { jobs } from "./jobs.js";
import { forgetSections, lock } from "./key.js";
import { elections, rates, store } from "./lists.js";
import { locks } from "./locks.js";
import { overview } from "./overview.js";

const view = document.getElementById("view");
const state = document.getElementById("state");
const news = document.getElementById("news");
const changeToken = document.getElementById("change-token");

const pages = { "": overview, incidents, locks, elections, jobs, rates, store };
// After a slow answer, the next request waits at most so long.
const LONGEST_PAUSE_MS = 15_000;
// Data is shown as out of date once its next refresh is this late.
const MAX_DELAY_MS = 5_000;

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

/** A page without an answer. `shown` is the query of the answer, and `due` its next refresh. */
const opened = () => ({
  ...route(), answer: null, caller: null, answered: 0, due: 0, shown: null, trouble: null,
});

// The open page, its last answer, and the trouble since then.
let open = opened();
let timer;
let lastRequest = 0;

/** Replaces each statement that something is free, empty or fine, which may no longer be true. */
function withdrawClaims(page) {
  for (const status of page.querySelectorAll(".status")) {
    status.textContent = status.dataset.unknown ?? "unknown";
  }
  for (const claim of page.querySelectorAll(".empty, .verdict.fine")) {
    claim.replaceWith(make("p", { class: "empty" }, "Unknown until the next response."));
  }
}

function stateText({ answer, trouble }, isLate) {
  if (trouble === null) return isLate ? "out of date" : answer === null ? "" : "live";
  return { 0: "no response", 401: "no access", 403: "no access" }[trouble.status] ?? "error";
}

function draw() {
  const { page, argument, shown, answer, caller, answered, due, trouble } = open;
  const elapsed = performance.now() - answered;
  // The gateway hangs, or the tab was hidden and did not poll.
  const isLate = answer !== null && performance.now() > due + MAX_DELAY_MS;
  const isOld = answer !== null && (trouble !== null || isLate);
  const age = isOld && ` Showing data from ${span(elapsed)} ago.`;
  const next = document.createElement("main");
  if (trouble !== null) {
    // A screen reader would read an alert again whenever its text changes.
    const told = make("span", { role: "alert" }, trouble.message.replace(/\.?$/, "."));
    next.append(make("p", { class: "banner notice" }, told, age));
  } else if (isLate) {
    next.append(make("p", { class: "notice" }, "Waiting for the gateway.", age));
  }
  if (answer !== null) {
    if (caller.is_scoped && page !== lock) {
      next.append(make("p", { class: "faint legend", "data-key": "scope" },
        "This token can only read some keys. The others are not shown or counted."));
    }
    const parts = page.draw(answer, elapsed, argument, shown, caller.is_scoped);
    next.append(...parts.flat().filter(Boolean));
  }
  if (isOld) withdrawClaims(next);
  if (answer === null && trouble === null) next.append(make("p", { class: "empty" }, "Loading…"));
  view.classList.toggle("old", isOld);
  patch(view, next);
  state.textContent = stateText(open, isLate);
  state.className = trouble !== null || isLate ? "away" : "live";
  changeToken.hidden = !hasToken();
  changeToken.title = caller === null ? "" : `Current token: ${caller.name}`;
}

/** Asks for the open page, and again after a while. */
async function look() {
  clearTimeout(timer);
  const [asked, request, began] = [open, ++lastRequest, performance.now()];
  let result;
  try {
    const answer = await asked.page.ask(asked.argument, asked.query, draw);
    const caller = await ask("v1/caller");
    result = { answer, caller, answered: began, shown: asked.query, trouble: null };
  } catch (error) {
    result = { trouble: error };
  }
  // A later request, for another page or after an action, has replaced this one.
  if (request !== lastRequest) return;
  const status = result.trouble instanceof Problem ? result.trouble.status : null;
  if (status === 401) {
    // Before the first answer, the question for the token says enough.
    if (asked.answer === null) result.trouble = null;
    askForToken(true);
  }
  if (status === 403) result.answer = null;
  // The gateway logs each forbidden request.
  const rest = status === 403 ? Infinity : 10 * (performance.now() - began);
  const longest = status === 403 ? LONGEST_PAUSE_MS : asked.page.longestPause ?? LONGEST_PAUSE_MS;
  const pause = Math.max(asked.page.every, Math.min(rest, longest));
  Object.assign(asked, result, { due: performance.now() + pause });
  draw();
  if (!document.hidden && status !== 401) timer = setTimeout(look, pause);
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
    const { answer, caller, answered, due, shown, trouble } = before;
    Object.assign(open, { answer, caller, answered, due, shown, trouble });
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
    forgetSections();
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

/** `isRequired` means that the gateway has rejected the current token, or that there is none. */
function askForToken(isRequired) {
  const dialog = document.getElementById("token");
  const form = dialog.querySelector("form");
  if (dialog.open) return;
  form.reset();
  document.getElementById("token-title").textContent =
    isRequired ? "This gateway requires a token" : "Change the token";
  form.querySelector(".trouble").textContent =
    isRequired && hasToken() ? "The gateway rejected this token." : "";
  form.elements.cancel.hidden = isRequired;
  form.elements.cancel.onclick = () => dialog.close();
  form.onsubmit = (event) => {
    event.preventDefault();
    keepToken(form.elements.token.value);
    // The new token may not be allowed to see what the old one did.
    open = opened();
    forgetSections();
    draw();
    dialog.close();
  };
  dialog.onclose = () => look(); // also after Esc
  dialog.showModal();
}

addEventListener("hashchange", go);
document.addEventListener("visibilitychange", () => {
  if (document.hidden) return;
  draw();
  look();
});
changeToken.addEventListener("click", () => askForToken(false));

let newsTimer;
view.addEventListener("click", ({ target }) => {
  const button = target.closest("button[data-action]");
  if (button === null) return;
  confirmAction(button.dataset, (outcome) => {
    news.textContent = outcome;
    clearTimeout(newsTimer);
    newsTimer = setTimeout(() => { news.textContent = ""; }, 8_000);
    forgetSections();
    draw();
    look();
  });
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
