// The pure functions that judge the brokers, and choose which of them to demote.

import type { NodeObservations, Suspect } from "@varve/api";
import type { Demotion } from "@varve/model";
import { describe, expect, test } from "vitest";
import { type PlanInput, planDemotions } from "../src/degraded/demotion-plan.ts";
import type { ObservedBroker } from "../src/degraded/observed-broker.ts";
import { judgeBrokers } from "../src/degraded/verdict.ts";

type Changes = Record<number, Partial<NodeObservations> & Pick<Partial<ObservedBroker>, "demotedFor">>;

const steady = (ms: number) => ({ sustainedMs: ms, peakMs: ms });
const healthy: NodeObservations = {
  commit: steady(3),
  pendingCommitMs: 0,
  loopDelay: steady(1),
  cpuPercent: 10,
  diskBytesPerSecond: 1e6,
  failingLinks: [],
  commitWaits: [],
};
/** A leader's report that commits wait this long for each of the brokers, by id. */
const waitsFor = (waitsMs: Record<number, number>, baseMs = 5) => ({
  commitWaits: Object.entries(waitsMs).map(([id, ms]) => ({
    brokerId: Number(id),
    ...steady(ms),
    baseMs,
    seconds: 20,
  })),
});
const cannotReach = (failingMs: number, ...ids: number[]) => ({
  failingLinks: ids.map((brokerId) => ({ brokerId, failingMs, timeoutMs: 3_000 })),
});

/** Judges three brokers on controller 1. */
function verdictOn(changes: Changes) {
  const brokers = [1, 2, 3].map((id) => ({
    id,
    observations: { ...healthy, ...changes[id] },
    silentPeers: [],
    isSilentToController: false,
    demotedFor: changes[id]?.demotedFor,
  }));
  return judgeBrokers(brokers, 1);
}

