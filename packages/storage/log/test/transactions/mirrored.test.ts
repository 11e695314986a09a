// Kafka's transactions in a mirrored log, and the producers that a promoted log has inherited.

import { holdsKafkaTransactions, kafkaCopyTopicId, partitionKey, type TopicConfig, toTopicId } from "@varve/model";
import { stampBatch } from "@varve/record";
import { sleep } from "@varve/runtime";
import { describe, expect, test } from "vitest";
import { segmentPath } from "../../src/layout/names.ts";
import type { PartitionLog } from "../../src/log.ts";
import { batchOf, compact, compacted, offsetsOf, openLog } from "../compaction/rig.ts";
import { at, machine, partition } from "../harness.ts";
import { topicConfig } from "../segments/harness.ts";
import { dataOf, markerOf, producerId, readCommitted } from "./rig.ts";

const copyId = partition(0, kafkaCopyTopicId(partition(0).topicId));
const promotedEpoch = 5;

async function openCopy(ports: Parameters<typeof openLog>[0], config = topicConfig()) {
  const { store } = await openLog(ports, config);
  return { store, log: (store.get(copyId) ?? (await store.create(copyId, "t", config))) as CopyLog };
}
type CopyLog = Awaited<ReturnType<typeof openLog>>["log"];

function mirror(log: PartitionLog, batch: Uint8Array): void {
  stampBatch(batch, 0, log.logEnd, promotedEpoch - 1);
  log.appendAsFollower(batch);
}

function send(log: PartitionLog, batch: Uint8Array): string {
  const result = log.appendAsLeader(batch, promotedEpoch, 100);
  return result.kind === "refused" ? result.failure.code : result.kind;
}

async function values(log: PartitionLog): Promise<(string | null)[]> {
  return (await readCommitted(log, 0, log.lastStableOffset(log.logEnd))).map(({ value }) => value);
}

describe("a copy of a Kafka topic", () => {
  /** Leaves the transaction of producer 8 open at offset 4. */
  function mirrorTransactions(log: PartitionLog): void {
    mirror(log, dataOf(log, 7, [["a", "committed"]]));
    mirror(log, markerOf(7, "COMMIT", 0, 9));
    mirror(log, dataOf(log, 7, [["a", "aborted"]]));
    mirror(log, markerOf(7, "ABORT", 0, 9));
    mirror(log, dataOf(log, 8, [["b", "open"]]));
  }

  test("is known by its id", () => {
    const fresh = toTopicId("-123456789abcdefghijkA");
    expect(toTopicId(kafkaCopyTopicId(fresh))).toBe("kafkaCpy89abcdefghijkA");
    expect(holdsKafkaTransactions(kafkaCopyTopicId(fresh))).toBe(true);
    expect(holdsKafkaTransactions(fresh)).toBe(false);
  });

  test.each(["kept", "lost"])("has its transactions after a restart with snapshots %s", async (snapshots) => {
    const host = machine();
    await host.run(async (ports) => {
      const { log, store } = await openCopy(ports);
      mirrorTransactions(log);
      await log.segments.roll();
      mirror(log, batchOf([["c", "plain"]], 0));
      await store.close();
      if (snapshots === "lost") await ports.disk.unlink(segmentPath(partitionKey(copyId), 5, "snapshot"));
    });
    await host.run(async (ports) => {
      const { log } = await openCopy(ports);
      expect(log.lastStableOffset(log.logEnd)).toBe(4);
      expect(send(log, markerOf(8, "ABORT"))).toBe("appended");
      expect(await values(log)).toEqual(["committed", "plain"]);
      expect(log.recordsEnd(log.logEnd)).toBe(6);
    });
  });

  test("reopens a transaction whose marker is truncated", async () => {
    await machine().run(async (ports) => {
      const { log } = await openCopy(ports);
      mirrorTransactions(log);
      await log.truncateTo(at(3));
      expect([...log.openTransactions()]).toMatchObject([{ id: 7, transactionStart: 2 }]);
    });
  });

  test("compacts aborted records away", async () => {
    await machine().run(async (ports) => {
      const { log } = await openCopy(ports, compacted());
      mirrorTransactions(log);
      await sleep(ports.clock, 5);
      await log.segments.roll();
      send(log, markerOf(8, "ABORT"));
      await compact(log);
      expect(await offsetsOf(log)).not.toContain(2);
      expect(await values(log)).toEqual(["committed"]);
    });
  });
});

