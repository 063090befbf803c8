// A relay for TCP that counts, freezes and refuses.

import { once } from "node:events";
import net from "node:net";

import { keptPort } from "./port.mjs";

export class Relay {
  #sockets = new Set();
  #said = "";
  #connections = 0;
  #refuses = false;
  #held = null; // while it is frozen: the writes that wait
  /** Gets each piece of an answer before it is passed on. */
  onAnswer = () => {};
  /** How many callers have closed their connection. */
  hangUps = 0;
  /** The most connections that were open at the same time. */
  mostOpen = 0;

  /** `target` is a URL. `address` becomes this URL with the host and the port of the relay. */
  async start(target, host = "127.0.0.1", port) {
    port ??= await keptPort(host);
    const url = new URL(target);
    const to = { host: url.hostname, port: url.port, allowHalfOpen: true, noDelay: true };
    this.server = net.createServer({ allowHalfOpen: true, noDelay: true }, (caller) => {
      if (this.#refuses) return caller.destroy();
      this.#connections += 1;
      this.mostOpen = Math.max(this.mostOpen, this.#connections - this.hangUps);
      const called = net.connect(to);
      caller.on("data", (data) => (this.#said += data.toString("latin1")));
      caller.on("end", () => (this.hangUps += 1));
      called.on("data", (data) => this.onAnswer(data));
      this.#pass(caller, called);
      this.#pass(called, caller);
    });
    await once(this.server.listen(port, host), "listening");
    this.restart = () => this.start(target, host, port);
    url.host = `${host.includes(":") ? `[${host}]` : host}:${port}`;
    this.address = url.href;
    return this;
  }

  #pass(from, to) {
    const soon = (step) => (this.#held ? this.#held.push(step) : step());
    this.#sockets.add(from);
    from.on("data", (data) => soon(() => to.write(data)));
    from.on("end", () => soon(() => to.end()));
    from.on("error", () => to.destroy());
  }

  freeze() {
    this.#held ??= [];
  }

  thaw() {
    for (const step of this.#held) step();
    this.#held = null;
  }

  kill() {
    this.#held = null;
    this.server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  refuse() {
    this.#refuses = true;
  }

  connections() {
    return this.#connections;
  }

  requests() {
    return this.#said.split("POST /").length - 1;
  }

  agent() {
    return [...this.#said.matchAll(/^user-agent: ([^/\r]*)/gim)].at(-1)?.[1];
  }
}
