// Replays of a topic that holds the steps and events of its jobs.

import { expect, test } from "vitest";
import { diffTopics, planReplay, verifyReplay } from "../src/index.ts";
import { stepsWarning } from "../src/warnings.ts";
import { defaultSpec, onStage, recordsOf, type Stage } from "./stage.ts";

/** Runs two jobs in the queue "orders", each with a step and an event. @returns the number of its records. */
async function runJobs({ varve }: Stage): Promise<number> {
  const queue = varve.queue("orders", { steps: true });
  const worker = queue.work({
    order: async (job) => [await job.step("charge", () => "old"), await job.waitFor("paid")],
  });
  for (const id of ["a", "b"]) {
    const job = await queue.add("order", null, { id });
    await job.notify("paid", true);
    await job.result();
  }
  worker.close();
  await worker;
  return (await recordsOf(varve, "orders")).length;
}

test("a replay copies only the jobs, which then run from their first step", () =>
  onStage(async (stage) => {
    const { varve, ports } = stage;
    const recordCount = await runJobs(stage);
    const plan = await planReplay(varve, defaultSpec, { ports, countMatches: true });
    expect(plan).toMatchObject({ matches: 2, warnings: [stepsWarning] });
    expect(await stage.replay()).toMatchObject({ written: 2, filtered: recordCount - 2, warnings: [stepsWarning] });
    expect(await recordsOf(varve, "copy")).toHaveLength(2);

    const copy = varve.queue("copy", { steps: true });
    const worker = copy.work({ order: (job) => job.step("charge", () => "new") });
    expect(await copy.job("a").result()).toBe("new");
    worker.close();
    await worker;
    const equal = { equal: true, sourceRecords: 2, targetRecords: 2 };
    expect(await verifyReplay(varve, defaultSpec, { ports })).toMatchObject(equal);
    expect(await diffTopics(varve, { topic: "orders" }, { topic: "copy" })).toMatchObject({
      ...equal,
      notes: ["The steps and events of jobs were not compared."],
    });
  }));

test("a handler gets only the jobs", () =>
  onStage(async (stage) => {
    await runJobs(stage);
    const offsets: number[] = [];
    await stage.replay({ to: { handler: ({ offset }) => void offsets.push(offset) }, stateDirectory: undefined });
    expect(offsets).toHaveLength(2);
  }));

test("a repair of a queue with steps is rejected, and its jobs run again if they are replayed into its topic", () =>
  onStage(async (stage) => {
    const queue = stage.varve.queue("orders", { steps: true });
    const charged: unknown[] = [];
    const worker = queue.work({ order: (job) => job.step("charge", () => charged.push(job.data)) });
    for (const [data, id] of [
      [1, "a"],
      [2, undefined],
    ] as const)
      await (await queue.add("order", data, { id })).result();
    await expect(stage.replay({ to: { group: "orders" } })).rejects.toThrow(/queue with steps.*--to-topic/);
    await stage.replay({ to: { topic: "orders" } });
    await stage.cluster.drained(["orders"]);
    // The queue still remembers the id "a".
    expect(charged).toEqual([1, 2, 2]);
    worker.close();
    await worker;
  }));
