// Elements, and texts for people.

/** An element. An attribute that is `null` or `false` is left out, and so is such a child. */
export const make = (name, attributes, ...children) =>
  fill(document.createElement(name), attributes, children);

/** The same for an element of a drawing. */
export const shape = (name, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", name), attributes, children);

function fill(element, attributes, children) {
  for (const [attribute, value] of Object.entries(attributes)) {
    if (value !== null && value !== false) element.setAttribute(attribute, value);
  }
  element.append(...children.flat().filter((child) => child !== null && child !== false));
  return element;
}

/**
 * Changes the children of `live` into those of `next`. Elements that stay the same are not
 * replaced, so they keep the focus, the selection and the text that somebody types.
 */
export function patch(live, next) {
  const keyOf = (node) => node.dataset?.key;
  const coming = new Set([...next.childNodes].map(keyOf));
  let at = live.firstChild;
  for (const node of [...next.childNodes]) {
    while (at !== null && !coming.has(keyOf(at))) at = removed(at);
    if (at === null || at.nodeName !== node.nodeName || keyOf(at) !== keyOf(node)) {
      live.insertBefore(node, at);
    } else {
      if (at.nodeType === Node.TEXT_NODE) {
        if (at.data !== node.data) at.data = node.data;
      } else {
        patchAttributes(at, node);
        patch(at, node);
      }
      at = at.nextSibling;
    }
    if (keyOf(node) !== undefined) coming.delete(keyOf(node));
  }
  while (at !== null) at = removed(at);
}

function removed(node) {
  const next = node.nextSibling;
  node.remove();
  return next;
}

function patchAttributes(live, next) {
  for (const { name } of [...live.attributes]) {
    // The reader opens and closes details.
    if (!next.hasAttribute(name) && name !== "open") live.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (live.getAttribute(name) !== value) live.setAttribute(name, value);
  }
}

/**
 * A table. A head that begins with `#` is for numbers, and a head may be `sortable`. Each row is a
 * list of cells.
 */
export function table(label, heads, rows) {
  const columns = heads.map((head) => (typeof head === "string" ? { head } : head));
  const classes = columns.map(({ head }) => (head.startsWith("#") ? "number" : null));
  const names = columns.map(({ head }) => head.replace("#", ""));
  // On a narrow screen the cells are laid out in another way, and browsers then forget their roles.
  const head = columns.map(({ href, direction = false }, column) => make("th", {
    scope: "col", role: "columnheader", class: classes[column], "aria-sort": direction,
  }, href === undefined ? names[column] : make("a", { href }, names[column])));
  const body = rows.map(({ key, cells }) =>
    make("tr", { role: "row", "data-key": key }, cells.map((cell, column) =>
      make("td", { role: "cell", class: classes[column], "data-head": names[column] }, cell))));
  return make("table", { role: "table", "aria-label": label },
    make("thead", { role: "rowgroup" }, make("tr", { role: "row" }, head)),
    make("tbody", { role: "rowgroup" }, body));
}

/** A text of a stranger with its invisible characters, which could hide another name. */
export function visible(text) {
  const code = (char) => `\\u{${char.codePointAt(0).toString(16)}}`;
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, code);
}

/** A link to the page of a key. */
export const keyLink = (key) =>
  make("a", { href: `#/locks/${encodeURIComponent(key)}`, class: "key" }, visible(key));

const UNITS = [["d", 86_400], ["h", 3_600], ["min", 60], ["s", 1]];

/** A duration in its two largest units: `3 min 20 s`. */
export function span(ms) {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const largest = UNITS.findIndex(([, size]) => seconds >= size);
  if (largest < 0) return "0 s";
  const [[unit, size], next] = [UNITS[largest], UNITS[largest + 1]];
  const rest = next === undefined ? 0 : Math.floor((seconds % size) / next[1]);
  return `${Math.floor(seconds / size)} ${unit}` + (rest > 0 ? ` ${rest} ${next[0]}` : "");
}

/** A text that fits, with its beginning and its end, where names differ. */
export function shorten(text, most) {
  const chars = [...visible(text)];
  if (chars.length <= most) return chars.join("");
  const end = Math.floor(most / 3);
  return [...chars.slice(0, most - end - 1), "…", ...chars.slice(-end)].join("");
}

/** How many rows a page of a long table has. */
export const PAGE = 50;

/** How many rows are before the page that the address names. */
export const skipped = (query) => Number(query.get("skip") ?? 0) || 0;

/** Links to the other pages of a table. `addressOf` gives the address of a page by its first row. */
export function pages(found, skip, addressOf) {
  if (found <= PAGE && skip === 0) return null;
  const link = (text, first, possible) =>
    possible
      ? make("a", { href: addressOf(first), class: "button" }, text)
      : make("span", { class: "button off" }, text);
  const last = Math.min(skip + PAGE, found);
  const shown = `${(skip + 1).toLocaleString("en")}–${last.toLocaleString("en")}`;
  return make("nav", { class: "pages", "aria-label": "Pagination" },
    link("Previous", Math.max(0, skip - PAGE), skip > 0),
    make("span", { class: "faint" }, `${shown} of ${found.toLocaleString("en")}`),
    link("Next", skip + PAGE, last < found));
}

export function count(number, one, many) {
  return `${number.toLocaleString("en")} ${number === 1 ? one : many}`;
}

/** A duration that may be shorter than a second. */
export const took = (ms) =>
  ms < 1_000 ? `${Math.max(0, ms)} ms` : ms < 10_000 ? `${(ms / 1_000).toFixed(1)} s` : span(ms);

/** A state in a word. Its colour only repeats the word. */
export const badge = (state) => make("span", { class: `badge ${state.replace(" ", "-")}` }, state);

/** The warning for a store that may have lost locks. `left` is absent if it has not. */
export const quarantine = (left) => typeof left === "number"
  && make("p", { class: "verdict unknown", "data-key": "quarantine" },
    `The store may have lost track of a holder, and will not grant locks for ${span(left + 999)}.`);

/** The warning for data that the gateway has cached for a long time. */
export const outdated = (age) => age > 15_000
  && make("p", { class: "verdict unknown", "data-key": "outdated" },
    `Some of this data is ${span(age)} old, because the store is slow or very large.`);

const TIME = new Intl.DateTimeFormat("en-GB", {
  dateStyle: "medium", timeStyle: "medium", hourCycle: "h23",
});

/** The name of the reader's time zone. */
export const ZONE = TIME.resolvedOptions().timeZone;

/** A moment, in the zone of the reader. A record may have a number that is no moment. */
export const timeText = (ms) => (new Date(ms).toJSON() === null ? String(ms) : TIME.format(ms));

export const time = (ms) => make("time", { datetime: new Date(ms).toJSON() }, timeText(ms));
