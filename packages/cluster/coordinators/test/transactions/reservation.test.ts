// The partitions that a commit reserves for the producer's next transaction, and what a failover makes of them.

import { expect, test } from "vitest";
import { reservationMs, reservedPartitionCountMax } from "../../src/transactions/limits.ts";
import { codeOf, partitionsOf, timeoutMs, withShard } from "./rig.ts";

/** Commits a transaction on these partitions. @returns the producer's next identity. */
async function commit(rig, producer, ...partitions) {
  await rig.verify(producer, 2, ...partitions);
  const next = await rig.end(producer, "commit", 2, partitions);
  await rig.pass(1);
  rig.markers.length = 0;
  return next;
}

/** Cuts the coordinator off from its log. @returns whether it still admits a write to these partitions. */
function admitsUnstored(rig, producer, ...partitions) {
  rig.isIsolated = true;
  return Promise.race([codeOf(rig.verify(producer, 2, ...partitions)).then((code) => code === "ok"), rig.pass(1)]).then(
    Boolean,
  );
}

async function failOver(rig) {
  rig.isIsolated = false;
  await rig.failOver();
}

/** A test body whose producer has written to partition 0, in a transaction that the coordinator's log lacks. */
const withLostTransaction = (body) =>
  withShard(async (rig, first) => {
    const producer = await commit(rig, first, 0, 1);
    expect(await admitsUnstored(rig, producer, 0)).toBe(true);
    await failOver(rig);
    await body(rig, producer, { ...producer, id: partitionsOf(0)[0] });
  });

const markersOf = ({ producerEpoch }, outcome) => [
  { outcome, producerEpoch: producerEpoch + 1, transactionNumber: 2, partitions: partitionsOf(0, 1) },
];

test(
  "only the partitions of recent commits are admitted without a write",
  withShard(async (rig, first) => {
    const producer = await commit(rig, await commit(rig, first, 0), 1);
    expect(await admitsUnstored(rig, producer, 0, 1)).toBe(true);
    expect(await admitsUnstored(rig, producer, 1, 2)).toBe(false);
  }),
);

test(
  "a busy producer's reservation forgets a partition that it no longer writes to",
  withShard(async (rig, first) => {
    let producer = await commit(rig, first, 0);
    for (let second = 0; second <= reservationMs / 1_000; second++) {
      await rig.pass(1_000);
      producer = await commit(rig, producer, 1);
    }
    expect(await admitsUnstored(rig, producer, 1)).toBe(true);
    expect(await admitsUnstored(rig, producer, 0)).toBe(false);
  }),
);

test.each([
  ["below its feature level", (rig, producer) => commit(Object.assign(rig, { mayReserve: false }), producer, 0)],
  ["for too many partitions", (rig, producer) => commit(rig, producer, ...Array(reservedPartitionCountMax + 1).keys())],
  ["with protocol 1", (rig, producer) => rig.add(producer, 0).then(() => rig.end(producer, "commit", 1))],
  ["after an abort", async (rig, producer) => rig.end(await commit(rig, producer, 0), "abort")],
  ["for a new producer", (rig, producer) => commit(rig, producer, 0).then(() => rig.init())],
])("nothing is reserved %s", (_, prepare) =>
  withShard(async (rig, producer) => {
    expect(await admitsUnstored(rig, await prepare(rig, producer), 0)).toBe(false);
  })(),
);

test(
  "a reserved partition that was not used gets no marker",
  withShard(async (rig, first) => {
    const producer = await commit(rig, first, 0, 1);
    await rig.verify(producer, 2, 1);
    await rig.end(producer, "commit");
    await rig.pass(1);
    expect(rig.markers).toMatchObject([{ partitions: partitionsOf(1) }]);
  }),
);

