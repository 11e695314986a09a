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
  const replicas = marks!.split(" ").map((mark) => ({ node: Number.parseInt(mark, 10), mark: mark.replace(/\d+/, "") }));
  const marked = (...wanted: readonly string[]) => replicas.filter(({ mark }) => wanted.includes(mark)).map(({ node }) => node);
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

function after(before: PartitionState, { down = [], draining = [], min = 2, allowsUnclean = false, change = {} }: Situation) {
  const brokerState = (node: number) => (down.includes(node) ? "down" : draining.includes(node) ? "draining" : "up");
  const rules: PartitionRules = { brokerState, minInSyncReplicas: min, allowsUnclean };
  return changedPartition(before, change, rules);
}

const situations: readonly (readonly [what: string, before: string, situation: Situation, after: string])[] = [
  ["a follower that is down leaves the set", "1* 2+ 3+ @7", { down: [3] }, "1* 2+ 3 @7"],
  ["a leader that is down is followed by the first in sync", "1* 2+ 3+ @7", { down: [1] }, "1 2* 3+ @8"],
  ["the first in sync is not the first of the replicas", "3* 1 2+ @7", { down: [3] }, "3~ 1 2* @8"],
  ["who leaves a set that is too small from then on stays eligible", "1* 2+ 3 @7", { down: [2] }, "1* 2~ 3 @7"],
  ["two that leave at once are both eligible", "1* 2+ 3+ @7", { change: { inSyncReplicas: [1] } }, "1* 2~ 3~ @7"],
  ["the last in sync leaves too when it is down, and nobody leads", "1* 2~ 3 @7", { down: [1, 2] }, "1~ 2~ 3 @8"],
  ["with nobody in sync the first eligible replica that is up leads", "1~ 2~ 3 @7", { down: [1] }, "1~ 2* 3 @8"],
  [
    "an eligible replica that joins makes the set large enough: nobody is eligible",
    "1* 2~ 3~ @7",
    { change: { inSyncReplicas: [1, 2] } },
    "1* 2+ 3 @7",
  ],
  ["where one is enough, nobody else is eligible", "1* 2+ @7", { min: 1, down: [2] }, "1* 2 @7"],
  ["a set of one that is down leaves one eligible", "1* 2 @7", { min: 1, down: [1] }, "1~ 2 @8"],
  ["it leads again when it is back, in a new epoch", "1~ 2 @8", { min: 1 }, "1* 2 @9"],
  ["fewer that must be in sync leave nobody eligible", "1* 2~ 3 @7", { min: 1 }, "1* 2 3 @7"],
  ["more that must be in sync than there are replicas are all of them", "1* 2+ @7", { min: 3, down: [2] }, "1* 2~ @7"],

  ["a replica that is only there does not lead", "1~ 2 @8", { down: [1] }, "="],
  ["but where records may be lost it does, alone", "1~ 2 3 @8", { down: [1], allowsUnclean: true }, "1~ 2* 3 @9"],
  ["or when somebody says so", "1~ 2 3 @8", { down: [1], change: { election: "unclean" } }, "1~ 2* 3 @9"],
  ["an eligible one goes before it all the same", "1 2 3~ @8", { allowsUnclean: true }, "1 2 3* @9"],

  ["a draining leader gives way to another in sync, and stays in the set", "1* 2+ 3+ @7", { draining: [1] }, "1+ 2* 3+ @8"],
  ["it does not give way to one that is draining as well", "1* 2+ @7", { draining: [1, 2] }, "="],
  ["nor to one that is only eligible", "1* 2~ @7", { draining: [1] }, "="],
  ["a draining replica leads where no other can", "1 2~ 3~ @7", { draining: [2], down: [3] }, "1 2* 3~ @8"],
  ["but after all others", "1 2~ 3~ @7", { draining: [2] }, "1 2~ 3* @8"],

  ["the leader stays while it can, whoever is preferred", "1+ 2* 3+ @7", {}, "="],
  ["the preferred replica leads when it is asked to", "1+ 2* 3+ @7", { change: { election: "preferred" } }, "1* 2+ 3+ @8"],
  ["not when it is not in sync", "1 2* 3+ @7", { change: { election: "preferred" } }, "="],
  ["not when it is draining", "1+ 2* 3+ @7", { draining: [1], change: { election: "preferred" } }, "="],

  ["a follower that has restarted catches up first", "1* 2+ 3+ @7", { change: { restarted: 3 } }, "1* 2+ 3 @7"],
  ["a leader that has restarted as well", "1* 2+ 3+ @7", { change: { restarted: 1 } }, "1 2* 3+ @8"],
  ["or it stays, where none of the others is known to run", "1* 2+ 3+ @7", { min: 1, change: { restarted: 3, staysInSync: true } }, "="],
  ["and leads on in a new epoch", "1* 2+ 3+ @7", { min: 1, change: { restarted: 1, staysInSync: true } }, "1* 2+ 3+ @8"],
  ["unless it has lost records", "1* 2+ 3+ @7", { change: { restarted: 1, staysInSync: true, lossy: 1 } }, "1 2* 3+ @8"],
  ["it stays eligible where too few are left", "1* 2+ 3 @7", { change: { restarted: 1 } }, "1~ 2* 3 @8"],
  ["the last in sync goes on, in a new epoch", "1* 2~ 3 @7", { change: { restarted: 1 } }, "1* 2~ 3 @8"],
  ["so does the only replica", "1* @7", { change: { restarted: 1 } }, "1* @8"],
  ["the one that everybody waited for leads", "1~ 2 @8", { min: 1, change: { restarted: 1 } }, "1* 2 @9"],
  ["another replica that has restarted changes nothing", "1* 2+ 3 @7", { change: { restarted: 3 } }, "="],
  ["one that has lost records is not eligible", "1* 2+ 3 @7", { change: { restarted: 2, lossy: 2 } }, "1* 2 3 @7"],
  ["nor any longer", "1~ 2~ 3 @7", { down: [1], change: { restarted: 2, lossy: 2 } }, "1~ 2 3 @7"],
  ["nor does it go on as the last in sync: another eligible one leads", "1* 2~ 3 @7", { change: { restarted: 1, lossy: 1 } }, "1 2* 3 @8"],
  ["or nobody does", "1* 2 @7", { min: 1, change: { restarted: 1, lossy: 1 } }, "1 2 @8"],
  [
    "where records may be lost, others go before it",
    "1* 2 @7",
    { min: 1, allowsUnclean: true, change: { restarted: 1, lossy: 1 } },
    "1 2* @8",
  ],
  ["but it goes before nobody", "1* @7", { allowsUnclean: true, change: { restarted: 1, lossy: 1 } }, "1* @8"],
];

