// A stand-in for `varve server` that reports readiness and exits as a node does.

import process from "node:process";
import type { Program } from "../src/supervisor/node-process.ts";

const code = `
const [what] = process.argv.slice(1);
if (/^[0-9]+$/.test(what)) process.exit(Number(what));
process.on("SIGTERM", () => {
  if (what === "deaf") return;
  console.error("told to end");
  process.exit(0);
});
process.on("message", (message) => {
  if (message !== "shutdown" || what === "deaf") return;
  console.error("got the shutdown message");
  process.exit(0);
});
process.on("disconnect", () => process.exit(0));
console.log(JSON.stringify({ arguments: process.argv.slice(1) }));
`;

/**
 * What follows are its own arguments: a number is the code that it exits with at once, "deaf" ends
 * only when it is killed.
 */
export const standIn: Program = { file: process.execPath, args: ["-e", code, "--"], environment: {} };
