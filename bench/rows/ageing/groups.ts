// The memory and CPU time of consumer groups that committed once and were abandoned.

import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { offsetZero } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import { callerWhenListening, createTopic, retry } from "../../broker-process.ts";
import { batchOfRecords } from "../../load/batches.ts";
import { type ProbedBroker, spawnProbedBroker } from "../../probed-broker.ts";
import { type Row, rowOfPairs } from "../../row.ts";
import { fill, openWriter } from "./fill.ts";

const partitionCount = 50;
const lagIntervalMs = 5_000;
const signal = () => new AbortController().signal;

export const ageingGroups: Row = rowOfPairs(
  {
    name: "ageing-groups",
    about: "5,000 groups without members, with offsets in 50 partitions that keep growing, after a restart",
    measures: {
      memory: { unit: "B per offset", goal: { kind: "at most", value: 60 } },
      cpu: { unit: "% of a core", goal: { kind: "at most", value: 3 } },
      "longest block": { unit: "ms of CPU", goal: { kind: "at most", value: 100 } },
    },
    pairs: 1,
    longSeconds: 30,
  },
  async ({ directory, seconds, isQuick }) => {
    const groupCount = isQuick ? 200 : 5_000;
    await using stack = new AsyncDisposableStack();
    let broker = stack.use(await spawnProbedBroker({ directory }));
    let caller = await callerWhenListening(broker.address);
    stack.defer(() => caller.close());
    const ids = await createTopic(caller, "bench", partitionCount, {});
    const batch = batchOfRecords(1, 1, Date.now(), nodeCompression);
    const append = () => retry(() => openWriter(caller)(ids.map((id) => ({ id, leaderEpoch: undefined, batch }))));
    await append();
    await retry(() => caller.groups.findCoordinator("first", signal()));

    const offsets = ids.map((id) => ({ id, offset: offsetZero, leaderEpoch: 0, metadata: "" }));
    let total = 0;
    // The restart empties the log's caches, which would count as the offsets' memory.
    const memoryAfterAdding = async (count: number) => {
      await fill(count, 32, () => {
        const request = { groupId: randomUUID(), member: undefined, offsets };
        return retry(() => caller.groups.commitOffsets(request, signal()));
      });
      total += count;
      await caller.close();
      await broker.end("SIGTERM");
      broker = stack.use(await spawnProbedBroker({ directory, dataDirectory: broker.dataDirectory }));
      caller = await callerWhenListening(broker.address);
      await untilLag(broker, total * partitionCount);
      return broker.liveBytes();
    };
    const beforeBytes = await memoryAfterAdding(200);
    const afterBytes = await memoryAfterAdding(groupCount);

    const idle = async (intervals: number) => {
      for (let interval = 0; interval < intervals; interval++) await append().then(() => delay(lagIntervalMs));
    };
    await idle(1);
    const [startMs, startCpuSeconds] = [performance.now(), broker.cpuSeconds()];
    await idle((seconds * 1_000) / lagIntervalMs);
    const share = ((broker.cpuSeconds() - startCpuSeconds) * 1_000) / (performance.now() - startMs);
    await broker.longestBlockMs();
    await idle(2);
    return {
      memory: { value: (afterBytes - beforeBytes) / (groupCount * partitionCount) },
      cpu: { value: 100 * share },
      "longest block": { value: await broker.longestBlockMs() },
    };
  },
);

function untilLag(broker: ProbedBroker, expected: number): Promise<void> {
  return retry(async () => {
    await delay(1_000);
    const lag = await broker.metric("varve_group_lag");
    if (lag !== expected) throw new Error(`the groups have a lag of ${lag}, not ${expected}`);
  });
}