test.each([
  ["its commit", (rig, producer) => rig.end(producer, "commit"), "commit"],
  ["its abort", (rig, producer) => rig.end(producer, "abort"), "abort"],
  ["a successor", (rig) => rig.init(), "abort"],
  ["its producer's restart", (rig, producer) => rig.init(producer), "abort"],
  ["an operator", (rig) => rig.shard.abort("id"), "abort"],
  ["a promotion's abort", (rig, _, open) => rig.shard.abortOpen(open), "abort"],
  [
    "its timeout, once a partition leader has asked",
    async (rig, _, open) => {
      await rig.pass(timeoutMs + reservationMs);
      expect(await rig.shard.willEnd(open)).toBe(true);
    },
    "abort",
  ],
  [
    "its commit after a second failover",
    async (rig, producer) => {
      await rig.pass(2 * reservationMs);
      await rig.failOver();
      await rig.end(producer, "commit");
    },
    "commit",
  ],
])("a transaction that the log lacks is ended in all reserved partitions by %s", (_, act, outcome) =>
  withLostTransaction(async (rig, producer, open) => {
    await act(rig, producer, open);
    await rig.pass(1);
    expect(rig.markers).toMatchObject(markersOf(producer, outcome));
  })(),
);

test(
  "a stored transaction times out in the reserved partitions that its record lacks",
  withShard(async (rig, first) => {
    const producer = await commit(rig, first, 0, 1);
    await rig.verify(producer, 2, 0);
    await rig.pass(1);
    expect(await admitsUnstored(rig, producer, 1)).toBe(true);
    await failOver(rig);
    await rig.pass(timeoutMs);
    expect(rig.markers).toMatchObject(markersOf(producer, "abort"));
  }),
);

test(
  "a successor waits for a repeated commit's markers, and then aborts the transaction that followed",
  withShard(async (rig, first) => {
    await rig.verify(first, 2, 0, 1);
    rig.stall = Promise.withResolvers();
    const producer = await rig.end(first, "commit", 2, [0, 1]);
    rig.isIsolated = true;
    rig.stall.resolve();
    expect(await admitsUnstored(rig, producer, 0)).toBe(true);
    rig.stall = Promise.withResolvers();
    await failOver(rig);
    expect(await rig.shard.willEnd({ ...producer, id: partitionsOf(0)[0] })).toBe(true);
    expect(await codeOf(rig.init())).toBe("CONCURRENT_TRANSACTIONS");
    rig.stall.resolve();
    await rig.init();
    expect(rig.markers.slice(1)).toMatchObject([
      { outcome: "commit", producerEpoch: producer.producerEpoch, bumpsEpoch: true },
      ...markersOf(producer, "abort"),
    ]);
  }),
);

test(
  "a failover does not fence an idle producer, even one that repeats its commit",
  withShard(async (rig, first) => {
    const producer = await commit(rig, first, 0);
    await rig.failOver();
    expect(await rig.end(first, "commit")).toEqual(producer);
    await rig.pass(2 * timeoutMs);
    expect(await rig.state()).toBe("CompleteCommit");
    expect(await codeOf(commit(rig, producer, 0))).toBe("ok");
  }),
);

test(
  "an idle producer's reservation lapses, so that a later failover costs no markers",
  withShard(async (rig, first) => {
    await commit(rig, first, 0);
    await rig.pass(reservationMs + 1);
    await rig.failOver();
    await rig.init();
    expect(rig.markers).toEqual([]);
  }),
);

test(
  "a producer that does not tell its partitions gets no reservation",
  withShard(async (rig, first) => {
    await rig.verify(first, 2, 0);
    const producer = await rig.end(first, "commit");
    await rig.pass(1);
    expect(await admitsUnstored(rig, producer, 0)).toBe(false);
  }),
);

test.each([
  { verified: [], marked: [0] },
  // The producer does not list the offsets topic.
  { verified: [1], marked: [0, 1] },
])("an inherited partition gets a marker only if it was sent to or verified: %o", ({ verified, marked }) =>
  withLostTransaction(async (rig, producer) => {
    if (verified.length > 0) await rig.verify(producer, 2, ...verified);
    await rig.end(producer, "commit", 2, [0]);
    await rig.pass(1);
    expect(rig.markers).toMatchObject([{ outcome: "commit", partitions: partitionsOf(...marked) }]);
  })(),
);