test.each(situations)("%s", (_, before, situation, expected) => {
  const state = parsed(before);
  const next = after(state, situation);
  expect(next === undefined ? "=" : line(next)).toBe(expected);
  if (next === undefined) return;
  expect(next.partitionEpoch).toBe(state.partitionEpoch + 1);
  // What the rules have led to they leave alone.
  expect(after(next, { ...situation, change: {} })).toBeUndefined();
});

const moving = (replicas: readonly number[], targetReplicas: readonly number[], addingReplicas: readonly number[]) => ({
  change: { assignment: { replicas, targetReplicas, addingReplicas } },
});

test("a reassignment adds the new replicas, and drops the old ones once all new ones are in the ISR", () => {
  const begun = after(parsed("1* 2+ 3+ @7"), moving([1, 2, 3, 4, 5], [4, 5], [4, 5]))!;
  expect(line(begun)).toBe("1* 2+ 3+ 4 5 @7 > 4 5");
  const half = after(begun, { change: { inSyncReplicas: [1, 2, 3, 4] } })!;
  expect(line(half)).toBe("1* 2+ 3+ 4+ 5 @7 > 4 5");
  const done = after(half, { change: { inSyncReplicas: [1, 3, 4, 5] } })!;
  expect(line(done)).toBe("4* 5+ @8");
  expect(done).not.toHaveProperty("addingReplicas");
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
