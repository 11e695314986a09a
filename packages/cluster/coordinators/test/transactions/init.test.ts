// Repeated and delayed inits, and new ids in a full shard.

import { ClusterError } from "@varve/model";
import { expect, test, vi } from "vitest";
import { codeOf, partitionsOf, timeoutMs, withShard } from "./rig.ts";

vi.mock("../../src/transactions/limits.ts", async (original) => ({
  ...(await original<object>()),
  transactionalIdsPerShardMax: 4,
}));

test(
  "a delayed duplicate of the first init leaves its producer's transactions alone, also after a failover",
  withShard(async (rig) => {
    const first = () => rig.init(undefined, "id", "key");
    let producer = await first();
    expect(await first()).toEqual(producer);
    await rig.add(producer, 0);
    await first();
    producer = await rig.end(producer, "commit");
    producer = await rig.init(producer, "id", "key");
    await rig.failOver();
    await first();
    await rig.add(producer, 0);
    await rig.end(producer, "commit");
    expect(await rig.state()).toBe("CompleteCommit");
  }),
);

test.each(["other", undefined])("a producer with the key %s fences the holder", (key) =>
  withShard(async (rig) => {
    const holder = await rig.init(undefined, "id", "key");
    const successor = await rig.init(undefined, "id", key);
    expect(await codeOf(rig.add(holder, 0))).toBe("PRODUCER_FENCED");
    expect(await rig.init(undefined, "id", "key")).not.toEqual(successor);
  })(),
);

test(
  "an init whose client has disconnected fences no producer",
  withShard(async (rig, producer) => {
    const closed = AbortSignal.abort(new ClusterError("NETWORK_EXCEPTION", "closed"));
    expect(await codeOf(rig.shard.init({ transactionalId: "id", timeoutMs }, closed))).toBe("NETWORK_EXCEPTION");
    expect(await codeOf(rig.add(producer, 0))).toBe("ok");
  }),
);

test(
  "a full shard evicts its longest idle ids, and never one with a transaction",
  withShard(async (rig, producer) => {
    await rig.add(producer, 0);
    const a = await rig.init(undefined, "a");
    await rig.init(undefined, "b");
    expect(rig.shard.fillRatio).toBe(0.75);
    await rig.init(undefined, "c");
    await rig.init(a, "a");
    await rig.init(undefined, "d");
    await rig.failOver();
    await rig.init(undefined, "e");
    expect(rig.evicted).toEqual(["b", "c"]);
    expect((await rig.shard.listAll()).map(({ transactionalId }) => transactionalId).sort()).toEqual([
      "a",
      "d",
      "e",
      "id",
    ]);
    expect(await codeOf(rig.end(producer, "commit"))).toBe("ok");
  }),
);

test(
  "the producer of an evicted id initializes again, and may repeat that request",
  withShard(async (rig, evicted) => {
    for (const id of "abcd") await rig.init(undefined, id);
    expect(await codeOf(rig.add(evicted, 0))).toBe("INVALID_PRODUCER_ID_MAPPING");
    const producer = await rig.init(evicted);
    expect(await rig.init(evicted)).toEqual(producer);
    expect(await codeOf(rig.add(producer, 0))).toBe("ok");
  }),
);

test(
  "a shard whose ids all have a transaction rejects a new id",
  withShard(async (rig, producer) => {
    rig.stall = Promise.withResolvers();
    await rig.add(producer, 0);
    await rig.end(producer, "commit");
    for (const transactionalId of "abc") {
      await rig.shard.addPartitions(
        { transactionalId, ...(await rig.init(undefined, transactionalId)) },
        partitionsOf(0),
      );
    }
    expect([await codeOf(rig.init(undefined, "d")), rig.evicted]).toEqual(["POLICY_VIOLATION", []]);
  }),
);
