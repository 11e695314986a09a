// Below `disk.free.bytes`, producers are rejected, but groups, queues and aborts go on.

import { connect, type Varve } from "@varve/client";
import { healthProblems } from "@varve/client/tooling";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bootstrapOf, bothRoles, planServers } from "../server-plans.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";

const freeBytesMin = 8_000_000;
const config = { ...settings, "disk.free.bytes": freeBytesMin, "log.retention.check.interval.ms": 1_000 };
const values = ["a", "bad", "c"];

interface Stage extends SmallCluster {
  readonly warnings: readonly string[];
  run<T>(promise: Promise<T>): Promise<T>;
  /** Leaves this much free on every disk. */
  leaveFree(bytes: number): Promise<void>;
}

/** The topic "jobs" has `values`, and no internal topic exists. */
function withBacklog(brokers: number, scenario: (stage: Stage) => Promise<void>): Promise<void> {
  const plans = planServers(Array(brokers).fill(bothRoles), "dmFydmUtc21hbGwtd29ybA", () => config);
  return inPlannedCluster(1, plans, noFaults, async (small) => {
    const { world, servers, ports } = small;
    const run = <T>(promise: Promise<T>) => world.run(promise, 60_000);
    const warnings: string[] = [];
    const varve = await run(connect(bootstrapOf(plans), { ports, onWarning: (message) => warnings.push(message) }));
    await run(varve.admin.createTopic({ name: "jobs", partitions: 1 }));
    for (const value of values) await run(varve.send("jobs", { value }));
    const leaveFree = async (bytes: number) => {
      for (const { node } of servers) node.disk.capacityBytes = node.disk.usedBytes + bytes;
      await world.runFor(3_000);
    };
    await scenario({ ...small, varve, warnings, run, leaveFree });
    expect(small.serverErrors).toEqual([]);
  });
}

async function texts(varve: Varve, topic: string, group?: string): Promise<unknown[]> {
  const read = [];
  const bounds = { from: "earliest", until: "end" } as const;
  for await (const record of varve.consume(topic, group === undefined ? bounds : { ...bounds, group }))
    read.push(record.text());
  return read;
}

function failBad(record: { text(): unknown }): void {
  if (record.text() === "bad") throw new Error("a bad record");
}

test.each([1, 3])("a backlog drains on %i full disks, and health names each", (brokers) =>
  withBacklog(brokers, async ({ world, varve, warnings, run, leaveFree }) => {
    await run(varve.admin.createTopic({ name: "failed", partitions: 1 }));
    await leaveFree(freeBytesMin - 100_000);
    const problems = healthProblems(await run(varve.admin.describeHealth()));
    const whats = Array.from({ length: brokers }, (_, at) => `the disk of broker ${at + 1} is below disk.free.bytes`);
    expect(problems.map(({ what }) => what.split(":")[0]).sort()).toEqual(whats);

    expect(await run(texts(varve, "jobs", "readers"))).toEqual(values);
    expect(await run(varve.admin.groups.lag("readers"))).toMatchObject({ lag: 0, notes: [] });

    const failing = { retry: { attempts: 1 }, onError: () => {} };
    await run(
      varve.run(
        "jobs",
        { ...failing, group: "runners", from: "earliest", until: "end", deadLetter: "failed" },
        failBad,
      ),
    );
    expect(await run(texts(varve, "failed"))).toEqual(["bad"]);

    const seen: unknown[] = [];
    const worker = varve.work("jobs", { ...failing, group: "workers" }, (job) => {
      seen.push(job.text());
      failBad(job);
    });
    await world.runFor(15_000);
    worker.close();
    await run(worker);
    expect(seen).toEqual(values);
    expect(await run(texts(varve, "dlq.workers"))).toEqual(["bad"]);
    expect(warnings).toEqual([]);

    const sending = varve.producer({ deliveryTimeoutMs: 20_000 }).send("jobs", { value: "d" });
    expect(await run(sending.catch((error: unknown) => error))).toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    expect(warnings).toEqual([
      expect.stringMatching(/^a producer is waiting to write to jobs .*the disk has \d+ bytes free/),
    ]);
  }),
);

