// ISR, ELR and leader transitions. In images.ts notation, `1* 2+ 3~ 4 @7` has leader 1 in epoch 7,
// 2 in the ISR, 3 in the ELR and 4 in neither.

import type { PartitionState } from "@varve/metadata";
import { expect, test } from "vitest";
import { changedPartition, type PartitionChange, type PartitionRules } from "../src/decide/partition-change.ts";
import { line } from "./images.ts";

/** The state that `line` would write so. */
function parsed(text: string): PartitionState {
  const [state, target = ""] = text.split(" > ");
  const [marks, epoch] = state!.split(" @");
  const replicas = marks!
    .split(" ")
    .map((mark) => ({ node: Number.parseInt(mark, 10), mark: mark.replace(/\d+/, "") }));
  const marked = (...wanted: readonly string[]) =>
    replicas.filter(({ mark }) => wanted.includes(mark)).map(({ node }) => node);
  return {
    replicas: replicas.map(({ node }) => node),
    inSyncReplicas: marked("*", "+"),
    eligibleReplicas: marked("~"),
    targetReplicas: target === "" ? [] : target.split(" ").map(Number),
    leader: marked("*")[0],
    leaderEpoch: Number(epoch),
    partitionEpoch: 3,
  };
}

interface Situation {
  readonly down?: readonly number[];
  readonly draining?: readonly number[];
  /** 2 where nothing is said. */
  readonly min?: number;
  readonly allowsUnclean?: boolean;
  readonly change?: PartitionChange;
}

function after(
  before: PartitionState,
  { down = [], draining = [], min = 2, allowsUnclean = false, change = {} }: Situation,
) {
  const brokerState = (node: number) => (down.includes(node) ? "down" : draining.includes(node) ? "draining" : "up");
  const rules: PartitionRules = { brokerState, minInSyncReplicas: min, allowsUnclean };
  return changedPartition(before, change, rules);
}

