// A headless Chromium, driven over a pipe by the DevTools protocol. Node needs no package for this.

import { spawn } from "node:child_process";

const PATIENCE_MS = 120_000;

export class Browser {
  #process;
  #last = 0;
  #waiting = new Map();
  #session;
  #loaded = () => {};
  /** Errors of the page, and messages about blocked content and failed requests. */
  errors = [];

  /** Opens a page. `profile` is an empty directory, and the browser ends with this process. */
  static async open(profile, { width = 1280, height = 800, dark = false } = {}) {
    const browser = new Browser();
    await browser.#start(profile);
    const { targetId } = await browser.#send("Target.createTarget", { url: "about:blank" });
    const attached = await browser.#send("Target.attachToTarget", { targetId, flatten: true });
    browser.#session = attached.sessionId;
    for (const domain of ["Page", "Runtime", "Log"]) await browser.#send(`${domain}.enable`);
    await browser.resize({ width, height, dark });
    return browser;
  }

  async #start(profile) {
    const options = [
      "--headless=new", "--remote-debugging-pipe", `--user-data-dir=${profile}`, "--no-first-run",
      "--disable-gpu", "--disable-dev-shm-usage", "--disable-background-networking",
      "--disable-component-update", "--no-proxy-server",
      // Without these parts, the start needs half the time of a processor.
      "--no-startup-window", "--disable-extensions", "--disable-default-apps", "--disable-sync",
      "--disable-component-extensions-with-background-pages", "--disable-breakpad",
      "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,InitialWebUI,WebUIReloadButton," +
        "PreloadTopChromeWebUI,SpareRendererForSitePerProcess,Translate,OptimizationHints",
      // Chromium refuses to run as root in its sandbox.
      ...(process.getuid() === 0 ? ["--no-sandbox"] : []),
    ];
    const command = ["--pdeathsig", "KILL", "chromium", ...options];
    const stdio = ["ignore", "ignore", "ignore", "pipe", "pipe"];
    this.#process = spawn("setpriv", command, { stdio });
    let text = "";
    this.#process.stdio[4].setEncoding("utf8").on("data", (data) => {
      const messages = (text + data).split("\0");
      text = messages.pop();
      for (const message of messages) this.#receive(JSON.parse(message));
    });
    this.#process.on("exit", () => {
      for (const { reject } of this.#waiting.values()) reject(new Error("the browser has ended"));
    });
  }

  #receive({ id, method, params, result, error }) {
    if (id !== undefined) {
      const { resolve, reject } = this.#waiting.get(id);
      this.#waiting.delete(id);
      return error === undefined ? resolve(result) : reject(new Error(error.message));
    }
    if (method === "Page.loadEventFired") this.#loaded();
    if (method === "Runtime.exceptionThrown") {
      const { text, exception } = params.exceptionDetails;
      this.errors.push(`${text} ${exception?.description ?? ""}`);
    }
    if (method === "Runtime.consoleAPICalled" && ["error", "warning"].includes(params.type)) {
      this.errors.push(params.args.map((each) => each.value ?? each.description).join(" "));
    }
    if (method === "Log.entryAdded" && ["error", "warning"].includes(params.entry.level)) {
      this.errors.push(`${params.entry.text} ${params.entry.url ?? ""}`);
    }
  }

  #send(method, params = {}) {
    const id = ++this.#last;
    const message = { id, method, params, sessionId: this.#session };
    this.#process.stdio[3].write(`${JSON.stringify(message)}\0`);
    return new Promise((resolve, reject) => this.#waiting.set(id, { resolve, reject }));
  }

  async resize({ width, height, dark = false }) {
    const mobile = width < 600;
    const size = { width, height, deviceScaleFactor: 1, mobile };
    await this.#send("Emulation.setDeviceMetricsOverride", size);
    const scheme = { name: "prefers-color-scheme", value: dark ? "dark" : "light" };
    await this.#send("Emulation.setEmulatedMedia", { features: [scheme] });
  }

  /** Opens an address, and waits until its scripts have run. */
  async go(url) {
    const loaded = new Promise((resolve) => { this.#loaded = resolve; });
    await this.evaluate("routed = [location.href]; onhashchange = (it) => routed.push(it.newURL)");
    const { loaderId, errorText } = await this.#send("Page.navigate", { url });
    if (errorText !== undefined) throw new Error(`${url}: ${errorText}`);
    // An address that differs only behind the `#` loads nothing. The previous page is still shown
    // until the event has been handled.
    if (loaderId !== undefined) await loaded;
    else await this.until(`routed.includes(new URL(${JSON.stringify(url)}).href)`);
  }

  async reload() {
    const loaded = new Promise((resolve) => { this.#loaded = resolve; });
    await this.#send("Page.reload");
    await loaded;
  }

  /** The value of an expression in the page. */
  async evaluate(expression) {
    const options = { expression, awaitPromise: true, returnByValue: true };
    const { result, exceptionDetails } = await this.#send("Runtime.evaluate", options);
    if (exceptionDetails !== undefined) {
      throw new Error(`${expression}: ${exceptionDetails.exception?.description}`);
    }
    return result.value;
  }

  /** Waits until an expression in the page is true, and returns its value. */
  async until(expression) {
    const until = Date.now() + PATIENCE_MS;
    for (;;) {
      const value = await this.evaluate(expression);
      if (value) return value;
      if (Date.now() > until) {
        const text = await this.evaluate("document.body.innerText");
        throw new Error(`never true: ${expression}\n${text}\n${this.errors.join("\n")}`);
      }
      // The page has no event for this, so it is asked again.
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }

  /** Waits until an element with this text can be clicked, and clicks at its middle. */
  async click(selector, text = "") {
    const find = `(() => {
      const all = [...document.querySelectorAll(${JSON.stringify(selector)})];
      const element = all.find((each) => (each.innerText ?? each.textContent).includes(${JSON.stringify(text)}));
      if (element === undefined) return null;
      element.scrollIntoView({ block: "center" });
      const { x, y, width, height } = element.getBoundingClientRect();
      const at = { x: x + width / 2, y: y + height / 2 };
      return element.contains(document.elementFromPoint(at.x, at.y)) ? at : null;
    })()`;
    const at = await this.until(find);
    // Both go out at once, so that the page has no time to draw itself anew in between.
    await Promise.all(["mousePressed", "mouseReleased"].map((type) =>
      this.#send("Input.dispatchMouseEvent", { type, ...at, button: "left", clickCount: 1 })));
  }

  async type(text) {
    await this.#send("Input.insertText", { text });
  }

  async press(key) {
    const text = key === "Enter" ? "\r" : key.length === 1 ? key : undefined;
    const code = { Enter: 13, Tab: 9, Escape: 27 }[key] ?? key.toUpperCase().charCodeAt(0);
    const event = { key, text, windowsVirtualKeyCode: code };
    await this.#send("Input.dispatchKeyEvent", { type: "keyDown", ...event });
    await this.#send("Input.dispatchKeyEvent", { type: "keyUp", ...event });
  }

  /** The roles of the links, buttons and fields that a screen reader could not name. */
  async nameless() {
    const { nodes } = await this.#send("Accessibility.getFullAXTree");
    const roles = nodes.filter(({ ignored, name }) => !ignored && !name?.value)
      .map(({ role }) => role?.value);
    return roles.filter((role) => ["button", "link", "searchbox", "textbox"].includes(role));
  }

  async screenshot() {
    const { data } = await this.#send("Page.captureScreenshot", { format: "png" });
    return Buffer.from(data, "base64");
  }

  async close() {
    const ended = new Promise((resolve) => this.#process.once("exit", resolve));
    await this.#send("Browser.close").catch(() => {});
    await ended;
  }
}