test.each([1, 3])("an open transaction can be aborted on %i full disks", (brokers) =>
  withBacklog(brokers, async ({ world, varve, run, leaveFree }) => {
    const stuck = varve.transaction((tx) => tx.send("jobs", { value: "held" }).then(() => new Promise(() => {})), {
      id: "stuck",
    });
    stuck.catch(() => {});
    await world.runFor(3_000);
    await run(varve.send("jobs", { value: "d" }));
    await leaveFree(freeBytesMin / 3);
    expect(await run(varve.admin.transactions.abort("stuck"))).toBe(true);
    await world.runFor(1_000);
    expect(await run(texts(varve, "jobs"))).toEqual([...values, "d"]);
  }),
);

test("a follower with a full disk leaves the ISR well within the lag limit, and rejoins with space", () =>
  withBacklog(3, async ({ world, servers, ports, varve, run }) => {
    const describe = async () => (await run(varve.admin.describeTopic("jobs"))).partitions[0];
    const follower = ((await describe()).leader % 3) + 1;
    const { disk } = servers[follower - 1].node;
    disk.capacityBytes = disk.usedBytes + freeBytesMin / 3;
    await world.runFor(3_000);
    const startMs = ports.clock.monotonicMs();
    await run(varve.send("jobs", { value: "d" }));
    expect(ports.clock.monotonicMs() - startMs).toBeLessThan(1_500);
    await world.runFor(3_000);
    expect((await describe()).inSyncReplicas).not.toContain(follower);
    disk.capacityBytes += 2 * freeBytesMin;
    await world.runFor(10_000);
    expect((await describe()).inSyncReplicas).toContain(follower);
  }));

test("when the reserve is used up too, members, lag and health say so", () =>
  withBacklog(1, async ({ world, varve, warnings, run, leaveFree }) => {
    await run(varve.admin.groups.seek("readers", "earliest", { topics: ["jobs"] }));
    await leaveFree(freeBytesMin / 5);
    const reading = texts(varve, "jobs", "readers");
    await world.runFor(60_000);
    expect(warnings).toEqual([
      expect.stringMatching(/^a member of group readers is waiting .*the disk has \d+ bytes free/),
    ]);
    expect((await run(varve.admin.groups.lag("readers"))).notes).toEqual([expect.stringContaining("the disk has")]);
    expect(healthProblems(await run(varve.admin.describeHealth()))).toMatchObject([
      { what: expect.stringContaining("reserve is used up") },
    ]);
    await leaveFree(freeBytesMin / 2);
    expect(await run(reading)).toEqual(values);
  }));

test("a send that a full disk rejected on every attempt is known not to be stored", () =>
  withBacklog(1, async ({ varve, run, leaveFree }) => {
    await leaveFree(freeBytesMin - 100_000);
    const sent = varve.producer({ deliveryTimeoutMs: 8_000 }).send("jobs", { value: "d" });
    await expect(run(sent)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR", outcome: "refused" });
  }));

test("health names the offset that frees a segment, and deleting below it frees the space", () =>
  withBacklog(1, async ({ servers, varve, run, leaveFree }) => {
    const { disk } = servers[0]!.node;
    const { topicId } = await run(varve.admin.createTopic({ name: "large", partitions: 1 }));
    for (let count = 0; count < 5; count++) await run(varve.send("large", { value: "x".repeat(10_000) }));
    await leaveFree(freeBytesMin - 1_000);
    const { size } = disk.file(`${topicId}-0/00000000000000000000.log`);
    expect(healthProblems(await run(varve.admin.describeHealth()))).toMatchObject([
      { next: expect.stringContaining(`deleting the records below offset 5 of large-0 frees ${size} bytes`) },
    ]);
    await run(varve.admin.deleteRecords("large", [{ partition: 0, before: 5 }]));
    expect(disk.directory(`${topicId}-0`).names()).not.toContain("00000000000000000000.log");
  }));

test("health names the offset below which a full disk's jobs are finished", () =>
  withBacklog(1, async ({ world, varve, run, leaveFree }) => {
    const worker = varve.work("jobs", { group: "workers", from: "earliest" }, () => {});
    await world.runFor(3_000);
    worker.close();
    await run(worker);
    await run(varve.send("jobs", { value: "waiting" }));
    await leaveFree(freeBytesMin - 1_000);
    expect(healthProblems(await run(varve.admin.describeHealth()))).toMatchObject([
      { next: expect.stringContaining("the queues of jobs-0 have finished every job below offset 3") },
    ]);
  }));