const situations: readonly (readonly [what: string, before: string, situation: Situation, after: string])[] = [
  ["a follower that is down leaves the ISR", "1* 2+ 3+ @7", { down: [3] }, "1* 2+ 3 @7"],
  ["the first ISR member replaces a leader that is down", "1* 2+ 3+ @7", { down: [1] }, "1 2* 3+ @8"],
  ["the election skips a replica outside the ISR", "3* 1 2+ @7", { down: [3] }, "3~ 1 2* @8"],
  ["a replica whose exit takes the ISR below the minimum joins the ELR", "1* 2+ 3 @7", { down: [2] }, "1* 2~ 3 @7"],
  [
    "two replicas that leave the ISR together both join the ELR",
    "1* 2+ 3+ @7",
    { change: { inSyncReplicas: [1] } },
    "1* 2~ 3~ @7",
  ],
  ["the partition is leaderless when its last ISR member is down", "1* 2~ 3 @7", { down: [1, 2] }, "1~ 2~ 3 @8"],
  ["the first live ELR member leads when the ISR is empty", "1~ 2~ 3 @7", { down: [1] }, "1~ 2* 3 @8"],
  [
    "the ELR is cleared when the ISR reaches the minimum",
    "1* 2~ 3~ @7",
    { change: { inSyncReplicas: [1, 2] } },
    "1* 2+ 3 @7",
  ],
  ["the ELR stays empty with a minimum ISR of one", "1* 2+ @7", { min: 1, down: [2] }, "1* 2 @7"],
  ["a sole ISR member that is down joins the ELR", "1* 2 @7", { min: 1, down: [1] }, "1~ 2 @8"],
  ["an ELR member that returns leads in a new epoch", "1~ 2 @8", { min: 1 }, "1* 2 @9"],
  ["lowering the minimum ISR clears the ELR", "1* 2~ 3 @7", { min: 1 }, "1* 2 3 @7"],
  ["the minimum ISR is capped at the replica count", "1* 2+ @7", { min: 3, down: [2] }, "1* 2~ @7"],

  ["a replica outside the ISR and ELR does not lead", "1~ 2 @8", { down: [1] }, "="],
  [
    "unclean election makes such a replica the sole ISR member",
    "1~ 2 3 @8",
    { down: [1], allowsUnclean: true },
    "1~ 2* 3 @9",
  ],
  [
    "an operator can request an unclean election",
    "1~ 2 3 @8",
    { down: [1], change: { election: "unclean" } },
    "1~ 2* 3 @9",
  ],
  ["an ELR member is preferred to an unclean election", "1 2 3~ @8", { allowsUnclean: true }, "1 2 3* @9"],

  [
    "a draining leader hands over to an ISR member and stays in the ISR",
    "1* 2+ 3+ @7",
    { draining: [1] },
    "1+ 2* 3+ @8",
  ],
  ["a draining leader does not hand over to a draining replica", "1* 2+ @7", { draining: [1, 2] }, "="],
  ["a draining leader does not hand over to an ELR member", "1* 2~ @7", { draining: [1] }, "="],
  ["a draining replica leads where no other can", "1 2~ 3~ @7", { draining: [2], down: [3] }, "1 2* 3~ @8"],
  ["a draining replica is elected last", "1 2~ 3~ @7", { draining: [2] }, "1 2~ 3* @8"],

  ["a healthy leader stays even if it is not the preferred replica", "1+ 2* 3+ @7", {}, "="],
  [
    "the preferred replica leads when it is asked to",
    "1+ 2* 3+ @7",
    { change: { election: "preferred" } },
    "1* 2+ 3+ @8",
  ],
  ["a preferred replica outside the ISR is not elected", "1 2* 3+ @7", { change: { election: "preferred" } }, "="],
  [
    "a draining preferred replica is not elected",
    "1+ 2* 3+ @7",
    { draining: [1], change: { election: "preferred" } },
    "=",
  ],

  ["a follower that has restarted catches up first", "1* 2+ 3+ @7", { change: { restarted: 3 } }, "1* 2+ 3 @7"],
  ["a restarted leader leaves the ISR", "1* 2+ 3+ @7", { change: { restarted: 1 } }, "1 2* 3+ @8"],
  [
    "a restarted follower stays in the ISR if no other replica is known to run",
    "1* 2+ 3+ @7",
    { min: 1, change: { restarted: 3, staysInSync: true } },
    "=",
  ],
  [
    "a restarted leader that stays in the ISR leads in a new epoch",
    "1* 2+ 3+ @7",
    { min: 1, change: { restarted: 1, staysInSync: true } },
    "1* 2+ 3+ @8",
  ],
  [
    "a restarted leader that lost records leaves the ISR regardless",
    "1* 2+ 3+ @7",
    { change: { restarted: 1, staysInSync: true, lossy: 1 } },
    "1 2* 3+ @8",
  ],
  [
    "a restarted leader joins the ELR if the ISR falls below the minimum",
    "1* 2+ 3 @7",
    { change: { restarted: 1 } },
    "1~ 2* 3 @8",
  ],
  [
    "the last ISR member leads in a new epoch after a restart",
    "1* 2~ 3 @7",
    { change: { restarted: 1 } },
    "1* 2~ 3 @8",
  ],
  ["the only replica leads in a new epoch after a restart", "1* @7", { change: { restarted: 1 } }, "1* @8"],
  ["a restarted ELR member leads a leaderless partition", "1~ 2 @8", { min: 1, change: { restarted: 1 } }, "1* 2 @9"],
  ["another replica that has restarted changes nothing", "1* 2+ 3 @7", { change: { restarted: 3 } }, "="],
  [
    "a replica that lost records does not join the ELR",
    "1* 2+ 3 @7",
    { change: { restarted: 2, lossy: 2 } },
    "1* 2 3 @7",
  ],
  [
    "a replica that lost records leaves the ELR",
    "1~ 2~ 3 @7",
    { down: [1], change: { restarted: 2, lossy: 2 } },
    "1~ 2 3 @7",
  ],
  [
    "an ELR member replaces a last ISR member that lost records",
    "1* 2~ 3 @7",
    { change: { restarted: 1, lossy: 1 } },
    "1 2* 3 @8",
  ],
  [
    "the partition is leaderless if its last ISR member lost records and the ELR is empty",
    "1* 2 @7",
    { min: 1, change: { restarted: 1, lossy: 1 } },
    "1 2 @8",
  ],
  [
    "unclean election prefers replicas that lost no records",
    "1* 2 @7",
    { min: 1, allowsUnclean: true, change: { restarted: 1, lossy: 1 } },
    "1 2* @8",
  ],
  [
    "unclean election picks a replica that lost records as a last resort",
    "1* @7",
    { allowsUnclean: true, change: { restarted: 1, lossy: 1 } },
    "1* @8",
  ],
];

