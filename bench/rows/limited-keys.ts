// What a queue's limits per key cost the broker in memory.

import { connect, type QueuePolicy } from "@varve/client";
import { retry } from "../broker-process.ts";
import { startCountedBroker } from "../counts/counted-broker.ts";
import { type Row, rowOfPairs } from "../row.ts";
import { until } from "../versus/polling.ts";

const perKey: QueuePolicy["perKey"] = { concurrency: 1, rateLimit: { jobs: 1, intervalMs: 3_600_000 } };
const step = 2_000;

export const limitedKeys: Row = rowOfPairs(
  {
    name: "jobs-keys",
    about: "growth of live memory for 100,000 keys that have each used up their rate, and have a job waiting",
    pairs: 1,
    measures: { growth: { unit: "MB", goal: { kind: "at most", value: 50 } } },
  },
  async ({ directory, isQuick }) => {
    const count = isQuick ? step : 100_000;
    await using broker = await startCountedBroker(directory, [], ["--expose-gc"]);
    await using client = await retry(() => connect([broker.address]));
    const run = async (keys: number) => {
      const queue = client.queue(`keys-${keys}`, { perKey });
      await queue.work({ job() {} }, { concurrency: 128 }).ready();
      for (let added = 0; added < keys + count; added += step)
        await queue.addBulk(
          Array.from({ length: step }, (_, at) => ({ name: "job", key: `key-${(added + at) % keys}` })),
        );
      // Keys that share a hash share a limit, so a few more jobs may wait.
      await until("the queue", async () => (await queue.counts()).blocked >= count);
      return broker.liveBytes();
    };
    // The waiting jobs of another queue fill the broker's record cache first.
    const before = await run(step / 2);
    const after = await run(count);
    return { growth: { value: (after - before) / 1e6 } };
  },
);
