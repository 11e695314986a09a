// How a cluster stops on Windows, which has no signals and lists no locks. Only `process.platform` and the
// exclusive open are replaced here; test/system/platforms runs the real calls under Wine.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { claimDirectory } from "../src/directory-lock.ts";
import { LocalCluster } from "../src/local-cluster.ts";
import { isStopRequestPending, StopRequestWatcher, writeStopRequest } from "../src/stop-request.ts";
import type { NodeEvent } from "../src/supervisor/supervised-node.ts";
import { takeDown } from "../src/take-down.ts";
import { standIn } from "./stand-in.ts";

vi.mock("../../../base/runtime/src/node/unsupported/windows-lock.ts", () => {
  const held = new Set<string>();
  return {
    async lockByExclusiveOpen(path: string) {
      if (held.has(path)) return undefined;
      held.add(path);
      return { release: async () => void held.delete(path) };
    },
  };
});

const graceMs = 60_000;
const { platform } = process;
let directory = "";

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "varve-windows-"));
  Object.defineProperty(process, "platform", { value: "win32" });
});

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  Object.defineProperty(process, "platform", { value: platform });
  rmSync(directory, { recursive: true });
});

function openCluster(events: NodeEvent[] = []): Promise<LocalCluster> {
  return LocalCluster.open({
    folder: directory,
    brokers: 1,
    areRolesApart: false,
    port: 0,
    program: standIn,
    isPretty: false,
    tell: (_, event) => events.push(event),
    say() {},
  });
}

test("takeDown asks the supervisor, which asks its node over IPC, even while that starts", async () => {
  const events: NodeEvent[] = [];
  const cluster = await openCluster(events);
  const takenDown = takeDown(directory, () => {});
  await once(cluster.stopRequested, "abort");
  cluster.supervisor.start();
  await cluster.stop(graceMs);
  const { wasUp, lock } = await takenDown;
  await lock.release();
  expect(wasUp).toBe(true);
  expect(events).toContainEqual({ kind: "line", text: "got the shutdown message" });
  expect(events.at(-1)).toMatchObject({ kind: "ended", end: { kind: "exit", code: 0 } });
  expect(isStopRequestPending(directory)).toBe(false);
});

test("a leftover stop request does not stop a supervisor with the same pid", async () => {
  await writeStopRequest(directory, process.pid);
  const cluster = await openCluster();
  expect(isStopRequestPending(directory)).toBe(false);
  expect(cluster.stopRequested.aborted).toBe(false);
  await cluster.stop(graceMs);
});

test("a supervisor ignores a stop request to another process", async () => {
  vi.useFakeTimers();
  const watcher = new StopRequestWatcher(directory);
  await writeStopRequest(directory, process.pid + 1);
  vi.advanceTimersByTime(1_000);
  watcher.close();
  expect(watcher.signal.aborted).toBe(false);
});

test.each([{}, { watchesStopRequests: true }])("a reused pid recorded with %j is not signalled", async (fields) => {
  await (await openCluster()).stop(graceMs);
  const unrelated = spawn(standIn.file, [...standIn.args, "serve"], { stdio: ["ignore", "ignore", "ignore", "ipc"] });
  onTestFinished(() => void unrelated.kill("SIGKILL"));
  const path = join(directory, "processes.json");
  writeFileSync(path, JSON.stringify({ supervisor: unrelated.pid, nodes: [], ...fields }));
  utimesSync(path, 1, 1);
  const lock = await claimDirectory(directory);
  const kill = vi.spyOn(process, "kill");
  // Each reading of the clock skips 5 s of the wait for an acknowledgement.
  let nowMs = performance.now();
  vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 5_000));
  await expect(takeDown(directory, () => {})).rejects.toThrow("another process uses it");
  await lock.release();
  expect(kill).not.toHaveBeenCalled();
  expect(isStopRequestPending(directory)).toBe(false);
});
