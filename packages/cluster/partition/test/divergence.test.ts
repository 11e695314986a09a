// Divergence detection and truncation, for the KIPs' cases and random pairs of logs.

import { toOffset } from "@varve/model";
import { Random } from "@varve/sim";
import { describe, expect, test } from "vitest";
import { comparePosition, truncationFor } from "../src/divergence.ts";
import { LogInMemory } from "./log-in-memory.ts";

const log = (...epochs: readonly number[]) => new LogInMemory().fill(...epochs);
const positionOf = ({ latestEpoch, logEnd }: LogInMemory) => ({ lastEpoch: latestEpoch?.epoch, logEnd });

describe("a position", () => {
  test("at the end of the same epoch, or within it, matches", () => {
    expect(comparePosition(log(1, 1, 2, 2), positionOf(log(1, 1, 2, 2)))).toEqual({ kind: "matches" });
    expect(comparePosition(log(1, 1, 2, 2), positionOf(log(1, 1, 2)))).toEqual({ kind: "matches" });
    expect(comparePosition(log(1, 1, 2, 2), positionOf(log()))).toEqual({ kind: "matches" });
  });

  test("past the leader's end of that epoch gets that end offset", () => {
    expect(comparePosition(log(1, 2), positionOf(log(1, 1, 1)))).toEqual({ kind: "diverging", epoch: 1, endOffset: 1 });
  });

  test("in an epoch that the leader never had is told of the largest one below, also when the leader's log is longer", () => {
    expect(comparePosition(log(1, 4, 4, 4), positionOf(log(1, 3)))).toEqual({
      kind: "diverging",
      epoch: 1,
      endOffset: 1,
    });
    expect(comparePosition(log(4, 4, 4, 4), positionOf(log(1, 3)))).toEqual({
      kind: "diverging",
      epoch: undefined,
      endOffset: 0,
    });
  });

  test("below the leader's start, or of an empty log beyond its end, begins again at the leader's start", async () => {
    const leader = log(1, 1, 1, 1);
    await leader.raiseLogStart(toOffset(3));
    expect(comparePosition(leader, positionOf(log(1, 1)))).toEqual({ kind: "out-of-range", logStart: 3 });
    const beyond = log();
    await beyond.resetTo(toOffset(9));
    expect(comparePosition(leader, positionOf(beyond))).toEqual({ kind: "out-of-range", logStart: 3 });
  });
});

describe("a follower", () => {
  test("truncates to the lower of the two epoch ends", () => {
    expect(truncationFor(log(1, 1, 1, 3), { epoch: 1, endOffset: toOffset(2) })).toEqual({ kind: "truncate", end: 2 });
    expect(truncationFor(log(1, 1, 3, 3), { epoch: 1, endOffset: toOffset(4) })).toEqual({ kind: "truncate", end: 2 });
  });

  test("resets if the leader knows none of its epochs", () => {
    expect(truncationFor(log(2, 3), { epoch: undefined, endOffset: toOffset(0) })).toEqual({ kind: "reset", start: 0 });
    expect(truncationFor(log(2, 3), { epoch: 1, endOffset: toOffset(2) })).toEqual({ kind: "reset", start: 0 });
  });

  test("ignores a response that contradicts its log", () => {
    expect(truncationFor(log(1, 1), { epoch: 1, endOffset: toOffset(2) })).toBeUndefined();
    expect(truncationFor(log(1, 1), { epoch: 5, endOffset: toOffset(9) })).toBeUndefined();
  });
});

test("in random pairs of logs the follower truncates exactly to the divergence", async () => {
  for (let seed = 1; seed <= 2_000; seed += 1) {
    const random = new Random(seed, "logs");
    // Each epoch has one leader, so two logs with the same epoch at an offset agree on everything before it.
    const shared = rising(random, 0, random.integer(0, 6));
    const leader = log(...shared, ...rising(random, (shared.at(-1) ?? 0) + 1, random.integer(0, 6), 0));
    const follower = log(...shared, ...rising(random, (shared.at(-1) ?? 0) + 1, random.integer(0, 6), 1));
    for (let rounds = 0; ; rounds += 1) {
      expect(rounds, `seed ${seed}`).toBeLessThan(8);
      const comparison = comparePosition(leader, positionOf(follower));
      if (comparison.kind !== "diverging") break;
      const cut = truncationFor(follower, comparison)!;
      if (cut.kind === "truncate") await follower.truncateTo(cut.end);
      else await follower.resetTo(cut.start);
    }
    expect(follower.epochs, `seed ${seed}`).toEqual(shared);
  }
});

/** Draws `count` epochs that never decrease. Two lists with different `parity` have no epoch in common. */
function rising(random: Random, from: number, count: number, parity?: 0 | 1): number[] {
  const epochs: number[] = [];
  for (let epoch = from; epochs.length < count; epoch += random.integer(0, 2)) {
    epochs.push(parity === undefined ? epoch : 2 * epoch + parity);
  }
  return epochs;
}
