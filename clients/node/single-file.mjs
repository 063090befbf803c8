// Prints the client as a single dependency-free ES module, for vendoring. The result supports
// gateways, and uses the native engine if that is installed next to it.

import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";

const require = createRequire(import.meta.url);
const { version } = require("./package.json");
const folder = new URL("src/", import.meta.url);
const files = ["", "express/", "http/", "transactions/"]
  .flatMap((room) => fs.readdirSync(new URL(`./${room}`, folder)).map((file) => room + file))
  .filter((file) => file.endsWith(".cjs"))
  .sort();
/** Resolves an import relative to src. @param {string} file @param {string} name */
const fromSrc = (file, name) => path.posix.join(file, "..", name).replace(/^\w/, "./$&");
const texts = files.map((file) => fs.readFileSync(new URL(file, folder), "utf8")
  .replace(/(?<=require\(")\.[^"]+/g, (name) => fromSrc(file, name)));
/** @param {string} text */
const asModule = (text) => `(module, require) => {\n${text.replace('"use strict";\n', "")}}`;

process.stdout.write(`\
// leasehold-client ${version}: distributed locks over the HTTP gateway of leasehold.
// Node 18 or later, no dependencies. single-file.mjs made this file from the folder src.

import { createRequire } from "node:module";

const loaded = {
  "node:module": { exports: { createRequire } },
  "../package.json": { exports: { version: "${version}" } },
};

const sources = {
${files.map((file, index) => `"./${file}": ${asModule(texts[index])},`).join("\n\n")}
};

function include(name) {
  if (!(name in loaded)) sources[name]((loaded[name] = {}), include);
  return loaded[name].exports;
}

export const { ${Object.keys(require("./src/index.cjs")).join(", ")} } = include("./index.cjs");
`);
