// What compaction keeps, and when it runs.

import { codecs, runAtOnce, type TopicConfig } from "@varve/model";
import { attributesOf, checkCompressedRecords, codecOf, stampChecksum } from "@varve/record";
import { sleep } from "@varve/runtime";
import type { MachinePorts } from "@varve/sim";
import { expect, test } from "vitest";
import { KeyMap } from "../../src/compaction/key-map.ts";
import type { LogStore } from "../../src/log-store.ts";
import type { JournaledLog } from "../../src/partition-log/journaled-log.ts";
import { append, at, machine, partition } from "../harness.ts";
import { batchesOf, compression, readAll } from "../segments/harness.ts";
import { batchOf, compact, compacted, fill, offsetsOf, openLog, recordsIn, recordsOf } from "./rig.ts";

interface Rig {
  readonly log: JournaledLog;
  readonly store: LogStore;
  readonly ports: MachinePorts;
  readonly nowMs: number;
  /** Lets time pass, then compacts. */
  clean(afterMs?: number): Promise<number>;
}

async function withLog(changes: Partial<TopicConfig>, script: (rig: Rig) => Promise<void>) {
  await machine().run(async (ports) => {
    const { log, store } = await openLog(ports, compacted(changes));
    const clean = (afterMs = 10) => sleep(ports.clock, afterMs).then(() => compact(log));
    await script({ log, store, ports, nowMs: Math.floor(ports.clock.wallMs()), clean });
  });
}

test("the key map tells colliding keys apart, and takes one key larger than itself", () => {
  const keys = new KeyMap(2048, 0);
  const key = (n: number) => new TextEncoder().encode(String(n));
  keys.reset(2 ** 40, 2 ** 41);
  let count = 0;
  while (keys.put(key(count), 2 ** 40 + count)) count += 1;
  expect(count).toBe(72);
  for (let n = 0; n < 500; n++) expect(keys.get(key(n))).toBe(n < count ? 2 ** 40 + n : -1);
  keys.reset(0, 10);
  expect([keys.put(new Uint8Array(5000), 0), keys.put(key(1), 1), keys.get(key(0))]).toEqual([true, false, -1]);
});

test.each(codecs)("a filtered %s batch keeps its codec, and a keyless one is rejected", (codec) =>
  withLog({}, async ({ log, nowMs, clean }) => {
    const value = "x".repeat(100);
    const keyless = batchOf(
      [
        ["a", value],
        [null, value],
      ],
      nowMs,
      { codec },
    );
    // Produce checks a compressed batch, in steps, before it reaches the log.
    const check = checkCompressedRecords(keyless, { timestampType: "LogAppendTime" }, true, nowMs, compression);
    const failure = check === undefined ? log.appendAsLeader(keyless, 0, nowMs).failure : runAtOnce(check);
    expect(failure).toMatchObject({ code: "INVALID_RECORD" });
    await append(
      log,
      batchOf(
        [
          ["a", value],
          ["", value],
          ["a", ""],
        ],
        nowMs,
        { codec },
      ),
    );
    await clean();
    expect(await recordsOf(log)).toMatchObject([
      { offset: 1, key: "", value },
      { offset: 2, key: "a", value: "" },
    ]);
    expect(codecOf(attributesOf((await readAll(log, 0, 3))[0]!, 0))).toBe(codec);
  }),
);

test("a batch stays readable if its remainder would exceed the decompression ratio cap", () =>
  withLog({}, async ({ log, ports, nowMs, clean }) => {
    const noise = Buffer.from(ports.entropy.bytes(50_000)).toString("hex");
    await append(
      log,
      batchOf(
        [
          ["a", noise],
          ["a", "x".repeat(1_500_000)],
        ],
        nowMs,
        { codec: "zstd" },
      ),
    );
    await clean();
    expect(await offsetsOf(log)).toEqual([1]);
  }));

test("an uncommitted record supersedes nothing", () =>
  withLog({}, async ({ log, nowMs }) => {
    await fill(log, 20, 2, nowMs);
    await compact(log, at(12));
    await log.truncateTo(at(12), 1);
    expect(await offsetsOf(log)).toEqual([6, 7, 8, 9, 10, 11]);
  }));

test("the dirty ratio and both lags decide when a log is compacted", () =>
  withLog(
    { "min.cleanable.dirty.ratio": 0.5, "min.compaction.lag.ms": 1000, "max.compaction.lag.ms": 60_000 },
    async ({ log, nowMs, clean }) => {
      await fill(log, 40, 40, nowMs);
      expect([await clean(), await clean(1000)]).toEqual([0, 1]);
      await fill(log, 10, 40, nowMs);
      expect([await clean(2000), await clean(60_000), await clean(60_000)]).toEqual([0, 1, 0]);
      expect(await offsetsOf(log)).toHaveLength(40);
    },
  ));

