// Operator actions: their log, and the buttons that retry a job or lift a freeze.

import { ask } from "./ask.js";
import { badge, count, keyLink, make, table, time, timeText, visible } from "./draw.js";

/**
 * @typedef {object} Action
 * @property {string} kind
 * @property {string} key
 * @property {string} by
 * @property {string} reason
 * @property {string | null} version
 * @property {number} at_unix_ms
 * @property {number | null} until_unix_ms
 * @property {number | null} skipped_periods
 */

/** @type {Record<string, string>} */
const LABELS = {
  pause: "paused", resume: "resumed", freeze: "frozen", unfreeze: "unfrozen",
  retry: "retry allowed", forget: "forgotten",
};

/** @param {Action} action */
function effect({ kind, version, until_unix_ms: until, skipped_periods: skipped }) {
  if (version !== null) return `for ${visible(version)}`;
  if (kind === "forget") return "with its earlier history and incidents";
  if (kind !== "pause" && kind !== "freeze") return "";
  const periods = skipped ? `, ${count(skipped, "period", "periods")} skipped` : "";
  return `until ${until === null ? "it is resumed" : timeText(until)}${periods}`;
}

/**
 * An action as one line of text.
 * @param {Action} action
 */
export function actionText(action) {
  const { kind, by, reason, at_unix_ms: at } = action;
  const what = `${LABELS[kind] ?? kind} by ${visible(by)} on ${timeText(at)} ${effect(action)}`;
  return what.trimEnd() + (reason && `: ${visible(reason)}`);
}

/**
 * A table of actions, newest first.
 * @param {Action[] | undefined} actions
 * @param {boolean} hasKeys whether to show each action's key
 */
export function actionLog(actions, hasKeys) {
  if (actions === undefined) return null;
  const rows = actions.map((action) => ({
    key: `${action.at_unix_ms} ${action.kind} ${action.key}`,
    cells: [
      keyLink(action.key), [badge(LABELS[action.kind] ?? action.kind), effect(action)],
      time(action.at_unix_ms), make("span", { class: "owner" }, visible(action.by)),
      visible(action.reason),
    ].slice(hasKeys ? 0 : 1),
  }));
  const heads = ["Key", "Action", "When", "Operator", "Reason"].slice(hasKeys ? 0 : 1);
  return make("section", { "data-key": "actions" },
    make("h2", {}, "Operator actions"), table("Operator actions", heads, rows.toReversed()));
}

/**
 * The dialogs by action. `send` makes the request and returns the message to show.
 * @type {Record<string, {
 *   label: string, about: string, hasReason: boolean,
 *   send: (path: string, reason: string, version?: string) => Promise<string>,
 * }>}
 */
const DIALOGS = {
  retry: {
    label: "Retry",
    about: "This does not start the job. Its next caller runs the failed period or version again.",
    hasReason: true,
    send: async (path, reason, version) =>
      `The job ${visible((await ask(`v1/jobs/${path}/retry`, { reason, version })).detail)}.`,
  },
  unfreeze: {
    label: "Unfreeze",
    about: "Waiting clients can acquire the key immediately.",
    hasReason: false,
    send: async (path) => ((await ask(`v1/locks/${path}/unfreeze`, {})).was_frozen
      ? "The freeze was lifted." : "The freeze had already ended."),
  },
};

/**
 * A button for `confirmAction`, which `main.js` calls.
 * @param {"retry" | "unfreeze"} action
 * @param {string} key
 * @param {string | null} version the version that the page shows as failed
 */
export const actionButton = (action, key, version = null) => make("button", {
  "data-action": action, "data-target": key, "data-version": version,
}, `${DIALOGS[action].label}…`);

/**
 * Asks for confirmation, performs a button's action and passes the result to `report`.
 * @param {DOMStringMap} button
 * @param {(message: string) => void} report
 */
export function confirmAction({ action = "", target = "", version }, report) {
  const { label, about, hasReason, send } = DIALOGS[action];
  const dialog = document.getElementById("action");
  const form = dialog.querySelector("form");
  const [error, submit] = [form.querySelector(".trouble"), form.querySelector(".main")];
  document.getElementById("action-title").textContent = `${label} ${visible(target)}?`;
  document.getElementById("action-about").textContent = about;
  submit.textContent = label;
  error.textContent = "";
  form.reset();
  form.querySelector("label").hidden = !hasReason;
  form.elements.cancel.onclick = () => dialog.close();
  form.onsubmit = async (event) => {
    event.preventDefault();
    submit.disabled = true;
    try {
      report(await send(encodeURIComponent(target), form.elements.reason.value, version));
      dialog.close();
    } catch (problem) {
      error.textContent = problem.message;
    } finally {
      submit.disabled = false;
    }
  };
  dialog.showModal();
}
