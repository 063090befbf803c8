// A table's search, sort and filter controls. Their state is kept in the URL, so that a view can be
// reloaded and shared.

import { make } from "./draw.js";

/**
 * Returns the current URL with these query parameters changed. Paging restarts unless the changes
 * select a page. An empty value removes a parameter.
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
 * The search box. `main.js` copies its value into the URL.
 * @param {URLSearchParams} query
 * @param {string} label
 */
export const searchField = (query, label) => make("input", {
  id: "search", type: "search", value: query.get("search") ?? "", placeholder: label,
  "aria-label": label, autocomplete: "off", spellcheck: "false",
});

/**
 * A link that toggles a filter.
 * @param {string} text
 * @param {boolean} isOn
 * @param {Record<string, string | false>} changes
 */
export const choice = (text, isOn, changes) => make("a", {
  href: addressWith(changes), class: "button choice", "aria-current": isOn && "true",
}, text);

/**
 * A sortable column header. A second click reverses the order.
 * @param {string} head as for `table`
 * @param {URLSearchParams} query
 * @param {string} sort the sort key, or empty for the default
 * @param {boolean} descends whether the greatest value comes first
 */
export function sortable(head, query, sort, descends) {
  const isChosen = (query.get("sort") ?? "") === sort;
  const isReversed = query.get("reverse") === "true";
  const direction = descends === isReversed ? "ascending" : "descending";
  const href = addressWith({ sort, reverse: isChosen && !isReversed && "true" });
  return { head, href, direction: isChosen && direction };
}
