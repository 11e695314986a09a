// Makes one call through the SDK, the CLI or HTTP, and times it.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { varveProgram } from "../broker-process.ts";
import type { Operation } from "./operations.ts";
import type { Site } from "./site.ts";

export const interfaces = ["sdk", "cli", "http"] as const;
export type Interface = (typeof interfaces)[number];

export interface Timing {
  readonly elapsedMs: number;
  /** At least this long, neither the caller's nor the broker's main thread ran or waited for a core. */
  readonly idleMs: number;
}

/** Has the CLI's process write its scheduler statistics to descriptor 3 as it exits. */
const reportAtExit = `data:text/javascript,import { readFileSync, writeSync } from "node:fs";
  process.on("exit", () => writeSync(3, readFileSync("/proc/self/schedstat")));`;

let callCount = 0;

export async function timeCall(operation: Operation, through: Interface, site: Site): Promise<Timing> {
  const name = `walk-${callCount++}`;
  const bothBusyMs = () => busyMsOf(process.pid) + busyMsOf(site.broker.pid);
  const [startMs, busyBeforeMs] = [performance.now(), bothBusyMs()];
  let childBusyMs = 0;
  if (through === "sdk") await operation.sdk!(site, name);
  else if (through === "http") await request(site, operation.http!(site, name));
  else childBusyMs = await runCommand(site, operation.cli!(site, name));
  const elapsedMs = performance.now() - startMs;
  return { elapsedMs, idleMs: Math.max(0, elapsedMs - (bothBusyMs() - busyBeforeMs) - childBusyMs) };
}

function busyMsOf(pid: number): number {
  return parseBusyMs(readFileSync(`/proc/${pid}/schedstat`, "utf8"));
}

/** The first two fields are the nanoseconds on a core and in its run queue. */
function parseBusyMs(schedstat: string): number {
  const [running, waiting] = schedstat.split(" ");
  return (Number(running) + Number(waiting)) / 1e6;
}

async function request({ origin }: Site, call: string | readonly [string, unknown]): Promise<void> {
  const [path, body] = typeof call === "string" ? [call] : call;
  const post = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const response = await fetch(origin + path, body === undefined ? {} : post);
  const received = await response.text();
  if (!response.ok) throw new Error(`${path} has status ${response.status}: ${received}`);
}

/** @returns how long the command's main thread was busy. */
async function runCommand({ broker }: Site, call: string | readonly [string, string]): Promise<number> {
  const [line, input] = typeof call === "string" ? [call] : call;
  const { args, environment } = varveProgram();
  const child = spawn(process.execPath, [`--import=${reportAtExit}`, ...args, ...line.split(" ")], {
    env: { ...process.env, ...environment, VARVE_BOOTSTRAP: broker.address, XDG_STATE_HOME: broker.dataDirectory },
    stdio: ["pipe", "ignore", "pipe", "pipe"],
  });
  child.stdin!.end(input);
  const report = child.stdio[3] as NodeJS.ReadableStream;
  const [[code], errors, schedstat] = await Promise.all([once(child, "close"), text(child.stderr!), text(report)]);
  if (code !== 0) throw new Error(`varve ${line} exited with ${code}: ${errors}`);
  return parseBusyMs(schedstat);
}
