// The entry point of leasehold-client-native. Each platform's engine is an optional dependency, and
// npm installs only the matching one, so one package.json works on every platform.
"use strict";

const stem = `leasehold-client-native-${process.platform}-${process.arch}`;
// Older npm versions install both the glibc and the musl engine, but only one of them loads.
const names = process.platform === "linux" ? [`${stem}-gnu`, `${stem}-musl`] : [stem];

function load() {
  const reasons = [];
  for (const name of names) {
    try {
      return require(name);
    } catch (error) {
      reasons.push(String(error).split("\n")[0]);
    }
  }
  throw new Error(`no native engine was found for this platform. Reinstall with optional dependencies enabled. (${reasons.join("; ")})`);
}

module.exports = load();
