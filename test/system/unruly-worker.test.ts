// Real worker processes whose handlers crash or block them.

import { type ChildProcess, spawn } from "node:child_process";
import { startCluster } from "@varve/testing";
import { expect, onTestFinished, test } from "vitest";

const patiently = { timeout: 100_000, interval: 200 };

/** Runs a worker, restarting it after each crash, until the queue is empty. */
async function drain(values: readonly string[], fault: "kill" | "block") {
  await using cluster = await startCluster({ brokers: 3, ports: true });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "jobs", partitions: 3 });
  await varve.send(
    "jobs",
    values.map((value, at) => ({ value, partition: at % 3 })),
  );
  await varve.admin.createTopic({ name: "reports", partitions: 1 });
  await varve.send("reports", { value: "long" });
  const seen = { stdout: "", stderr: "", crashes: 0 };
  let child: ChildProcess;
  const start = () => {
    child = spawn(process.execPath, [`${import.meta.dirname}/unruly-worker.ts`, cluster.bootstrap[0]!, fault]);
    for (const stream of ["stdout", "stderr"] as const) child[stream]!.on("data", (text) => (seen[stream] += text));
    child.on("exit", (_, signal) => {
      if (signal !== "SIGKILL") return;
      seen.crashes += 1;
      start();
    });
  };
  start();
  onTestFinished(() => void child.kill("SIGTERM"));
  const depths = async (group: string) =>
    (await varve.admin.queues.describe(group)).partitions.map(({ status }) => status?.depth);
  await expect.poll(() => depths("g"), patiently).toEqual([0, 0, 0]);
  await expect.poll(() => depths("reporter"), patiently).toEqual([0]);
  const letters = await Array.fromAsync(varve.consume(["dlq.g", "dlq.reporter"], { from: "earliest", until: "end" }));
  return { ...seen, done: seen.stdout.split("\n").filter(Boolean), letters: letters.map((letter) => letter.text()) };
}

test("only the job that kills its workers is dead-lettered", { timeout: 120_000 }, async () => {
  const values = Array.from({ length: 100 }, (_, at) => (at === 20 ? "poison" : `${at}`));
  const { done, letters, crashes, stderr } = await drain(values, "kill");
  expect(letters).toEqual(["poison"]);
  expect(new Set(done)).toEqual(new Set(values.filter((value) => value !== "poison")));
  expect(crashes).toBeLessThanOrEqual(6);
  expect(stderr).toContain("have outlived their workers");
});

test("a handler that blocks the event loop past its lock runs once, and the worker names lockMs", {
  timeout: 120_000,
}, async () => {
  const { done, letters, stderr } = await drain(["poison"], "block");
  expect([done, letters]).toEqual([["poison"], []]);
  expect(stderr).toMatch(/the event loop was blocked .* \(lockMs 1000\)/);
});
