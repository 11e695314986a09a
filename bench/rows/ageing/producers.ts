// The memory of idempotent producers that wrote once and are gone.

import { stampProducer } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { callerWhenListening, createTopic, retry, settled } from "../../broker-process.ts";
import { batchOfRecords } from "../../load/batches.ts";
import { spawnProbedBroker } from "../../probed-broker.ts";
import { type Row, rowOfPairs } from "../../row.ts";
import { fill, openWriter } from "./fill.ts";

const partitionCount = 60;
const partitionsPerProducer = 10;

export const ageingProducers: Row = rowOfPairs(
  {
    name: "ageing-producers",
    about: "5,000 idempotent producers that each wrote once to 10 of 60 partitions, after a restart",
    measures: { memory: { unit: "B per entry", goal: { kind: "at most", value: 250 } } },
    pairs: 1,
    longSeconds: 1,
  },
  async ({ directory, isQuick }) => {
    const producerCount = isQuick ? 200 : 5_000;
    await using stack = new AsyncDisposableStack();
    let broker = stack.use(await spawnProbedBroker({ directory }));
    let caller = await callerWhenListening(broker.address);
    stack.defer(() => caller.close());
    const ids = await createTopic(caller, "bench", partitionCount, {});
    const plain = batchOfRecords(1, 1, Date.now(), nodeCompression);
    const untilWritable = () =>
      retry(() => openWriter(caller)(ids.map((id) => ({ id, leaderEpoch: undefined, batch: plain }))));
    await untilWritable();

    // The restart empties the log's caches, which would count as the producers' memory.
    const memoryAfterAdding = async (count: number) => {
      const write = openWriter(caller);
      await fill(count, 16, async (number) => {
        const { producerId, producerEpoch } = await caller.admin.initProducerId(new AbortController().signal);
        const batch = new Uint8Array(plain);
        stampProducer(batch, 0, { id: producerId, epoch: producerEpoch, baseSequence: 0 }, nodeCompression);
        const first = (number * partitionsPerProducer) % partitionCount;
        await write(
          ids.slice(first, first + partitionsPerProducer).map((id) => ({ id, leaderEpoch: undefined, batch })),
        );
      });
      await caller.close();
      await broker.end("SIGTERM");
      broker = stack.use(await spawnProbedBroker({ directory, dataDirectory: broker.dataDirectory }));
      caller = await callerWhenListening(broker.address);
      await untilWritable();
      await settled(broker.pid);
      return broker.liveBytes();
    };
    const beforeBytes = await memoryAfterAdding(60);
    const afterBytes = await memoryAfterAdding(producerCount);
    return { memory: { value: (afterBytes - beforeBytes) / (producerCount * partitionsPerProducer) } };
  },
);
