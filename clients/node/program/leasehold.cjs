#!/usr/bin/env node
// The launcher in the leasehold-cli package. Each platform's binary is an optional dependency, and
// npm installs only the matching one.
"use strict";

const { spawn } = require("node:child_process");
const { constants } = require("node:os");
const { isatty } = require("node:tty");

/** The shell's exit codes for a command that is missing or cannot be run. */
const [NOT_FOUND, CANNOT_RUN] = [127, 126];
const isWindows = process.platform === "win32";
const stem = `leasehold-cli-${process.platform}-${process.arch}`;
const names = process.platform === "linux" ? [`${stem}-musl`, `${stem}-gnu`] : [stem];

/** @param {number} code @param {string} message @returns {never} */
function fail(code, message) {
  console.error(`leasehold: ${message}`);
  process.exit(code);
}

function find() {
  for (const name of names) {
    try {
      return require.resolve(`${name}/leasehold${isWindows ? ".exe" : ""}`);
    } catch {
      // Try the next package.
    }
  }
  return fail(NOT_FOUND, `the package ${names.join(" or ")} is missing. Reinstall with optional dependencies enabled.`);
}

const program = find();
// A terminal also sends these to the child, which would treat a forwarded second signal as "abort".
const typed = isWindows ? ["SIGINT", "SIGBREAK", "SIGHUP"] : ["SIGINT", "SIGQUIT"];
const sent = isWindows ? [] : ["SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2"];
const hasTerminal = isWindows || [0, 1, 2].some(isatty);
for (const signal of /** @type {NodeJS.Signals[]} */ ([...typed, ...sent])) {
  process.on(signal, () => {
    if (!hasTerminal || sent.includes(signal)) child.kill(signal);
  });
}

const child = spawn(program, process.argv.slice(2), { stdio: "inherit" });
child.on("error", (error) => fail(CANNOT_RUN, `cannot run ${program}: ${error.message}`));
child.on("exit", (code, signal) => {
  process.exitCode = signal ? 128 + constants.signals[signal] : (code ?? CANNOT_RUN);
  // Re-raise the signal, because a shell only exits a loop if the command was killed by it.
  if (signal === "SIGINT" || signal === "SIGTERM") process.removeAllListeners(signal).kill(process.pid, signal);
});
