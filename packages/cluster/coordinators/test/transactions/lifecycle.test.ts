// What a coordinator does on its own, across failovers, and at its limits.

import { BatchBuilder } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { decode, encode } from "../../src/transactions/codec.ts";
import { transactionalIdsPerShardMax, transactionPartitionCountMax } from "../../src/transactions/index.ts";
import { codeOf, idExpirationMs, partitionsOf, timeoutMs, withShard } from "./rig.ts";

/** Loads a shard whose log also holds these ids, each with an idle producer at `producerEpoch`. */
async function loadWith(rig, ids, producerEpoch) {
  const builder = new BatchBuilder({ bytesTarget: 8_000_000, bytesMax: 8_000_000 }, nodeCompression);
  const producer = { producerId: 7, producerEpoch };
  const entry = {
    producer,
    timeoutMs,
    updateTimeMs: rig.clock.wallMs(),
    transactionNumber: 0,
    phase: { state: "Empty" },
  };
  const { value } = encode({ transactionalId: "", value: entry });
  for (const transactionalId of ids) builder.append(0, encode({ transactionalId }).key, value);
  rig.batches.push(builder.finish());
  await rig.failOver();
  return producer;
}

test(
  "a new coordinator resumes the markers of a decided transaction",
  withShard(async (rig, producer) => {
    rig.stall = Promise.withResolvers();
    await rig.add(producer, 0, 3);
    await rig.end(producer, "commit");
    await rig.pass(1);
    rig.stall = undefined;
    await rig.failOver();
    expect(await rig.state()).toBe("CompleteCommit");
    expect(rig.markers).toEqual([rig.markers[0], rig.markers[0]]);
  }),
);

test.each([
  ["no clock jump", 0, 4_000],
  ["a clock that is an hour behind", -3_600_000, timeoutMs],
])("after a failover with %s, the timeout still aborts", (_, jumpMs, remainingMs) =>
  withShard(async (rig, producer) => {
    await rig.add(producer, 0);
    await rig.pass(6_000);
    rig.wallJumpMs = jumpMs;
    await rig.failOver();
    rig.wallJumpMs += 86_400;
    await rig.pass(remainingMs - 100);
    expect(await rig.state()).toBe("Ongoing");
    await rig.pass(200);
    expect(await rig.state()).toBe("CompleteAbort");
  })(),
);

test(
  "a timeout that cannot be written is retried",
  withShard(async (rig, producer) => {
    await rig.add(producer, 0);
    rig.log.unwritable = { code: "NOT_ENOUGH_REPLICAS", message: "1 of 2" };
    await rig.pass(2 * timeoutMs);
    expect(await rig.state()).toBe("Ongoing");
    rig.log.unwritable = undefined;
    await rig.pass(1_000);
    expect(await rig.state()).toBe("CompleteAbort");
  }),
);

test.each([
  ["a commit", (rig, producer) => rig.end(producer, "commit")],
  ["an init", (rig, producer) => rig.init(producer)],
  ["a timeout and an init", (rig, producer) => rig.pass(timeoutMs + 1).then(() => rig.init(producer))],
  ["a timeout and an abort", (rig, producer) => rig.pass(timeoutMs + 1).then(() => rig.end(producer, "abort"))],
])("in the last epoch, %s ends the transaction under the old producer id and issues a new one", (_, finish) =>
  withShard(async (rig) => {
    const last = await loadWith(rig, ["id"], 32_766);
    await rig.add(last, 0);
    expect(await rig.shard.willEnd({ ...last, id: partitionsOf(0)[0] })).toBe(true);
    const next = await finish(rig, last);
    expect(next).toEqual({ producerId: 101, producerEpoch: 0 });
    expect(await rig.state()).toMatch(/Complete|Empty/);
    await rig.failOver();
    expect(await finish(rig, last)).toEqual(next);
    expect(rig.markers).toMatchObject([{ producerId: 7, producerEpoch: 32_767 }]);
    expect(await codeOf(rig.add(next, 0))).toBe("ok");
  })(),
);

test(
  "an idle id expires, but not one with markers to write",
  withShard(async (rig, producer) => {
    await rig.init(undefined, "idle");
    rig.stall = Promise.withResolvers();
    await rig.add(producer, 0);
    await rig.pass(3 * idExpirationMs);
    await rig.failOver();
    expect((await rig.shard.list("")).transactions).toMatchObject([{ transactionalId: "id", state: "PrepareAbort" }]);
  }),
);

test(
  "only the active transaction's epoch and partitions will get a marker",
  withShard(async (rig, first) => {
    const [added, other] = partitionsOf(0, 1);
    const producer = await rig.init(first);
    await rig.add(producer, 0);
    const queries = [
      { ...producer, id: added },
      { ...producer, id: other },
      { ...first, id: added },
    ];
    expect(await Promise.all(queries.map((open) => rig.shard.willEnd(open)))).toEqual([true, false, false]);
  }),
);

test(
  "timeouts, partitions and ids are bounded",
  withShard(async (rig, producer) => {
    for (const bad of [0, 60_001, 1.5]) {
      expect(await codeOf(rig.shard.init({ transactionalId: "id", timeoutMs: bad }))).toBe(
        "INVALID_TRANSACTION_TIMEOUT",
      );
    }
    await rig.add(producer, ...Array(transactionPartitionCountMax).keys());
    expect(await codeOf(rig.add(producer, 0, transactionPartitionCountMax))).toBe("POLICY_VIOLATION");
    await loadWith(
      rig,
      Array.from({ length: transactionalIdsPerShardMax - 1 }, (_, at) => `id${at}`),
      0,
    );
    expect(await codeOf(rig.init(undefined, "new"))).toBe("ok");
    expect([rig.shard.idCount, rig.evicted.length]).toEqual([transactionalIdsPerShardMax, 1]);
    expect(await codeOf(rig.init())).toBe("ok");
    expect(await rig.shard.list("")).toMatchObject({ more: true });
  }),
);

test("an unknown record type fails the load", () => {
  expect(() => decode({ key: Uint8Array.of(0, 0, 0, 0), value: null })).toThrow("type 0");
});
