// When a client sends its waits, and the text of their errors.

import type { WaitReport } from "@varve/api";
import { ClusterError } from "@varve/model";
import { errorText, untilAborted } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";
import { createWorld, noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import type { Brokers } from "../src/connection/brokers/brokers.ts";
import { WaitReports } from "../src/connection/waits/wait-reports.ts";

/** Three brokers: one lacks the call, one hangs, and one keeps what it receives. */
function fixture() {
  const world = createWorld({
    seed: 1,
    turn: () => new Promise((done) => setImmediate(done)),
    compression: nodeCompression,
    faults: noFaults,
    unhandledRejections: () => () => {},
  });
  const { clock, entropy } = world.node("client").ports;
  const received: WaitReport[] = [];
  const handlers: Record<string, (report: WaitReport, signal: AbortSignal) => Promise<unknown>> = {
    old: () => Promise.reject(new ClusterError("UNSUPPORTED_VERSION", "unknown method")),
    hung: (_, signal) => untilAborted(new Promise(() => {}), signal),
    current: async (report) => void received.push(report),
  };
  const brokers = {
    signal: new AbortController().signal,
    describeCluster: async () => ({ brokers: Object.keys(handlers).map((address) => ({ address })) }),
    call: (address: string, work: (connection: object) => unknown) =>
      work({ groups: { reportWaits: handlers[address] } }),
  } as unknown as Brokers;
  const reports = new WaitReports(clock, entropy, brokers);
  return {
    received,
    open: (name: string) => reports.open({ kind: "sink", name, topics: ["orders"] }),
    pass: (ms: number) => world.run(new Promise<void>((resolve) => clock.setTimer(ms, resolve))),
  };
}

test("a client sends nothing for a short wait, and nothing more once it has reported the end of a long one", async () => {
  const { received, open, pass } = fixture();
  const waits = open("g");
  waits.set("a", { error: "short" });
  await pass(4_000);
  waits.clear("a");
  await pass(60_000);
  expect(received).toEqual([]);
  waits.set("a", { error: "long" });
  await pass(6_000);
  waits.clear("a");
  await pass(60_000);
  expect(received).toMatchObject([{ waits: [{ lastError: "long", waitedMs: 5_000 }] }, { waits: [] }]);
});

test("an older broker and a hung one do not keep the report from another", async () => {
  const { received, open, pass } = fixture();
  open("g").set("a", { error: "stuck" });
  await pass(15_000);
  expect(received.map(({ waits }) => waits[0]!.waitedMs)).toEqual([5_000, 8_000, 11_000, 14_000]);
});

test("a reporter with many waits does not crowd out another", async () => {
  const { received, open, pass } = fixture();
  const noisy = open("noisy");
  for (let key = 0; key < 5_000; key += 1) noisy.set(`${key}`, { error: "stuck", sinceMs: 0 });
  open("quiet").set("a", { error: "stuck", offset: Number.NaN, sinceMs: 1 });
  await pass(6_000);
  expect(received[0]!.waits).toHaveLength(64);
  expect(received[0]!.waits).toContainEqual(expect.objectContaining({ name: "quiet", offset: undefined }));
});

const circular = new Error("again");
circular.cause = circular;

test.each([
  ["a quoted cause", new Error("failed: gone", { cause: new Error("gone") }), "failed: gone"],
  ["a cause beyond the limit", new Error(`${"q".repeat(50)}: gone`, { cause: "gone" }), `${"q".repeat(21)}…: gone`],
  ["a failed connection", new AggregateError([new Error("ECONNREFUSED")]), "ECONNREFUSED"],
  ["a cycle", circular, "again"],
  ["a value without toString", Object.create(null), "an error without a message"],
])("the text of %s", (_, error, text) => {
  expect(errorText(error, 30)).toBe(text);
});
