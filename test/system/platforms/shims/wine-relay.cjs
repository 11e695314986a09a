// Runs Node with this script's arguments on Windows pipes, and copies its output. Under Wine, Node
// cannot make `process.stdout` from a descriptor that it inherits from Linux, but it can write to one.

const { spawn } = require("node:child_process");
const { writeSync } = require("node:fs");

const child = spawn(process.execPath, process.argv.slice(2));
child.stdin.end();
child.stdout.on("data", (chunk) => writeSync(1, chunk));
child.stderr.on("data", (chunk) => writeSync(2, chunk));
child.on("close", (code) => process.exit(code ?? 1));
// A detached grandchild may keep the pipes open.
child.on("exit", (code) => setTimeout(() => process.exit(code ?? 1), 3_000));
