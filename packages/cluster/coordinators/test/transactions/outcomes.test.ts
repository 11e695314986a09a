// Ending transactions: both protocols, retries, fencing, and what a producer is told.

import { expect, test } from "vitest";
import { codeOf, partitionsOf, timeoutMs, withShard } from "./rig.ts";

test(
  "a protocol 2 commit bumps the epoch, and its retry gets the same response after a failover",
  withShard(async (rig, producer) => {
    expect(await rig.verify(producer, 2, 0, 1)).toEqual({ coordinatorEpoch: 1, transactionNumber: 1 });
    const next = await rig.end(producer, "commit");
    expect(next).toEqual({ producerId: 100, producerEpoch: 1 });
    expect(await rig.state()).toBe("CompleteCommit");
    await rig.failOver();
    await rig.verify(next, 2, 0);
    expect(await rig.end(producer, "commit")).toEqual(next);
    expect(await codeOf(rig.end(producer, "abort"))).toBe("INVALID_TXN_STATE");
    expect(await codeOf(rig.verify(producer, 2, 0))).toBe("INVALID_PRODUCER_EPOCH");
    expect(await rig.state()).toBe("Ongoing");
    expect(rig.markers).toEqual([
      { ...next, outcome: "commit", transactionNumber: 1, bumpsEpoch: true, partitions: partitionsOf(0, 1) },
    ]);
  }),
);

test(
  "protocol 1 keeps its epoch, and verifies only added partitions of an open transaction",
  withShard(async (rig, producer) => {
    expect(await codeOf(rig.verify(producer, 1, 0))).toBe("INVALID_TXN_STATE");
    for (const transactionNumber of [1, 2]) {
      await rig.add(producer, 0);
      expect(await codeOf(rig.verify(producer, 1, 0, 1))).toBe("INVALID_TXN_STATE");
      expect(await rig.verify(producer, 1, 0)).toMatchObject({ transactionNumber });
      expect(await rig.end(producer, "commit", 1)).toEqual(producer);
      expect(await rig.end(producer, "commit", 1)).toEqual(producer);
      expect(await codeOf(rig.end(producer, "abort", 1))).toBe("INVALID_TXN_STATE");
      expect(await codeOf(rig.verify(producer, 1, 0))).toBe("INVALID_TXN_STATE");
    }
    expect(rig.markers).toMatchObject([1, 2].map((transactionNumber) => ({ producerEpoch: 0, transactionNumber })));
  }),
);

test(
  "with nothing added, a commit fails and an abort fences the writes in flight",
  withShard(async (rig, producer) => {
    expect(await codeOf(rig.end(producer, "commit"))).toBe("INVALID_TXN_STATE");
    expect(await rig.end(producer, "abort")).toMatchObject({ producerEpoch: 1 });
    expect(await codeOf(rig.verify(producer, 2, 0))).toBe("INVALID_PRODUCER_EPOCH");
    expect(rig.markers).toEqual([]);
  }),
);

test(
  "a new producer aborts its predecessor's transaction and fences every call",
  withShard(async (rig, old) => {
    await rig.verify(old, 2, 0);
    const successor = await rig.init();
    expect(rig.markers).toMatchObject([{ ...successor, outcome: "abort" }]);
    const calls = [
      rig.add(old, 0),
      rig.verify(old, 2, 0),
      rig.end(old, "commit"),
      rig.end(old, "abort"),
      rig.init(old),
    ];
    expect(new Set(await Promise.all(calls.map(codeOf)))).toEqual(new Set(["PRODUCER_FENCED"]));
    expect(await codeOf(rig.add({ ...successor, producerId: 5 }, 0))).toBe("INVALID_PRODUCER_ID_MAPPING");
  }),
);

test(
  "a fenced producer still learns that its commit succeeded, but gets no usable epoch",
  withShard(async (rig, old) => {
    await rig.verify(old, 2, 0);
    const next = await rig.end(old, "commit");
    await rig.init();
    expect(await rig.end(old, "commit")).toEqual(next);
    expect(await codeOf(rig.verify(next, 2, 0))).toBe("PRODUCER_FENCED");
  }),
);

test(
  "a repeated init with the current identity bumps the epoch once",
  withShard(async (rig, producer) => {
    await rig.add(producer, 0);
    const next = await rig.init(producer);
    expect(next).toMatchObject({ producerEpoch: 1 });
    expect(await rig.init(producer)).toEqual(next);
    await rig.add(next, 0);
    expect(await codeOf(rig.init(producer))).toBe("PRODUCER_FENCED");
    expect(await rig.state()).toBe("Ongoing");
  }),
);

test.each([1, 2])(
  "a protocol %i commit that loses to the timeout is reported as aborted, and the producer recovers",
  (protocol) =>
    withShard(async (rig, producer) => {
      await rig.add(producer, 0);
      await rig.end(producer, "commit", 1);
      await rig.add(producer, 0);
      await rig.pass(timeoutMs + 1);
      expect(await codeOf(rig.end(producer, "commit", protocol))).toBe("INVALID_PRODUCER_EPOCH");
      expect(await rig.end(producer, "abort", protocol)).toMatchObject({ producerEpoch: 1 });
      expect(await codeOf(rig.add(await rig.init(producer), 0))).toBe("ok");
      expect(rig.markers.at(-1)).toMatchObject({ outcome: "abort", producerEpoch: 1 });
    })(),
);

test(
  "neither the timeout nor an operator aborts a decided commit",
  withShard(async (rig, producer) => {
    rig.stall = Promise.withResolvers();
    await rig.add(producer, 0);
    await rig.end(producer, "commit");
    await rig.pass(2 * timeoutMs);
    expect(await rig.shard.abort("id")).toBe(false);
    expect(await codeOf(rig.init())).toBe("CONCURRENT_TRANSACTIONS");
    rig.stall.resolve();
    expect(await rig.state()).toBe("CompleteCommit");
    expect(rig.markers).toMatchObject([{ outcome: "commit", producerEpoch: 1 }]);
  }),
);

test(
  "the next transaction waits briefly for the markers of the last",
  withShard(async (rig, producer) => {
    rig.stall = Promise.withResolvers();
    await rig.add(producer, 0);
    const next = await rig.end(producer, "commit");
    expect(await codeOf(rig.verify(next, 2, 0))).toBe("CONCURRENT_TRANSACTIONS");
    rig.clock.setTimer(300, rig.stall.resolve);
    expect(await rig.verify(next, 2, 0)).toMatchObject({ transactionNumber: 2 });
  }),
);

test(
  "a deposed coordinator sends no marker and reports no outcome",
  withShard(async (rig, producer) => {
    await rig.add(producer, 0);
    await rig.end(producer, "commit", 1);
    await rig.pass(1);
    rig.isIsolated = true;
    const calls = [
      rig.end(producer, "commit", 1),
      rig.end(producer, "abort", 1),
      rig.verify(producer, 1, 0),
      rig.add(producer, 0),
    ];
    const codes = calls.map(codeOf);
    await rig.pass(1);
    codes.push(codeOf(rig.end(producer, "commit", 1)));
    expect(new Set(await Promise.all(codes))).toEqual(new Set(["NOT_COORDINATOR"]));
    expect(rig.markers).toHaveLength(1);
  }),
);
