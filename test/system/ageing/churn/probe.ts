// Loaded into a node with `--import`. On SIGUSR2, it writes the process's usage as a line to descriptor 3.

import { readFileSync, writeSync } from "node:fs";
import { measureUsage } from "./usage.ts";

process.on("SIGUSR2", () => writeSync(3, `${JSON.stringify(measureUsage(readFileSync("snapshot-file", "utf8")))}\n`));
