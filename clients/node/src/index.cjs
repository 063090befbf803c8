// The package for `require`. `leasehold-client.mjs` gives the same values to `import`.
"use strict";

const { current } = require("./blocks.cjs");
const { Client } = require("./client.cjs");
const {
  Deadlock, Denied, Disagrees, Invalid, JobFailed, JobMissed, LeaseholdError, Lost, Nested,
  NotAcquired, Stale, Unavailable, Unsupported,
} = require("./errors.cjs");
const { Held, HeldAll, Leader, Turn } = require("./held.cjs");
const { fenceSql, writeFenced } = require("./native.cjs");
const { now } = require("./time.cjs");

module.exports = {
  Client, Held, HeldAll, Leader, Turn, current, fenceSql, now, writeFenced,
  Deadlock, Denied, Disagrees, Invalid, JobFailed, JobMissed, LeaseholdError, Lost, Nested,
  NotAcquired, Stale, Unavailable, Unsupported,
};
