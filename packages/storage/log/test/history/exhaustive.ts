// Enumerates crashes before, during and after each disk operation: process kill, power loss, or
// both. Some are repeated at each operation of the following recovery.

import type { Moment } from "@varve/sim";
import { type Crashing, crashSeed, type PlannedDeath } from "./crash.ts";
import type { Step } from "./steps.ts";

/** A crash before an operation equals a crash after the previous one. */
const moments: readonly Moment[] = ["torn", "after"];

/** The kinds of crash tried at each point. */
const kinds: readonly Omit<PlannedDeath, "effect" | "moment">[] = [
  { death: "process" },
  { death: "power" },
  { death: "process", thenPower: "drop" },
];

/**
 * One in this many crash plans runs. It is below the six crashes of one operation and shares no factor with
 * them, so every operation gets a crash, and the kinds take turns.
 */
export const sampleStride = process.env.VARVE_TEST_EXHAUSTIVE === "1" ? 1 : 5;

export interface Exhausted {
  /** Those that ran. */
  readonly histories: number;
  readonly effects: number;
}

/** A history of a few steps, as the exhaustive tests run it. */
export interface ShortHistory extends Omit<Crashing, "seed" | "deaths"> {
  readonly name: string;
  readonly steps: readonly Step[];
}

/**
 * @param skipsCreation leaves out the creation of the empty store, which precedes the first step.
 * @throws {Error} with how to reproduce it, if a guarantee is broken.
 */
export async function everyDeath(history: ShortHistory, seed: number, skipsCreation = false): Promise<Exhausted> {
  const whole = await crashSeed({ ...history, seed, deaths: [] });
  const effects = whole.effects.reduce((sum, count) => sum + count, 0);
  let [plans, histories] = [0, 1];
  for (let effect = skipsCreation ? whole.creationEffects + 1 : 1; effect <= whole.effects[0]!; effect++) {
    for (const moment of moments) {
      for (const kind of kinds) {
        if (++plans % sampleStride !== 0) continue;
        await crashSeed({ ...history, seed: seed + plans, deaths: [{ effect, moment, ...kind }] });
        histories++;
      }
    }
  }
  return { histories, effects };
}

/**
 * For every `stride`-th first crash, tries each second crash up to just after the first new append.
 * @param effectsMax how many operations after the restart to try.
 */
export async function everySecondDeath(
  history: ShortHistory,
  seed: number,
  stride: number,
  effectsMax: number,
): Promise<Exhausted> {
  const whole = await crashSeed({ ...history, seed, deaths: [] });
  let [plans, histories] = [0, 1];
  for (let effect = 1; effect <= whole.effects[0]!; effect += stride) {
    const first: PlannedDeath = {
      effect,
      moment: moments[effect % moments.length]!,
      ...kinds[Math.floor(effect / stride) % kinds.length]!,
    };
    for (let second = 1; second <= effectsMax; second++) {
      plans++;
      if ((second + effect) % sampleStride !== 0) continue;
      const kind = kinds[(second + effect) % kinds.length]!;
      const moment = moments[(second * 7 + effect) % moments.length]!;
      const third: PlannedDeath = {
        effect: 1 + ((second * 5) % effectsMax),
        moment: "after",
        ...kinds[(second + 1) % kinds.length]!,
      };
      await crashSeed({
        ...history,
        seed: seed + plans,
        deaths: [first, { effect: second, moment, ...kind }, ...(second % 3 === 0 ? [third] : [])],
      });
      histories++;
    }
  }
  return { histories, effects: whole.effects[0]! };
}

/**
 * For every `stride`-th first crash, kills the process at each operation of recovery.
 * @throws {Error} unless the next recovery gives the same result.
 */
export async function recoveryAgain(history: ShortHistory, seed: number, stride: number): Promise<Exhausted> {
  const whole = await crashSeed({ ...history, seed, deaths: [] });
  let histories = 1;
  for (let effect = 1; effect <= whole.effects[0]!; effect += stride) {
    const first: PlannedDeath = {
      effect,
      moment: moments[effect % moments.length]!,
      ...kinds[Math.floor(effect / stride) % kinds.length]!,
    };
    const [, expected] = (await crashSeed({ ...history, seed, deaths: [first] })).found;
    for (let second = 1 + (effect % sampleStride); ; second += sampleStride) {
      const { found } = await crashSeed({
        ...history,
        seed,
        deaths: [first, { effect: second, moment: "after", death: "process" }],
      });
      histories++;
      // Recovery finished before the crash, so all its operations have been tried.
      if (found[1] !== undefined || found.length < 3) break;
      if (found[2] !== expected)
        throw new Error(
          `seed ${seed}, deaths at ${effect} and ${second}: recovery finds ${found[2]} after an interrupted recovery, but ${expected} otherwise`,
        );
    }
  }
  return { histories, effects: whole.effects[0]! };
}

const append = (partition: number, valueBytes = 100, records = 2, idempotent = false): Step => ({
  kind: "append",
  partition,
  records,
  valueBytes,
  idempotent,
});
const wait = (ms: number): Step => ({ kind: "wait", ms });
const settle: Step = { kind: "settle" };
const create = (partition: number, durability: "fsync" | "replicated" = "fsync"): Step => ({
  kind: "create",
  partition,
  durability,
});