test("advice compacts the active segment too, below the dirty ratio, and only once", () =>
  withLog({ "min.cleanable.dirty.ratio": 0.9, "max.compaction.lag.ms": 60_000 }, async ({ log, nowMs, clean }) => {
    await fill(log, 40, 40, nowMs);
    await clean();
    await fill(log, 3, 40, nowMs);
    const advice = [false, true, false];
    log.adviseCompaction(() => advice.shift()!);
    expect([await clean(), await clean(), await clean()]).toEqual([0, 1, 0]);
    expect(await offsetsOf(log)).toHaveLength(40);
  }));

test.each([1000, Number.MAX_SAFE_INTEGER])("a tombstone stays for delete.retention.ms=%i", (retentionMs) =>
  withLog({ "delete.retention.ms": retentionMs }, async ({ log, nowMs, clean }) => {
    await append(
      log,
      batchOf(
        [
          ["a", "1"],
          ["a", null],
        ],
        nowMs,
      ),
    );
    await clean(5000);
    await clean(800);
    expect(await recordsOf(log)).toEqual([{ offset: 1, timestamp: nowMs, key: "a", value: null }]);
    await clean(200);
    expect(await offsetsOf(log)).toEqual(retentionMs === 1000 ? [] : [1]);
  }),
);

test("a follower that ends inside a gap continues, with the leader's epochs and producers", () =>
  withLog({ "segment.bytes": 4096 }, async ({ log, store, nowMs, clean }) => {
    const produced = (baseSequence: number) =>
      batchOf([["k0", "p"]], nowMs, { producer: { id: 9, epoch: 0, baseSequence } });
    const follower = (await store.create(partition(1), "t", compacted())) as JournaledLog;
    follower.appendAsFollower(await append(log, produced(0)));
    for (let sequence = 1; sequence < 8; sequence++) await append(log, produced(sequence));
    for (const epoch of [2, 5]) await fill(log, 4, 1, nowMs, epoch);
    await clean();
    for (const batch of await readAll(log, 1, 16)) follower.appendAsFollower(batch);
    expect(await offsetsOf(follower)).toEqual([0, 15]);
    expect(follower.endOfEpoch(2)).toEqual({ epoch: 2, endOffset: 12 });
    expect(follower.appendAsLeader(produced(3), 6, nowMs)).toMatchObject({ kind: "duplicate", baseOffset: 3 });
    expect(follower.appendAsLeader(produced(8), 6, nowMs)).toMatchObject({ kind: "appended" });
  }));

test("turning compaction on keeps keyless records and unparsable batches; turning it off stops it", () =>
  withLog({ "cleanup.policy": ["delete"] }, async ({ log, nowMs, clean }) => {
    const broken = batchOf(
      [
        ["a", "2"],
        ["b", "2"],
      ],
      nowMs,
    ).fill(0xff, -4);
    stampChecksum(broken, 0, compression);
    await append(
      log,
      batchOf(
        [
          [null, "0"],
          ["a", "1"],
        ],
        nowMs,
      ),
    );
    await append(log, broken);
    await log.configure(compacted());
    await clean();
    const [first, second] = await readAll(log, 0, 4);
    expect(recordsIn([first!])).toMatchObject([{ value: "0" }, { key: "a", value: "1" }]);
    expect(second).toEqual(broken);
    await log.configure(compacted({ "cleanup.policy": ["delete"] }));
    await fill(log, 20, 1, nowMs);
    expect(await clean()).toBe(0);
  }));

test("with compact,delete, merging does not keep old records past retention.ms", () =>
  withLog({ "cleanup.policy": ["compact", "delete"], "retention.ms": 10_000 }, async ({ log, nowMs, clean }) => {
    // The times are fixed, since a pass can take seconds on Windows.
    for (let step = 0; step < 6; step++) {
      await fill(log, 1, 100, nowMs + step * 4000);
      await clean(4000);
    }
    await log.retain(nowMs + 24_000);
    expect(await offsetsOf(log)).toEqual([3, 4, 5]);
  }));

test("time lookups and the scrubber use the rewritten indexes", () =>
  withLog({}, async ({ log, nowMs, clean }) => {
    for (let step = 0; step < 40; step++) await fill(log, 1, step % 3 === 0 ? 100 : 1, nowMs + step);
    await clean();
    for (const record of await recordsOf(log)) {
      expect(recordsIn(batchesOf(await log.findByTime(record.timestamp, log.logEnd)))).toEqual([record]);
    }
    while (!(await log.scrub(200)).reachedEnd);
    expect(log.isCorrupt).toBe(false);
  }));