describe("a verdict", () => {
  test.each<[string, Changes, Partial<Suspect>]>([
    [
      "a slow disk",
      { 1: waitsFor({ 2: 197 }), 2: { commit: steady(200) } },
      {
        cause: "disk",
        evidence:
          "commits wait 197 ms for it, and take 5 ms without it; its fsyncs take 200 ms, against 3 ms on its fastest peer",
      },
    ],
    [
      "a leader that waits for its own disk",
      { 2: { ...waitsFor({ 2: 197 }), commit: steady(200) } },
      { cause: "disk" },
    ],
    [
      "a starved CPU, not the fsyncs that it delays",
      { 1: waitsFor({ 2: 70 }), 2: { loopDelay: steady(65), commit: steady(75) } },
      { cause: "cpu" },
    ],
    [
      "a slow disk while all nodes are short of CPU",
      {
        1: { ...waitsFor({ 2: 200 }, 60), loopDelay: steady(50) },
        2: { loopDelay: steady(60), commit: steady(260) },
        3: { loopDelay: steady(50) },
      },
      { cause: "disk" },
    ],
    [
      "the end of a failing link that a third node waits for",
      { 1: waitsFor({ 2: 100 }), 2: cannotReach(6_000, 3) },
      { cause: "link", evidence: "probes from it to node 3 have failed for 6 s" },
    ],
    ["a wrong clock", { 2: { clockErrorMs: -7_200_000 } }, { evidence: "its clock is 2 hours behind the majority's" }],
    [
      "the node that no peer can dial",
      { 1: cannotReach(3_000, 2), 3: cannotReach(1_000, 2) },
      { evidence: "probes from nodes 1, 3 to it have failed for 3 s" },
    ],
    ["the node that reaches no peer, not those peers", { 2: cannotReach(3_000, 1, 3) }, { cause: "link" }],
    [
      "the end of a cut link that is not the controller",
      { 1: cannotReach(5_000, 2), 2: cannotReach(5_000, 1) },
      { cause: "link" },
    ],
    [
      "the end of a cut link that is demoted already",
      { 2: { ...cannotReach(5_000, 3), demotedFor: "link" } },
      { cause: "link" },
    ],
  ])("names %s", (_, changes, suspect) => {
    const { suspects } = verdictOn(changes);
    expect(suspects).toMatchObject([{ brokerId: 2, ...suspect }]);
    expect(suspects[0]!.obstacle).toBeUndefined();
  });

  test.each<[string, Changes, Suspect["cause"]]>([
    ["a wait that is not worth a replica", { 1: waitsFor({ 2: 40 }), 2: { commit: steady(45) } }, "disk"],
    ["a distant follower", { 1: waitsFor({ 2: 400, 3: 0 }) }, "link"],
    [
      "a distant node, and not of the followers that it finds slow",
      { 1: waitsFor({ 2: 400, 3: 0 }), 2: waitsFor({ 1: 400, 3: 400 }), 3: waitsFor({ 1: 0, 2: 400 }) },
      "link",
    ],
    ["a slow disk that no leader can compare", { 2: { commit: steady(200) } }, "disk"],
    [
      "a slow disk that does more work",
      { 1: waitsFor({ 2: 197 }), 2: { commit: steady(200), diskBytesPerSecond: 20e6 } },
      "disk",
    ],
    [
      "a late event loop that does more work",
      { 1: waitsFor({ 2: 70 }), 2: { loopDelay: steady(65), cpuPercent: 20 } },
      "cpu",
    ],
  ])("only warns of %s", (_, changes, cause) => {
    expect(verdictOn(changes).suspects).toMatchObject([{ brokerId: 2, cause, obstacle: "inconclusive" }]);
  });

  test.for([
    { waitMs: 40, named: [] },
    { waitMs: 60, named: [2] },
  ])("allows an only follower the time of a round trip: %j", ({ waitMs, named }) => {
    const commitWaits = waitsFor({ 2: waitMs, 3: 0 }, 15).commitWaits.map((wait) => ({ ...wait, hasOnePeer: true }));
    const leader = { commitWaits, loopDelay: steady(5), roundTrip: steady(5) };
    expect(verdictOn({ 1: leader }).suspects.map(({ brokerId }) => brokerId)).toEqual(named);
  });

  test.for([
    { peerLimit: 7, obstacle: "inconclusive" },
    { peerLimit: 100, obstacle: undefined },
    { peerLimit: undefined, obstacle: undefined },
  ])("demotes a node at its CPU quota only if a peer has a larger one: %j", ({ peerLimit, obstacle }) => {
    const { suspects } = verdictOn({
      1: { ...waitsFor({ 2: 70 }), cpuPercent: 5, cpuLimitPercent: 7 },
      2: { loopDelay: steady(65), cpuPercent: 7, cpuLimitPercent: 7 },
      3: { cpuPercent: 5, cpuLimitPercent: peerLimit },
    });
    expect(suspects).toMatchObject([{ brokerId: 2, cause: "cpu" }]);
    expect(suspects[0]!.obstacle).toBe(obstacle);
  });

  test("keeps a node demoted at a wait that would not demote it", () => {
    const obstacleFor = (demotedFor: "disk" | undefined) =>
      verdictOn({ 1: waitsFor({ 2: 150 }, 60), 2: { commit: steady(45), demotedFor } }).suspects[0]!.obstacle;
    expect(obstacleFor(undefined)).toBe("inconclusive");
    expect(obstacleFor("disk")).toBeUndefined();
  });

  const slowDisk = { commit: steady(200) };
  test.each<[string, Changes]>([
    ["a wait is short", { 1: waitsFor({ 2: 20 }, 1), 2: { commit: steady(22) } }],
    ["commits are slow without the node too", { 1: waitsFor({ 2: 200 }, 150) }],
    ["all disks are slow", { 1: slowDisk, 2: slowDisk, 3: slowDisk }],
    ["each leader waits for its follower", { 1: waitsFor({ 2: 80 }), 2: waitsFor({ 3: 80 }), 3: waitsFor({ 1: 80 }) }],
    ["the other disks are idle", { 1: { commit: undefined }, 2: slowDisk, 3: { commit: undefined } }],
    ["a single link has only just timed out", { 2: cannotReach(4_000, 3) }],
  ])("names no node if %s", (_, changes) => {
    expect(verdictOn(changes).suspects).toEqual([]);
  });

  test("judges the nodes that report nothing by their leaders' reports", () => {
    const older = { observations: undefined, silentPeers: [], isSilentToController: false, demotedFor: undefined };
    const upgraded = { ...older, id: 3, observations: { ...healthy, ...cannotReach(10_000, 1) } };
    expect(judgeBrokers([{ ...older, id: 1 }, { ...older, id: 2 }, upgraded], 3).suspects).toMatchObject([
      { brokerId: 1, cause: "link" },
    ]);
  });

  test("leaves two slow disks of three to the operator", () => {
    expect(verdictOn({ 2: { commit: steady(200) }, 3: { commit: steady(200) } }).suspects).toMatchObject([
      { brokerId: 2, cause: "disk", obstacle: "inconclusive" },
      { brokerId: 3, cause: "disk", obstacle: "inconclusive" },
    ]);
  });

  test("counts the nodes that are about to report the same fault as troubled", () => {
    expect(verdictOn({ 2: { stall: "stalled" }, 3: { pendingCommitMs: 2_000 } }).troubled).toEqual([2, 3]);
  });
});

