// Lets `host.cjs` load Node's built-in modules in a bundle that has no `require`.

import { createRequire } from "node:module";

import { useCreateRequire } from "./host.cjs";

useCreateRequire(createRequire);