/** Replaces a journaled segment, and then a closed one whose direct commit is still running. */
export const mappedTruncations: ShortHistory = {
  name: "truncations of mapped batches",
  partitions: 1,
  mapsFiles: true,
  raisesFormat: true,
  store: { tailBytesMax: 0 },
  tuning: { directBytesPerPartitionMin: 400 },
  segmentBytes: 2_500,
  steps: [
    create(0),
    settle,
    append(0),
    append(0),
    { kind: "truncate", partition: 0, back: 2 },
    settle,
    append(0, 900),
    append(0, 900),
    { kind: "truncate", partition: 0, back: 4 },
    settle,
    append(0, 900),
    wait(5),
  ],
};

/** Together these cover every kind of frame, commit and background task. */
export const shortHistories: readonly ShortHistory[] = [
  {
    name: "appends of one partition, each waiting for the one before",
    partitions: 1,
    steps: [create(0), settle, append(0), wait(3), append(0), wait(3), append(0, 300, 2, true), settle],
  },
  {
    name: "appends of two partitions that share rounds",
    partitions: 2,
    steps: [
      create(0),
      create(1),
      settle,
      append(0),
      append(1),
      wait(0.5),
      append(1),
      append(0),
      append(0),
      wait(3),
      append(1),
      settle,
    ],
  },
  {
    name: "a truncation below the recovery point, followed by appends",
    partitions: 1,
    steps: [
      create(0),
      settle,
      append(0),
      append(0),
      append(0),
      settle,
      wait(50),
      { kind: "truncate", partition: 0, back: 3 },
      settle,
      { kind: "epoch", partition: 0 },
      append(0),
      append(0),
      wait(4),
    ],
  },
  {
    name: "a truncation of frames that are still live",
    partitions: 1,
    steps: [
      create(0),
      settle,
      append(0),
      append(0),
      wait(3),
      { kind: "truncate", partition: 0, back: 1 },
      settle,
      append(0),
      wait(1),
      { kind: "truncate", partition: 0, back: 4 },
      settle,
      append(0),
      wait(3),
    ],
  },
  {
    name: "a log start raised, then a reset",
    partitions: 1,
    steps: [
      create(0),
      settle,
      append(0),
      append(0),
      wait(3),
      { kind: "raise", partition: 0, part: 2 },
      settle,
      append(0),
      { kind: "reset", partition: 0, ahead: 7 },
      settle,
      append(0),
      wait(3),
    ],
  },
  {
    name: "a truncation down to a log start in the middle of a batch",
    partitions: 1,
    steps: [
      create(0),
      settle,
      append(0, 50, 4),
      wait(3),
      { kind: "raise", partition: 0, part: 2 },
      settle,
      append(0),
      wait(3),
      { kind: "truncate", partition: 0, back: 4 },
      settle,
      append(0),
      wait(3),
    ],
  },
  {
    name: "a partition dropped and made again under the same id",
    partitions: 2,
    steps: [
      create(0),
      create(1),
      settle,
      append(0),
      append(0),
      append(1),
      wait(3),
      { kind: "drop", partition: 0 },
      settle,
      create(0),
      settle,
      append(0),
      append(1),
      wait(3),
    ],
  },
  {
    name: "direct commits between journaled ones",
    partitions: 1,
    tuning: { directBytesPerPartitionMin: 3_000, markDelayMsMax: 100, unsyncedBytesMax: 100_000 },
    segmentBytes: 100_000,
    steps: [
      create(0),
      settle,
      append(0),
      wait(3),
      append(0),
      append(0, 6_000),
      wait(1),
      // Enough to return to the journal, with frames that span sectors.
      ...Array.from({ length: 8 }, () => [append(0, 400), wait(3)]).flat(),
      append(0, 6_000),
      wait(20),
    ],
  },
  {
    name: "overlapping direct commits that roll, beside small appends",
    partitions: 3,
    tuning: { directBytesPerPartitionMin: 400 },
    segmentBytes: 3_000,
    steps: [
      create(0),
      create(1),
      create(2),
      settle,
      append(0, 900),
      append(1, 900),
      append(2),
      wait(1),
      append(0, 900),
      append(2),
      wait(20),
    ],
  },
  {
    name: "a ring that is recycled, with a partition that rests",
    partitions: 2,
    store: { journalFiles: 3, journalFileBytes: 4_096 },
    tuning: {
      firstFileBytesMax: 4_096,
      usedFilesTarget: 1,
      directBytesPerPartitionMin: 1_000_000,
      unsyncedMsMax: 5_000,
    },
    segmentBytes: 3_000,
    steps: [
      create(0),
      create(1),
      settle,
      append(1),
      wait(3),
      ...Array.from({ length: 7 }, () => [append(0, 500), wait(3)]).flat(),
      settle,
    ],
  },
  {
    name: "relaxed durability, and a change to the strict one and back",
    partitions: 1,
    steps: [
      create(0, "replicated"),
      settle,
      append(0),
      append(0),
      wait(40),
      append(0),
      { kind: "durability", partition: 0, to: "fsync" },
      settle,
      append(0),
      wait(3),
      { kind: "durability", partition: 0, to: "replicated" },
      settle,
      append(0),
      { kind: "truncate", partition: 0, back: 5 },
      settle,
      append(0),
      wait(40),
    ],
  },
  {
    name: "segments that roll, retention, and a clean restart",
    partitions: 1,
    segmentBytes: 600,
    steps: [
      create(0),
      settle,
      append(0, 150),
      append(0, 150),
      append(0, 150),
      wait(3),
      append(0, 150),
      append(0, 150),
      settle,
      { kind: "retain", partition: 0 },
      settle,
      { kind: "restart" },
      append(0, 150),
      wait(3),
    ],
  },
];
