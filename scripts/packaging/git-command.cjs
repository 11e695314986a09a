#!/usr/bin/env node
// The `varve` command of an install from a git URL, which holds only sources.

require("./node-version.cjs");
const { existsSync } = require("node:fs");
const { join } = require("node:path");

// Loading an ES module starts the thread pool, so main.ts would set this too late.
if (!process.env.UV_THREADPOOL_SIZE) process.env.UV_THREADPOOL_SIZE = "8";

if (existsSync(join(__dirname, "../../pnpm-workspace.yaml"))) {
  // `npm install --global .` links a checkout, whose dependencies the launcher installs.
  process.argv.splice(2, 0, "varve");
  void import("../launch.mjs");
} else {
  import("./cached-command.mjs")
    .then(({ compiledCommand }) => compiledCommand())
    .then(require, (error) => {
      const advice =
        error.syscall === undefined ? "" : "; run it once as the user who installed it, or set XDG_CACHE_HOME";
      console.error(`varve: cannot compile the command: ${error.message}${advice}`);
      process.exit(1);
    });
}