describe("a plan for three nodes", () => {
  const demotion = (cause: Demotion["cause"]): Demotion => ({
    cause,
    evidence: "",
    quietMs: 10_000,
    isRecalled: false,
  });
  const suspect = (brokerId: number, cause: Demotion["cause"]): Suspect => ({ brokerId, cause, evidence: "" });
  /** @param demotedFor the cause for which broker 3 is demoted. */
  const plan = (demotedFor: Demotion["cause"] | undefined, input: Partial<PlanInput>) =>
    planDemotions({
      brokers: [1, 2, 3].map((id) => ({
        id,
        isFenced: false,
        ...(id === 3 && demotedFor && { demotion: demotion(demotedFor) }),
      })),
      suspects: [],
      obstacle: undefined,
      isWidespread: false,
      isAnyStopping: false,
      hasRecovered: () => false,
      nextQuietMs: () => 10_000,
      ...input,
    });

  test("demotes no second slow node", () => {
    const { changes, suspects } = plan("disk", { suspects: [suspect(2, "cpu")] });
    expect(changes.size).toBe(0);
    expect(suspects).toMatchObject([{ brokerId: 2, obstacle: "no-minority" }]);
  });

  test("readmits a slow node in order to demote one that stops writes", () => {
    const { changes } = plan("disk", { suspects: [suspect(2, "stall"), suspect(3, "disk")] });
    expect(Object.fromEntries(changes)).toStrictEqual({ 2: demotion("stall"), 3: undefined });
  });

  test("neither counts nor ends an operator's demotion", () => {
    const { changes } = plan("operator", { suspects: [suspect(2, "link")], hasRecovered: () => true });
    expect(Object.fromEntries(changes)).toStrictEqual({ 2: demotion("link") });
    expect(plan("operator", { obstacle: "disabled" }).changes.size).toBe(0);
  });

  test("demotes no node during a widespread fault", () => {
    expect(plan(undefined, { suspects: [suspect(2, "stall")], isWidespread: true }).changes.size).toBe(0);
  });

  test("recalls a demoted node for another's shutdown, unless it stops writes", () => {
    expect(plan("stall", { isAnyStopping: true }).changes.get(3)?.isRecalled).toBe(true);
    expect(plan("stall", { isAnyStopping: true, suspects: [suspect(3, "stall")] }).changes.size).toBe(0);
  });
});
