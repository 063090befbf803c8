// The controls of a table: its search, its order and its filters. Each is a part of the address, so
// a view can be reloaded and sent to somebody.

import { make } from "./draw.js";

/**
 * The address of the open page with these changes of its query. It shows the first rows, unless the
 * changes name others. An empty value removes a parameter.
 * @param {Record<string, string | number | false>} changes
 * @returns {string}
 */
export function addressWith(changes) {
  const [path, old] = location.hash.split("?");
  const query = new URLSearchParams(old);
  for (const [name, value] of Object.entries({ skip: 0, ...changes })) {
    if (value) query.set(name, String(value));
    else query.delete(name);
  }
  return (path.length > "#/".length ? path : "#/locks") + (query.size > 0 ? `?${query}` : "");
}

/**
 * The field of the search. `main.js` puts its text into the address.
 * @param {URLSearchParams} query
 * @param {string} label
 */
export const searchField = (query, label) => make("input", {
  id: "search", type: "search", value: query.get("search") ?? "", placeholder: label,
  "aria-label": label, autocomplete: "off", spellcheck: "false",
});

/**
 * A link that switches something on or off.
 * @param {string} text
 * @param {boolean} isOn
 * @param {Record<string, string | false>} changes
 */
export const choice = (text, isOn, changes) => make("a", {
  href: addressWith(changes), class: "button choice", "aria-current": isOn && "true",
}, text);

/**
 * The head of a column by which the table can be sorted. A second click turns the order round.
 * @param {string} head as for `table`
 * @param {URLSearchParams} query
 * @param {string} sort the name of the order; empty for the default
 * @param {boolean} descends whether the greatest value comes first
 */
export function sortable(head, query, sort, descends) {
  const isChosen = (query.get("sort") ?? "") === sort;
  const isReversed = query.get("reverse") === "true";
  const direction = descends === isReversed ? "ascending" : "descending";
  const href = addressWith({ sort, reverse: isChosen && !isReversed && "true" });
  return { head, href, direction: isChosen && direction };
}
