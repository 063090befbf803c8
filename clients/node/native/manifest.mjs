// Prints a package.json for tools/npm.sh. NAME is leasehold-client-native or leasehold-cli.
//     manifest.mjs NAME platform PLATFORM    for one platform's package, such as linux-x64-gnu
//     manifest.mjs NAME loader PLATFORM…     for the main package, which selects among them
//     manifest.mjs NAME bundle PLATFORM…     prints the engine's entry point for bundlers instead
import { readFileSync } from "node:fs";

const client = JSON.parse(readFileSync(new URL("../package.json", import.meta.url), "utf8"));
const { version, license, repository, engines } = client;
const [name, kind, ...platforms] = process.argv.slice(2);
const isProgram = name === "leasehold-cli";
const description = isProgram
  ? "The program leasehold, which runs a command under a distributed lock"
  : "The native engine of leasehold-client";

const EXPORTS = { ".": "./index.cjs", "./bundle": "./bundle.cjs", "./package.json": "./package.json" };

/** @param {string} platform */
function forPlatform(platform) {
  const [os, cpu, libc] = platform.split("-");
  const isStatic = isProgram && libc === "musl";
  return {
    name: `${name}-${platform}`,
    description: `${description}, for ${platform}`,
    // Otherwise Yarn would keep the binary in a zip file, where it cannot be run.
    ...(isProgram ? { preferUnplugged: true } : { main: "engine.node" }),
    os: [os],
    cpu: [cpu],
    libc: libc && !isStatic ? [libc === "gnu" ? "glibc" : libc] : undefined,
  };
}

function loader() {
  // The static musl binary also runs on glibc systems, and npm should download only one binary.
  const needed = platforms.filter((it) => !(isProgram && /-gnu$/.test(it) && platforms.includes(it.replace(/gnu$/, "musl"))));
  return {
    name,
    description,
    ...(isProgram ? { bin: { leasehold: "leasehold.cjs" } } : { main: "index.cjs", exports: EXPORTS }),
    optionalDependencies: Object.fromEntries(needed.map((it) => [`${name}-${it}`, version])),
  };
}

/** Bundlers and file tracers only follow a literal name, and tolerate a missing package inside `try`. */
const bundle = () => [
  "// Lets a bundler or file tracer find the engine. Only this platform's package is installed and loads.",
  `const key = Symbol.for("${name}@${version}");`,
  ...platforms.map((it) => `try { globalThis[key] = globalThis[key] || require("${name}-${it}"); } catch {}`),
].join("\n");

const own = kind === "platform" ? forPlatform(platforms[0]) : loader();
console.log(kind === "bundle" ? bundle() : JSON.stringify({ ...own, version, license, repository, engines }, null, 2));
