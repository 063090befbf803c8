// Parses gateway addresses as the CLI does (`clients/cases/addresses.table`). Errors never quote an
// address, because it may contain a secret.
"use strict";

const { builtin } = require("../host.cjs");

const { isAbsolute } = builtin("path");
const { unescape } = builtin("querystring");

const FILE_OPTIONS = ["ca", "cert", "key", "credentials_file"];
const HOST_AND_PORT = /^([\w.-]+|\[[\da-f.]*:[\da-f:.]+(?:%25[\w.~-]+)?\])(?::(\d{1,5}))?$/i;
/** A mistyped separator or a trailing comment. */
const OPTION_TYPO = /[?\r\n]|\s[#;]|([;&, ]|%26|%3[bf])\s*[\w-]+=/i;
/** A fragment, a variable that was not expanded, or a stray last character. */
const PATH_TYPO = /#|\{\{|\$[{(A-Z]|\B\$[a-z_]|[\\'"`;,&\s]$/;

/** @typedef {ReturnType<typeof parseUrl>[number]} Address */

/**
 * Parses `https://A,B/PREFIX?OPTIONS`. A URL without options uses those of the last one.
 * @param {string[]} given
 */
function parseAddresses(given) {
  if (given.length === 0 || !given.every((it) => it.includes("://"))) {
    throw new TypeError("invalid address. Pass one store URL, or gateway addresses such as http://127.0.0.1:7600.");
  }
  const urls = given.join().split(",").map((it) => it.trim()).join().split(/,(?=[^,]*:\/\/)/);
  const [shared = "?"] = /\?.*/s.exec(urls[urls.length - 1]) ?? [];
  return urls.flatMap((url) => parseUrl(url.includes("?") ? url : url + shared));
}

/** @param {string} url */
function parseUrl(url) {
  const [, scheme, hosts, path, query] = /^(https?:)\/\/([^/?]*)([^?]*)\?(.*)$/is.exec(url) ?? [];
  if (!scheme) throw new TypeError("a store URL cannot be combined with other addresses. Pass only one.");
  if (hosts.includes("@") || (path.includes("@") && hosts.includes(":"))) {
    throw new TypeError("a gateway address cannot contain a user or a password. Pass `token`.");
  }
  if (OPTION_TYPO.test(path) || PATH_TYPO.test(path)) {
    throw new TypeError("the gateway's path has a stray character. Remove or percent-encode it.");
  }
  const [protocol, files] = [scheme.toLowerCase(), parseFiles(query)];
  const usual = protocol === "https:" ? 443 : 80;
  if (protocol === "http:" && (files.ca || files.cert)) {
    throw new TypeError("`ca`, `cert` and `key` have no effect on http://. Use https://.");
  }
  const prefix = encodeURI(path.replace(/\/+$/, "")).replaceAll("%25", "%");
  return hosts.split(",").map((text) => {
    const [, name, digits = usual] = HOST_AND_PORT.exec(text) ?? [];
    const port = Number(digits);
    if (!name || port < 1 || port > 65_535) throw new TypeError("invalid gateway host or port. Use the form http://127.0.0.1:7600.");
    const host = name.replace(/[[\]]/g, "").replace("%25", "%");
    return { protocol, host, port, authority: port === usual ? name : `${name}:${port}`, prefix, files };
  });
}

/** @param {string} query */
function parseFiles(query) {
  /** @type {Record<string, string>} */
  const files = {};
  for (const [name, value] of query.split("&").filter(Boolean).map((it) => it.split(/=(.*)/s))) {
    if (!FILE_OPTIONS.includes(name) || name in files || !value || OPTION_TYPO.test(value)) {
      throw new TypeError(`a gateway address only supports the options ${FILE_OPTIONS.join(", ")}. ` +
        "Set each to a file at most once, and separate them with `&`.");
    }
    files[name] = unescape(value);
  }
  if (!files.cert !== !files.key) throw new TypeError("`cert` and `key` must be set together");
  if (files.credentials_file && !isAbsolute(files.credentials_file)) throw new TypeError("`credentials_file` must be an absolute path");
  return files;
}

module.exports = { parseAddresses };
