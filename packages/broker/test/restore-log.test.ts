// What the leader of a restored partition does with a backup's batches.

import { transactionalProducerId } from "@varve/model";
import { BatchBuilder, stampBatch } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { ordersPartition as id, machine, orders, signal, topicRecords, withBroker } from "./broker-rig.ts";
import { FakeController } from "./fake-controller.ts";

const restoring = { kind: "topic-config", topicId: orders, key: "restore.id", value: "backup" } as const;

function restoringController(): FakeController {
  return new FakeController([...topicRecords(orders, "orders", 1, 1), restoring]);
}

test("a restore does not continue a log that has lost its uncommitted batches", () =>
  withBroker(machine(), restoringController(), async ({ broker }) => {
    const request = { id, restoreId: "backup", batches: new Uint8Array(0), startOffset: 0, half: 0 };
    await expect(broker.api(0).restoreBatches({ ...request, previousEndOffset: 5 }, signal)).rejects.toMatchObject({
      code: "OFFSET_OUT_OF_RANGE",
    });
  }));

test("a restore aborts a transaction that was open at the cut", () => {
  const producerId = transactionalProducerId(1, 0);
  return withBroker(machine(), restoringController(), async ({ broker, commit }) => {
    const builder = new BatchBuilder({ bytesTarget: 1_000, bytesMax: 1_000 }, nodeCompression);
    builder.append(1_000, null, "undecided");
    const batches = builder.finish({ producer: { id: producerId, epoch: 0, baseSequence: 0 }, isTransactional: true });
    stampBatch(batches, 0, 0, 0);
    await broker.api(0).restoreBatches({ id, restoreId: "backup", batches, startOffset: 0, half: 0 }, signal);
    await commit({ ...restoring, value: undefined });

    const entries = [{ id, leaderEpoch: undefined, from: 0, maxBytes: 1_000 }];
    const request = { isolation: "read-committed", maxWaitMs: 0, minBytes: 0, maxBytes: 1_000, entries } as const;
    expect(await broker.api(0).fetch(request, signal)).toMatchObject([
      { highWatermark: 2, aborted: [{ producerId, firstOffset: 0 }] },
    ]);
  });
});