test.each(situations)("%s", (_, before, situation, expected) => {
  const state = parsed(before);
  const next = after(state, situation);
  expect(next === undefined ? "=" : line(next)).toBe(expected);
  if (next === undefined) return;
  expect(next.partitionEpoch).toBe(state.partitionEpoch + 1);
  // Applying the rules again changes nothing.
  expect(after(next, { ...situation, change: {} })).toBeUndefined();
});

const moving = (replicas: readonly number[], targetReplicas: readonly number[], addingReplicas: readonly number[]) => ({
  change: { assignment: { replicas, targetReplicas, addingReplicas } },
});

test("a reassignment adds the new replicas, and drops the old ones once all new ones are in the ISR, and verified", () => {
  const begun = after(parsed("1* 2+ 3+ @7"), moving([1, 2, 3, 4, 5], [4, 5], [4, 5]))!;
  expect(line(begun)).toBe("1* 2+ 3+ 4 5 @7 > 4 5");
  const half = after(begun, { change: { inSyncReplicas: [1, 2, 3, 4] } })!;
  expect(line(half)).toBe("1* 2+ 3+ 4+ 5 @7 > 4 5");
  expect(after(half, { change: { isVerified: true } })).toBeUndefined();
  const copied = after(half, { change: { inSyncReplicas: [1, 3, 4, 5] } })!;
  expect(line(copied)).toBe("1* 2 3+ 4+ 5+ @7 > 4 5");
  const done = after(copied, { change: { isVerified: true } })!;
  expect(line(done)).toBe("4* 5+ @8");
  expect(done).not.toHaveProperty("addingReplicas");
});

test("a move ends while a replica that stays is down, unless min ISR needs the one that leaves", () => {
  const copied = { change: { inSyncReplicas: [1, 2, 4], isVerified: true as const }, down: [3] };
  expect(line(after(after(parsed("1* 2+ 3 @7"), moving([1, 2, 3, 4], [4, 2, 3], [4]))!, copied)!)).toBe("4* 2+ 3 @8");
  const alone = after(parsed("1* 2 3 @7"), moving([1, 2, 3, 4], [4, 2, 3], [4]))!;
  expect(line(after(alone, { change: { inSyncReplicas: [1, 4], isVerified: true }, down: [2, 3] })!)).toBe(
    "1* 2 3 4+ @7 > 4 2 3",
  );
});

test("a move that only drops replicas ends once it is verified, and all that stay are in sync", () => {
  const begun = after(parsed("1* 2+ 3+ @7"), moving([1, 2, 3], [2, 3], []))!;
  expect(line(after(begun, { change: { isVerified: true } })!)).toBe("2* 3+ @8");
  expect(line(after(begun, { change: { isVerified: true }, down: [3] })!)).toBe("1* 2+ 3 @7 > 2 3");
});

test("a replica with a lost log is elected last until it rejoins the ISR", () => {
  const lost = after(parsed("1* 2 3 @7"), { min: 1, change: { restarted: 1, lossy: 1, isLogLost: true } })!;
  expect([line(lost), lost.lostReplicas]).toEqual(["1 2 3 @8", [1]]);
  expect(line(after(lost, { min: 1, change: { election: "unclean" } })!)).toBe("1 2* 3 @9");
  const alone = after(lost, { min: 1, down: [2, 3], change: { election: "unclean" } })!;
  expect(line(alone)).toBe("1* 2 3 @9");
  expect(alone).not.toHaveProperty("lostReplicas");
});

test("a reassignment to the same replicas only reorders them", () => {
  expect(line(after(parsed("1* 2+ 3+ @7"), moving([1, 2, 3], [3, 2, 1], []))!)).toBe("3+ 2+ 1* @7");
});

test("a partition of one replica takes writes while it gets two more, and needs two in sync from then on", () => {
  const begun = after(parsed("1* @7"), moving([1, 2, 3], [1, 2, 3], [2, 3]))!;
  // The effective min ISR is still 1, so a departing replica does not join the ELR.
  const left = after(after(begun, { change: { inSyncReplicas: [1, 2] } })!, { down: [2] })!;
  expect(line(left)).toBe("1* 2 3 @7 > 1 2 3");
  const done = after(left, { change: { inSyncReplicas: [1, 2, 3] } })!;
  expect(line(done)).toBe("1* 2+ 3+ @7");
  expect(line(after(done, { change: { inSyncReplicas: [1] } })!)).toBe("1* 2~ 3~ @7");
});
