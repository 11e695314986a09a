// A user far over its quota gets its rate without errors, and slows no other user. In virtual time.

import type { Varve } from "@varve/client";
import { expect, test } from "vitest";
import { startUserCluster, type UserCluster } from "../../support/security/sdk-users.ts";

const rate = 200_000;
const value = new Uint8Array(10_000);
/** Long enough for the initial burst to pass. */
const warmUpMs = 10_000;
const windowMs = 40_000;

async function startUsers(): Promise<UserCluster & { readonly greedy: Varve; readonly polite: Varve }> {
  const stage = await startUserCluster({ bulk: 4, ping: 1 });
  await stage.allow("*", "all", "topic", "*");
  await stage.allow("*", "read", "group", "*");
  await stage.run(stage.root.admin.security.setQuota("greedy", { producer_byte_rate: rate, consumer_byte_rate: rate }));
  return { ...stage, greedy: await stage.user("greedy"), polite: await stage.user("polite") };
}

/** Round trips from `send` to a consumer, and the time that 5 MB take to write and read. */
async function measure(
  { cluster, nowMs, run }: UserCluster,
  varve: Varve,
): Promise<{ latencyMsMax: number; bulkMs: number }> {
  const consumer = varve.consume("ping");
  await run(consumer.ready());
  const timed = async (count: number) => {
    const startMs = nowMs();
    const { offset } = (await varve.send("ping", new Array(count).fill({ value }))).at(-1)!;
    while ((await consumer.take())!.nextOffset <= offset!);
    return nowMs() - startMs;
  };
  await run(timed(1));
  const latenciesMs = [];
  for (let count = 0; count < 40; count += 1) {
    latenciesMs.push(await run(timed(1)));
    await cluster.pass(110);
  }
  const bulkMs = await run(timed(500));
  consumer.close();
  return { latencyMsMax: Math.max(...latenciesMs), bulkMs };
}

/** Checks the rate of the three clients that `start` runs, and that another user does as well as without them. */
async function expectIsolation(
  stage: Awaited<ReturnType<typeof startUsers>>,
  start: (count: (client: number) => void) => void,
) {
  const before = await measure(stage, stage.polite);
  const counts = [0, 0, 0];
  start((client) => {
    counts[client]! += 1;
  });
  await stage.cluster.pass(warmUpMs);
  counts.fill(0);
  const startMs = stage.nowMs();
  const during = await measure(stage, stage.polite);
  await stage.cluster.pass(windowMs - (stage.nowMs() - startMs));
  const share = (counts.reduce((sum, count) => sum + count) * value.length) / ((rate * windowMs) / 1_000);
  expect(share).toBeGreaterThan(0.9);
  expect(share).toBeLessThan(1.1);
  // Streams take turns, and a turn carries one to three batches.
  expect(Math.min(...counts)).toBeGreaterThan(Math.max(...counts) / 4);
  expect(during.latencyMsMax).toBeLessThan(before.latencyMsMax + 1);
  expect(during.bulkMs).toBeLessThan(before.bulkMs * 1.1);
}

test("three producers share their user's produce rate", async () => {
  await using stage = await startUsers();
  const errors: unknown[] = [];
  await expectIsolation(stage, (count) => {
    for (const client of [0, 1, 2]) {
      const producer = stage.greedy.producer();
      const settled = (error: unknown) => (error === undefined ? count(client) : errors.push(error));
      for (let posted = 0; posted < 1_000; posted += 1) producer.post("bulk", { value }, settled);
    }
  });
  expect(errors).toEqual([]);
});

test("three group members share their user's fetch rate, and keep their sessions", async () => {
  await using stage = await startUsers();
  await stage.run(stage.root.send("bulk", new Array(1_000).fill({ value })));
  const problems: unknown[] = [];
  await expectIsolation(stage, (count) => {
    for (const client of [0, 1, 2]) {
      const options = {
        group: `g${client}`,
        from: "earliest",
        sessionTimeoutMs: 6_000,
        onLost: () => void problems.push("lost"),
      } as const;
      stage.greedy.run("bulk", options, () => count(client)).catch((error: unknown) => problems.push(error));
    }
  });
  expect(problems).toEqual([]);
});
