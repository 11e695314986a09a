// The supervisor, with a stand-in for the server.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import type { NodeId } from "@varve/model";
import { afterEach, expect, test } from "vitest";
import type { NodeEvent } from "../src/supervisor/supervised-node.ts";
import { Supervisor } from "../src/supervisor/supervisor.ts";
import { standIn } from "./stand-in.ts";

const unhurried = new AbortController().signal;
/** Only guards against a hang. */
const graceMs = 60_000;
const disposals: (() => Promise<void>)[] = [];

afterEach(async () => {
  for (const dispose of disposals.splice(0)) await dispose();
});

/** Supervises one node per behaviour, with ids from 1, and records their events. */
function supervise(...behaviours: readonly string[]) {
  const told: (NodeEvent & { readonly nodeId: NodeId })[] = [];
  const nodes = behaviours.map((behaviour, at) => ({ nodeId: at + 1, args: [behaviour] }));
  const supervisor = new Supervisor(standIn, nodes, (nodeId, event) => told.push({ nodeId, ...event }));
  disposals.push(async () => {
    supervisor.killAll();
    await supervisor.stop(supervisor.nodeIds, graceMs);
  });
  return { supervisor, told };
}

function isThere(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return !execFileSync("ps", ["-o", "stat=", "-p", String(pid)], { encoding: "utf8" }).startsWith("Z");
  } catch {
    return false;
  }
}

async function untilGone(pid: number): Promise<void> {
  while (isThere(pid)) await new Promise((resolve) => setTimeout(resolve, 20));
}

test("an externally killed node is reported and restarted", async () => {
  const { supervisor, told } = supervise("serve", "serve");
  supervisor.start();
  await supervisor.whenServing(unhurried);
  const [first, other] = [supervisor.pidOf(1)!, supervisor.pidOf(2)!];
  process.kill(first, "SIGKILL");
  await supervisor.until(([state]) => state?.kind === "waiting", unhurried);
  await supervisor.whenServing(unhurried);
  expect(supervisor.pidOf(1)).not.toBe(first);
  expect(supervisor.pidOf(2)).toBe(other);
  expect(told).toContainEqual({
    nodeId: 1,
    kind: "ended",
    pid: first,
    end: { kind: "signal", signal: "SIGKILL" },
    next: { kind: "again", pauseMs: expect.any(Number) },
  });
});

test("a node that is killed on purpose stays down until it is started", async () => {
  const { supervisor, told } = supervise("serve");
  supervisor.start();
  await supervisor.whenServing(unhurried);
  const pid = supervisor.pidOf(1)!;
  await supervisor.kill(1);
  expect(isThere(pid)).toBe(false);
  expect(supervisor.stateOf(1).kind).toBe("down");
  expect(told.at(-1)).toMatchObject({ kind: "ended", pid, next: undefined });
  supervisor.start([1]);
  await supervisor.whenServing(unhurried);
  expect(supervisor.pidOf(1)).not.toBe(pid);
});

test("a node stopped during its backoff is down immediately", async () => {
  const { supervisor } = supervise("1");
  supervisor.start();
  await supervisor.until(([state]) => state?.kind === "waiting", unhurried);
  await supervisor.stop([1], graceMs);
  expect(supervisor.stateOf(1).kind).toBe("down");
});

test("a paused node is suspended until resumed, and can still be stopped", async () => {
  const { supervisor, told } = supervise("serve");
  const state = () => execFileSync("ps", ["-o", "stat=", "-p", String(supervisor.pidOf(1))], { encoding: "utf8" })[0];
  supervisor.start();
  await supervisor.whenServing(unhurried);
  supervisor.pause(1);
  while (state() !== "T") await new Promise((resolve) => setTimeout(resolve, 5));
  supervisor.resume(1);
  while (state() === "T") await new Promise((resolve) => setTimeout(resolve, 5));
  supervisor.pause(1);
  await supervisor.stop([1], graceMs);
  expect(told.slice(-2)).toMatchObject([
    { kind: "line", text: "told to end" },
    { kind: "ended", end: { kind: "exit", code: 0 } },
  ]);
});

test("a node that does not end in time is killed", async () => {
  const { supervisor, told } = supervise("deaf");
  supervisor.start();
  await supervisor.whenServing(unhurried);
  await supervisor.stop([1], 1);
  expect(told.at(-1)).toMatchObject({ kind: "ended", end: { kind: "signal", signal: "SIGKILL" }, next: undefined });
});

test("waiting for a node with a fatal exit code fails, and other nodes keep running", async () => {
  const { supervisor } = supervise("78", "serve");
  supervisor.start();
  await expect(supervisor.whenServing(unhurried)).rejects.toThrow(/^node 1 is down\. The configuration has errors/);
  await supervisor.whenServing(unhurried, [2]);
});

test("a missing program is reported and not retried", async () => {
  const told: NodeEvent[] = [];
  const missing = { ...standIn, file: "/no/such/program" };
  const supervisor = new Supervisor(missing, [{ nodeId: 1, args: [] }], (_, event) => told.push(event));
  supervisor.start();
  await expect(supervisor.whenServing(unhurried)).rejects.toThrow("/no/such/program");
  expect(told).toMatchObject([{ kind: "ended", pid: undefined, next: { kind: "down" } }]);
});

test("nodes exit when their supervisor is killed", async () => {
  const keeper = spawn(process.execPath, [join(import.meta.dirname, "supervising.ts")], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [line] = (await once(keeper.stdout, "data")) as [Buffer];
  const pids = JSON.parse(line.toString()) as number[];
  expect(pids.map(isThere)).toEqual([true, true]);
  keeper.kill("SIGKILL");
  for (const pid of pids) await untilGone(pid);
});
