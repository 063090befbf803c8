// tools/lint.sh runs ESLint on all JavaScript files that are not in tools/lint/exempt.txt.
import { createRequire } from "node:module";

// The repository has no node_modules: the script names the folder of the linters in NODE_PATH.
const require = createRequire(import.meta.url);
const globals = require("globals");

export default [
  require("@eslint/js").configs.recommended,
  { ignores: ["crates/gateway/src/dashboard/**"], languageOptions: { globals: globals.node } },
  { files: ["crates/gateway/src/dashboard/**/*.js"], languageOptions: { globals: globals.browser } },
];
