// A request's address, which decides whether it follows a stored redirect and may get a replay. See
// crates/operations/idempotency-header.toml for the rules.
"use strict";

const { fingerprintOf } = require("../payloads.cjs");
const rules = require("./rules.cjs");
const { decode, netstrings } = require("./stored.cjs");

/**
 * Returns the capture groups of a pattern that matches every string.
 * @param {string} pattern @param {string} text
 */
const groups = (pattern, text) => Array.from(text.match(new RegExp(pattern, "s")) ?? [], (it) => it ?? "").slice(1);

/** @param {string} text */
const unescape = (text) => text.replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));

/** @param {string[][]} headers @param {string} name */
const valueOf = (headers, name) => headers.flatMap(([it, value]) => (it === name ? value : [])).join(", ");

/** @param {string} authority */
function hostName(authority) {
  const name = groups(rules.AUTHORITY_PATTERN, authority)[0].replace(/\.$/, "");
  return name.match(rules.ADDRESS_PATTERN) ? "" : name;
}

/** @param {string} authority @param {string[]} forwarded */
function hostsOf(authority, forwarded) {
  const own = hostName(authority);
  let [name, kinds] = [own, ["direct", "forwarded"]];
  if (forwarded.length > 0) {
    name = [...new Set(forwarded.map(hostName))].sort().join();
    kinds = own.includes(".") && own !== name ? ["forwarded"] : ["forwarded", "direct"];
  }
  return kinds.map((it) => String(fingerprintOf(Buffer.from(`${it} ${name}`, "latin1"))));
}

/** The URL that the client requested, as far as the app can see it. */
class Address {
  #path;
  #query;
  #body;
  #schemes;
  #host;
  /** The stored hosts that this request matches. Its own response is stored with the first. */
  hosts;

  /** @param {import("./body.cjs").Request} req @param {string} path @param {string} query @param {Buffer} body */
  constructor(req, path, query, body) {
    this.#path = path;
    this.#query = query;
    this.#body = body;
    const lines = Object.entries(req.headers).map(([name, value]) => `${name}:${value}`.toLowerCase());
    /** @param {string} pattern */
    const reported = (pattern) => lines.map((it) => it.match(pattern)).flatMap((it) => (it ? it[1] ?? "https" : [])).sort();
    const schemes = reported(rules.SCHEME_PATTERN);
    this.#schemes = schemes.length > 0 ? schemes : [Reflect.get(req.socket, "encrypted") ? "https" : "http"];
    const own = String(req.headers.host ?? req.headers[":authority"] ?? "").toLowerCase();
    const forwarded = reported(rules.HOST_PATTERN);
    this.#host = groups(rules.AUTHORITY_PATTERN, forwarded[0] ?? own);
    this.hosts = hostsOf(own, forwarded);
  }

  get #mark() {
    const address = netstrings(this.#schemes.join(), this.#host.filter(Boolean).join(":"), this.#query);
    return `${fingerprintOf(this.#body)} ${fingerprintOf(address)}`;
  }

  /**
   * Returns a header to store with a redirect that changes only the scheme, host or query. It
   * identifies this request, because the request that follows the redirect has the same id.
   * @param {number} status @param {string[][]} headers
   */
  mark(status, headers) {
    if (!rules.REDIRECT_STATUSES.includes(status)) return [];
    const [scheme, host, given, query] = groups(rules.LOCATION_PATTERN, valueOf(headers, "location"));
    if (!(host || given || query)) return [];
    let path = given;
    if (!path.startsWith("/")) path = host ? "/" : new URL(given && `./${given}`, `http://h/${this.#path.slice(1)}`).pathname;
    const isElsewhere = query.slice(1) !== this.#query ||
      (host && groups(rules.AUTHORITY_PATTERN, host.toLowerCase()).join() !== this.#host.join()) ||
      (scheme && this.#schemes.some((it) => it !== scheme.toLowerCase()));
    return isElsewhere && unescape(path).endsWith(unescape(this.#path)) ? [[rules.REDIRECT_HEADER, this.#mark]] : [];
  }

  /**
   * Returns the Location of a marked redirect stored for the same body at a different URL.
   * @param {unknown} stored
   */
  onwardLocation(stored) {
    if (typeof stored !== "string" || !stored.match(rules.REDIRECT_PATTERN)) return undefined;
    const { headers } = decode(stored);
    const [mark, own] = [valueOf(headers, rules.REDIRECT_HEADER), this.#mark];
    return mark !== own && mark.split(" ")[0] === own.split(" ")[0] ? valueOf(headers, "location") : undefined;
  }

  /** @param {string} location */
  isAt(location) {
    const [, host, , query] = groups(rules.LOCATION_PATTERN, location);
    const [[name, port], [ownName, ownPort]] = [groups(rules.AUTHORITY_PATTERN, host.toLowerCase()), this.#host];
    const isHost = name === ownName && (port === ownPort || !port || !ownPort);
    return (isHost || !host) && unescape(query.slice(1)) === unescape(this.#query);
  }
}

module.exports = { Address };
