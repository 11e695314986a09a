// Following metadata from remote controllers.

import type { MetadataUpdate } from "@varve/api";
import { encodeRecords, type MetadataImage, type MetadataRecord, snapshotRecords } from "@varve/metadata";
import { uuidToText } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { AppliedMetadata } from "../src/metadata/applied-metadata.ts";
import { followMetadata, stallMsMax } from "../src/metadata/metadata-follower.ts";
import { waitingMetadataBytesMax } from "../src/metadata/metadata-replay.ts";
import { machine, signal, topicId } from "./broker-rig.ts";
import { CommittedLog, connectTo, FakeVoter } from "./fake-voters.ts";

const clusterId = uuidToText(new Uint8Array(16).fill(5));
const topic = (number: number): MetadataRecord => ({ kind: "topic", topicId: topicId(number), name: `t${number}` });

interface FollowerRig {
  readonly clock: Clock;
  readonly log: CommittedLog;
  readonly voters: readonly FakeVoter[];
  /** What was followed, in force after `applyMs`. */
  readonly metadata: AppliedMetadata;
  /** Every image that was applied. */
  readonly applied: readonly MetadataImage[];
}

/** Follows three voters, of whom all know the first entry. */
async function following(
  script: (rig: FollowerRig) => Promise<void>,
  { seed = 1, delayMs = () => 1 as number, applyMs = () => 0 as number } = {},
): Promise<void> {
  const outcome = await machine(seed).run(async ({ clock, entropy, logger }) => {
    const log = new CommittedLog();
    log.append({ kind: "cluster", clusterId });
    const voters = [0, 1, 2].map(() => new FakeVoter(log, clock, delayMs));
    for (const voter of voters) voter.learn();
    const applied: MetadataImage[] = [];
    const metadata = new AppliedMetadata(async (image) => {
      await sleep(clock, applyMs());
      applied.push(image);
      return { settled: Promise.resolve() };
    });
    const lifetime = new AbortController();
    const parts = {
      clock,
      entropy,
      logger,
      clusterId,
      connect: connectTo(voters),
      controllers: { endpoints: voters.map((_, nodeId) => ({ nodeId, address: `voter-${nodeId}` })) },
      committedIndex: async () => log.index,
    };
    const over = followMetadata(parts, (image, index) => metadata.commit(image, index), lifetime.signal);
    await script({ clock, log, voters, metadata, applied });
    lifetime.abort(new Error("the test is over"));
    await over;
  });
  expect(outcome.kind).toBe("finished");
}

const recordsOf = (image: MetadataImage) => [...snapshotRecords(image)];
const followed = (voters: readonly FakeVoter[]) => voters.find(({ opened }) => opened > 0)!;

test("the metadata is followed from one controller, and from the next when that one is gone", () =>
  following(async ({ log, voters, metadata }) => {
    log.append(topic(1));
    for (const voter of voters) voter.learn();
    await metadata.waitApplied(2, signal);
    expect(voters.map(({ opened }) => opened).sort()).toEqual([0, 0, 1]);
    followed(voters).hangUp();
    log.append(topic(2));
    for (const voter of voters) voter.learn();
    await metadata.waitApplied(3, signal);
    expect(recordsOf(metadata.image)).toEqual(recordsOf(log.images[3]!));
    expect(voters.map(({ opened }) => opened).sort()).toEqual([0, 1, 1]);
  }));

test("a lagging controller does not roll the metadata back", () =>
  following(async ({ clock, log, voters, metadata }) => {
    log.append(topic(1));
    const ahead = followed(voters);
    ahead.learn();
    await metadata.waitApplied(2, signal);
    ahead.hangUp();
    await sleep(clock, 1_000);
    expect(metadata.image.topics.size).toBe(1);
  }));

test("switches away from a stalled controller, but not an idle one", () =>
  following(async ({ clock, log, voters, metadata }) => {
    await sleep(clock, 60_000);
    expect(voters.map(({ opened }) => opened).sort()).toEqual([0, 0, 1]);
    log.append(topic(1));
    const stuck = followed(voters);
    for (const voter of voters) if (voter !== stuck) voter.learn();
    await sleep(clock, 3 * stallMsMax);
    expect(metadata.image.topics.size).toBe(1);
  }));

test.each<readonly [string, readonly MetadataUpdate[]]>([
  [
    "of another cluster",
    [
      {
        kind: "snapshot",
        index: 9,
        records: encodeRecords([{ kind: "cluster", clusterId: uuidToText(new Uint8Array(16)) }, topic(1)]),
        isLast: true,
      },
    ],
  ],
  ["with a gap", [{ kind: "entry", index: 3, records: encodeRecords([topic(1)]) }]],
  [
    "with an entry among the parts of a snapshot",
    [
      { kind: "snapshot", index: 9, records: encodeRecords([topic(1)]), isLast: false },
      { kind: "entry", index: 2, records: encodeRecords([topic(1)]) },
    ],
  ],
  [
    "that arrives faster than it can be replayed",
    Array.from({ length: 70 }, () => ({
      kind: "snapshot",
      index: 9,
      records: new Uint8Array(waitingMetadataBytesMax / 64),
      isLast: false,
    })),
  ],
])("metadata %s is rejected, and another controller is tried", (_, updates) =>
  following(
    async ({ clock, voters, applied }) => {
      await sleep(clock, 10);
      for (const update of updates) followed(voters).tell(update);
      await sleep(clock, 1_000);
      expect(applied.map((image) => image.topics.size)).toEqual([0]);
      expect(voters.map(({ opened }) => opened).sort()).toEqual([0, 1, 1]);
    },
    { delayMs: () => 0 },
  ),
);

test("under random faults, applied metadata is committed, monotonic and eventually complete", async () => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const random = new Random(seed, "history");
    await following(
      async ({ clock, log, voters, metadata, applied }) => {
        let number = 1;
        for (let at = 0; at < 60; at += 1) {
          await sleep(clock, random.exponential(100));
          const topics = [...log.images.at(-1)!.topics.keys()];
          const change: MetadataRecord =
            topics.length > 0 && random.chance(0.3)
              ? { kind: "remove-topic", topicId: random.pick(topics) }
              : topic(number++);
          // Tells an image by its index.
          log.append(change, { kind: "producer-ids", nextProducerId: log.index + 1 });
          for (const voter of voters) {
            if (random.chance(0.5)) voter.learn(random.integer(voter.index, log.index));
            if (random.chance(0.05)) voter.hangUp();
          }
        }
        for (const voter of voters) voter.learn();
        await metadata.waitApplied(log.index, signal);
        const indexes = applied.map(({ nextProducerId }) => nextProducerId);
        expect(indexes, `seed ${seed}`).toEqual([...new Set(indexes)].sort((some, other) => some - other));
        for (const image of applied.slice(1)) {
          expect(recordsOf(image), `seed ${seed}`).toEqual(recordsOf(log.images[image.nextProducerId]!));
        }
      },
      { seed, delayMs: () => random.exponential(3), applyMs: () => random.exponential(20) },
    );
  }
});
