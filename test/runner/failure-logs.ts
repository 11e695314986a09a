// Keeps the output and the process logs of every failed program of a run in one directory.

import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { stripVTControlCharacters } from "node:util";

const parent = process.env.VARVE_TEST_FAILURES || "node_modules/.cache/varve-test/failures";
const startedAt = new Date().toISOString().slice(0, 19).replaceAll(":", "-");
const directory = resolve(parent, `${startedAt}-${process.pid}`);
let failures = 0;

/** @param childLogs the directory that child-logs.ts filled, if the program had one. */
export function keepFailureLogs(name: string, output: string, childLogs: string | undefined): void {
  mkdirSync(directory, { recursive: true });
  const slug = name.replaceAll(/[^\w.-]+/g, "-").slice(0, 100);
  const target = join(directory, `${++failures}-${slug}`);
  if (childLogs === undefined) mkdirSync(target);
  else cpSync(childLogs, target, { recursive: true });
  writeFileSync(join(target, "output.log"), stripVTControlCharacters(output));
}

/** The directory with this run's kept logs, if anything has failed. */
export function failureLogsDirectory(): string | undefined {
  return existsSync(directory) ? directory : undefined;
}
