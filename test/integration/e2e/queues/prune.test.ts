// Deleting unused queues in bulk.

import { expect, test } from "vitest";
import { scenario } from "./fixture.ts";

test("prune deletes idle queues with their empty dead-letter topics, and leaves the others", () =>
  scenario({}, async ({ cluster, varve, work, prepare }) => {
    const { queues } = varve.admin;
    await prepare({ group: "test-behind" });
    await varve.send("jobs", { value: "a" });
    const workers = [
      work({ group: "test-done" }),
      work({ group: "test-failed" }, (job) => job.reject()),
      work({ group: "mail" }),
    ];
    await cluster.pass(1_000);
    for (const { run } of workers) run.close();
    await cluster.pass(100_000);
    await prepare({ group: "test-recent" });
    await work({ group: "test-running" }).run.ready();
    const options = { prefix: "test-", idleMs: 90_000 };
    const unused = [
      { groupId: "test-done", depth: 0, deadLetterTopic: "dlq.test-done" },
      { groupId: "test-failed", depth: 0, deadLetterTopic: undefined },
    ];
    expect(await queues.prune()).toEqual([]);
    expect(await queues.prune({ ...options, dryRun: true })).toEqual(unused);
    expect(await queues.prune(options)).toEqual(unused);
    expect(await queues.prune({ ...options, withJobs: true })).toMatchObject([{ groupId: "test-behind", depth: 1 }]);
    expect((await queues.list()).map(({ groupId }) => groupId)).toEqual(["mail", "test-recent", "test-running"]);
    const described = await varve.admin.describeTopics(["dlq.test-done", "dlq.test-failed"]);
    expect(described.map(({ kind }) => kind)).toEqual(["failed", "ok"]);
  }));
