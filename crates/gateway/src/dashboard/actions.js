// Operator actions: their log, buttons and dialogs.
//
// A button carries the hold, freeze, pause or run that was shown next to it. The dialog names it,
// and the request makes the gateway act on nothing else.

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

/** @param {{ owner: string }} hold */
const ownerOf = ({ owner }) => visible(owner) || "an unknown client";

/**
 * The dialogs by action. `seen` is the state that the button was shown with. `send` makes the
 * request and returns the message to show.
 * @type {Record<string, {
 *   label: string, title?: string, hasReason: boolean, about: (seen: any) => string,
 *   send: (path: string, seen: any, reason: string) => Promise<string>,
 * }>}
 */
const DIALOGS = {
  break: {
    label: "Break",
    title: "Break the hold on",
    hasReason: true,
    about: (hold) => `${ownerOf(hold)} holds it`
      + `${hold.fence === null ? "" : ` with fencing token ${hold.fence}`}. `
      + (hold.isDeadlocked ? "The hold is only broken if the deadlock still exists. " : "")
      + "Other holds are not affected.",
    async send(path, hold, reason) {
      const body = { id: hold.id, fence: hold.fence, in_deadlock: hold.isDeadlocked, reason };
      const { holders } = await ask(`v1/locks/${path}/break`, body);
      return holders.length > 0
        ? `The hold of ${ownerOf(hold)} was broken.`
        : "The hold had already ended, so nothing was broken.";
    },
  },
  unfreeze: {
    label: "Unfreeze",
    hasReason: false,
    about: ({ by, reason }) => `This lifts the freeze by ${visible(by)}: “${visible(reason)}”. `
      + "Waiting clients can then acquire the key.",
    send: async (path, { id }) => ((await ask(`v1/locks/${path}/unfreeze`, { id })).was_frozen
      ? "The freeze was lifted." : "The freeze had already ended."),
  },
  resume: {
    label: "Resume",
    hasReason: false,
    about: ({ by, reason }) => `This ends the pause by ${visible(by)}: “${visible(reason)}”. `
      + "If the job is due, its next caller runs it.",
    send: async (path, pause) => ((await ask(`v1/jobs/${path}/resume`, { pause })).pause === null
      ? "The pause had already ended." : "The job was resumed."),
  },
  retry: {
    label: "Retry",
    hasReason: true,
    about: (run) => `This lets the next caller repeat the run that started on `
      + `${timeText(run.started)} on ${ownerOf(run)}. It does not start the job.`,
    send: async (path, { fence }, reason) =>
      `The job ${visible((await ask(`v1/jobs/${path}/retry`, { fence, reason })).detail)}.`,
  },
};

/**
 * A button for `confirmAction`, which `main.js` calls.
 * @param {"break" | "unfreeze" | "resume" | "retry"} action
 * @param {string} key
 * @param {object} seen
 * @param {Record<string, string>} attributes
 */
export const actionButton = (action, key, seen, attributes = {}) => make("button", {
  "data-action": action, "data-target": key, "data-seen": JSON.stringify(seen), ...attributes,
}, `${DIALOGS[action].label}…`);

/** @param {{ status: number, message: string }} problem */
function failureText({ status, message }) {
  const isRejected = status >= 400 && status < 500;
  const text = message.replace(/\.?$/, ".");
  return isRejected ? text : `${text} The action may or may not have taken effect.`;
}

/**
 * Asks for confirmation and performs a button's action. `report` is called after each attempt, with
 * the result unless the dialog shows it.
 * @param {DOMStringMap} button
 * @param {(message: string) => void} report
 */
export function confirmAction({ action = "", target = "", seen: json = "" }, report) {
  const { label, title = label, about, hasReason, send } = DIALOGS[action];
  const [id, seen] = [action === "break" ? "break" : "action", JSON.parse(json)];
  const dialog = document.getElementById(id);
  const form = dialog.querySelector("form");
  const [error, submit] = [".trouble", "footer :last-child"].map((it) => form.querySelector(it));
  document.getElementById(`${id}-title`).textContent = `${title} ${visible(target)}?`;
  document.getElementById(`${id}-about`).textContent = about(seen);
  if (id === "action") submit.textContent = label;
  submit.disabled = false;
  error.textContent = "";
  form.reset();
  form.querySelector("label").hidden = !hasReason;
  form.elements.cancel.onclick = () => dialog.close();
  const onSubmit = async (event) => {
    event.preventDefault();
    submit.disabled = true;
    // The operator may close the dialog, or open it for another action, before the response.
    const isOpen = () => dialog.open && form.onsubmit === onSubmit;
    try {
      const message = await send(encodeURIComponent(target), seen, form.elements.reason.value);
      if (isOpen()) dialog.close();
      report(message);
    } catch (problem) {
      if (!isOpen()) return report(failureText(problem));
      error.textContent = failureText(problem);
      // After a conflict, the operator has to look at the new state first.
      submit.disabled = problem.status === 409;
      report("");
    }
  };
  form.onsubmit = onSubmit;
  dialog.showModal();
}