describe("a promoted log", () => {
  const promoted = (changes: Partial<TopicConfig> = {}) =>
    topicConfig({ "mirror.promoted.epoch": promotedEpoch, ...changes });
  const batch = (baseSequence: number, timestampMs: number, epoch = 2) =>
    batchOf([["k", "v"]], timestampMs, { producer: { id: 7, epoch, baseSequence } });

  function withInherited(config: TopicConfig, body: (log: PartitionLog) => void): Promise<void> {
    return machine().run(async (ports) => {
      const { log } = await openCopy(ports, config);
      for (const sequence of [0, 1, 2]) mirror(log, batch(sequence, 100));
      body(log);
    });
  }

  test("lets the source's producer retry and continue", () =>
    withInherited(promoted(), (log) => {
      expect(send(log, batch(0, 100))).toBe("duplicate");
      expect(send(log, batch(3, 100))).toBe("appended");
      expect(send(log, batch(2, 100))).toBe("duplicate");
      expect(send(log, batch(1, 200))).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
      expect(send(log, batch(0, 200, 0))).toBe("INVALID_PRODUCER_EPOCH");
    }));

  test.each([0, 2, 3])("lets a local producer in epoch %i take over an inherited id", (epoch) =>
    withInherited(promoted(), (log) => {
      expect(send(log, batch(0, 200, epoch))).toBe("appended");
      expect(send(log, batch(1, 100, epoch))).toBe("appended");
      expect(send(log, batch(0, 200, epoch))).toBe("duplicate");
    }),
  );

  test("finds no duplicate of an inherited batch with LogAppendTime", () =>
    withInherited(promoted({ "message.timestamp.type": "LogAppendTime" }), (log) => {
      expect(send(log, batch(0, 100))).toBe("appended");
      expect(send(log, batch(0, 100))).toBe("duplicate");
    }));

  test("differs from a log that was never promoted", () =>
    withInherited(topicConfig(), (log) => {
      expect(send(log, batch(0, 200))).toBe("duplicate");
      expect(send(log, batch(0, 200, 0))).toBe("INVALID_PRODUCER_EPOCH");
    }));

  test.each([7, producerId(1)])("frees the id %i once the promotion has aborted its transaction", async (id) => {
    await machine().run(async (ports) => {
      const { log } = await openCopy(ports, promoted());
      mirror(log, markerOf(id, "COMMIT", 3, 9));
      mirror(log, dataOf(log, id, [["k", "v"]], 3));
      expect(send(log, markerOf(id, "ABORT", 3, -1))).toBe("appended");
      expect(send(log, dataOf(log, id, [["k", "v"]], 0))).toBe("appended");
    });
  });

  test("is fenced by local markers only, also after a restart", async () => {
    const [inherited, local] = [producerId(1), producerId(2)];
    const host = machine();
    await host.run(async (ports) => {
      const { log, store } = await openCopy(ports, promoted());
      for (const id of [inherited, local]) mirror(log, markerOf(id, "COMMIT", 3, 9));
      expect(send(log, dataOf(log, inherited, [["k", "v"]]))).toBe("appended");
      expect(send(log, markerOf(local, "ABORT", 1, 2))).toBe("appended");
      await store.close();
    });
    await host.run(async (ports) => {
      const { log } = await openCopy(ports, promoted());
      expect(send(log, markerOf(inherited, "COMMIT", 0, 0))).toBe("appended");
      expect(send(log, markerOf(local, "ABORT", 1, 1))).toBe("TRANSACTION_COORDINATOR_FENCED");
      expect(send(log, dataOf(log, local, [["k", "v"]], 0))).toBe("INVALID_PRODUCER_EPOCH");
      expect(await values(log)).toEqual(["v"]);
    });
  });
});
