// What fetch, ListOffsets and inspection show of a partition with transactions.

import type { Isolation, OffsetPosition } from "@varve/api";
import { toOffset, transactionalProducerId } from "@varve/model";
import { BatchBuilder, buildEndTransactionMarker, type TransactionOutcome } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { batchOf, machine, ordersPartition, type Rig, signal, topicRecords, withBroker } from "./broker-rig.ts";
import { FakeController } from "./fake-controller.ts";

const producerId = transactionalProducerId(1, 0);
const target = { id: ordersPartition, leaderEpoch: undefined };

/** Runs `script` on a log with a plain record at 0, a transaction open at 1, and a plain record at 2. */
function withOpenTransaction(
  script: (rig: Rig, end: (outcome: TransactionOutcome) => Promise<void>) => Promise<void>,
): Promise<void> {
  return withBroker(machine(), new FakeController(topicRecords()), async (rig) => {
    const append = async (batch: Uint8Array) => {
      rig.logs.get(ordersPartition)!.appendAsLeader(batch, 0, 0);
      await rig.sleep(50);
    };
    const builder = new BatchBuilder({ bytesTarget: 1_000, bytesMax: 1_000 }, nodeCompression);
    builder.append(2_000, null, "pending");
    await append(batchOf(["before"], 1_000));
    await append(builder.finish({ producer: { id: producerId, epoch: 0, baseSequence: 0 }, isTransactional: true }));
    await append(batchOf(["after"], 3_000));
    const place = { baseOffset: 0, leaderEpoch: 0, timestampMs: 4_000 };
    await script(rig, (outcome) =>
      append(
        buildEndTransactionMarker(
          { outcome, producerId, producerEpoch: 0, coordinatorEpoch: 0 },
          place,
          nodeCompression,
        ),
      ),
    );
  });
}

test("a read-committed fetch waits at the last stable offset, and then names the aborted transaction", () =>
  withOpenTransaction(async ({ broker, sleep }, end) => {
    const entries = [{ ...target, from: toOffset(1), maxBytes: 1_000 }];
    const fetch = async (isolation: Isolation, maxWaitMs: number) =>
      (await broker.api(0).fetch({ isolation, maxWaitMs, minBytes: 100, maxBytes: 1_000, entries }, signal))[0];
    expect(await fetch("read-committed", 0)).toMatchObject({ byteLength: 0, highWatermark: 3, lastStableOffset: 1 });
    expect(await fetch("read-uncommitted", 0)).not.toMatchObject({ byteLength: 0 });
    let woken: unknown;
    void fetch("read-committed", 60_000).then((result) => (woken = result));
    await sleep(1_000);
    expect(woken).toBeUndefined();
    await end("ABORT");
    expect(woken).toMatchObject({ highWatermark: 4, aborted: [{ producerId, firstOffset: 1 }] });
    expect(woken).not.toHaveProperty("lastStableOffset");
  }));

test("read-committed lookups end at the last stable offset, and the end names trailing markers", () =>
  withOpenTransaction(async ({ broker }, end) => {
    const list = async (position: OffsetPosition, isolation: Isolation) =>
      (await broker.api(0).listOffsets([{ ...target, position, isolation }], signal))[0];
    const time = { kind: "timestamp", timestampMs: 2_500 } as const;
    expect(await list({ kind: "latest" }, "read-committed")).toMatchObject({ value: { offset: 1 } });
    expect(await list({ kind: "latest" }, "read-uncommitted")).toMatchObject({ value: { offset: 3 } });
    expect(await list(time, "read-committed")).toMatchObject({ value: { offset: undefined } });
    expect(broker.api(0).activeProducers(ordersPartition)).toMatchObject([{ producerId, transactionStart: 1 }]);
    await end("COMMIT");
    await end("COMMIT");
    expect(await list(time, "read-committed")).toMatchObject({ value: { offset: 2 } });
    expect(await list({ kind: "latest" }, "read-committed")).toMatchObject({ value: { offset: 5, recordsEnd: 3 } });
  }));

test.each(["read-committed", "read-uncommitted"] as const)("a %s lookup by time passes over markers", (isolation) =>
  withOpenTransaction(async ({ broker, logs, sleep }, end) => {
    const list = async (position) => (await broker.api(0).listOffsets([{ ...target, position, isolation }], signal))[0];
    await end("COMMIT");
    for (const timeMs of [3_100, 3_500]) logs.get(ordersPartition)!.appendAsLeader(batchOf(["late"], timeMs), 0, 0);
    await sleep(50);
    await end("COMMIT");
    const last = { value: { offset: 5, timestampMs: 3_500 } };
    expect(await list({ kind: "timestamp", timestampMs: 3_200 })).toMatchObject(last);
    expect(await list({ kind: "timestamp", timestampMs: 3_600 })).toMatchObject({ value: { offset: undefined } });
    expect(await list({ kind: "max-timestamp" })).toMatchObject(last);
  }),
);

test.each([
  ["read-committed", "COMMIT", 1],
  ["read-committed", "ABORT", 2],
  ["read-uncommitted", "ABORT", 1],
] as const)("a %s lookup by time after a %s finds offset %i", (isolation, outcome, offset) =>
  withOpenTransaction(async ({ broker }, end) => {
    await end(outcome);
    const position = { kind: "timestamp", timestampMs: 1_500 } as const;
    const listed = await broker.api(0).listOffsets([{ ...target, position, isolation }], signal);
    expect(listed).toMatchObject([{ value: { offset } }]);
  }),
);
