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
  followers: [],
};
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
      { 2: { commit: steady(200) } },
      { cause: "disk", evidence: "its fsyncs take 200 ms, against 3 ms on its peers" },
    ],
    [
      "a starved CPU, not the commits that it delays",
      { 2: { loopDelay: steady(30), commit: steady(200) } },
      { cause: "cpu" },
    ],
    [
      "a demoted disk that is only just within the limit",
      { 2: { commit: steady(45), demotedFor: "disk" } },
      { cause: "disk" },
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
    [
      "a distant follower, for the operator to judge",
      {
        1: {
          followers: [
            { brokerId: 2, ...steady(700) },
            { brokerId: 3, ...steady(0) },
          ],
        },
      },
      { obstacle: "inconclusive" },
    ],
  ])("names %s", (_, changes, suspect) => {
    expect(verdictOn(changes).suspects).toMatchObject([{ brokerId: 2, ...suspect }]);
  });

  const slowing = { commit: { sustainedMs: 3, peakMs: 200 } };
  test.each<[string, Changes]>([
    ["a disk is slower than its peers, but still fast", { 2: { commit: steady(45) } }],
    ["the other disks are slowing too", { 1: slowing, 2: { commit: steady(200) }, 3: slowing }],
    ["two of three disks are slow", { 2: { commit: steady(200) }, 3: { commit: steady(200) } }],
    ["the slow disk does more work", { 2: { commit: steady(200), diskBytesPerSecond: 20e6 } }],
    ["the late event loop does more work", { 2: { loopDelay: steady(30), commit: steady(90), cpuPercent: 40 } }],
    ["the other disks are idle", { 1: { commit: undefined }, 2: { commit: steady(200) }, 3: { commit: undefined } }],
    ["a single link has only just timed out", { 2: cannotReach(4_000, 3) }],
  ])("finds nothing conclusive if %s", (_, changes) => {
    expect(verdictOn(changes).suspects.filter(({ obstacle }) => obstacle !== "inconclusive")).toEqual([]);
  });

  test.each([
    ["a peer cannot be dialled", cannotReach(10_000, 1), [{ brokerId: 1, cause: "link" }]],
    ["its links work again", {}, []],
  ])("does not blame the only upgraded node for its peers' pauses, if %s", (_, links, suspects) => {
    const older = { observations: undefined, silentPeers: [], isSilentToController: false, demotedFor: undefined };
    const linkOutages = [2, 2, 1].map((brokerId) => ({ brokerId }));
    const upgraded = { ...older, id: 3, observations: { ...healthy, ...links }, linkOutages };
    expect(judgeBrokers([{ ...older, id: 1 }, { ...older, id: 2 }, upgraded], 3).suspects).toMatchObject(suspects);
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
