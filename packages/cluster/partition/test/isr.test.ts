// The ISR membership rule and the maximal ISR.

import { type NodeId, type Offset, toOffset } from "@varve/model";
import { describe, expect, test } from "vitest";
import { desiredIsr, type IsrView } from "../src/isr-rule.ts";
import { IsrState } from "../src/isr-state.ts";

describe("the rule", () => {
  const judge = (ends: Readonly<Record<NodeId, number>>, view: Partial<Record<keyof IsrView, unknown>> = {}) =>
    desiredIsr({
      leader: 1,
      replicas: [3, 1, 2],
      inSyncReplicas: [1, 2],
      securedEndOf: (node) => ends[node] as Offset | undefined,
      highWatermark: toOffset(10),
      epochStart: toOffset(12),
      lagThreshold: undefined,
      ...view,
    } as IsrView);

  test("lets a replica in that has reached the high watermark and the start of the epoch", () => {
    expect(judge({ 2: 20, 3: 12 })).toEqual([3, 1, 2]);
    expect(judge({ 2: 20, 3: 11 })).toEqual([1, 2]);
    expect(judge({ 2: 20, 3: 12 }, { highWatermark: toOffset(13) })).toEqual([1, 2]);
  });

  test("drops a member that lags or is silent for the lag time", () => {
    expect(judge({ 2: 14 }, { lagThreshold: toOffset(15) })).toEqual([1]);
    expect(judge({ 2: 15 }, { lagThreshold: toOffset(15) })).toEqual([1, 2]);
    expect(judge({}, { lagThreshold: toOffset(0) })).toEqual([1]);
  });

  test("allows the lag time for a new epoch and for new records", () => {
    expect(judge({})).toEqual([1, 2]);
    expect(judge({ 2: 0 })).toEqual([1, 2]);
  });
});

describe("while a proposal is pending", () => {
  test("members of both sets count", () => {
    const set = new IsrState(7, [1, 2]);
    expect(set.propose([1, 3])).toEqual({ partitionEpoch: 7, members: [1, 3] });
    expect(set.maximal).toEqual([1, 2, 3]);
    expect(set.committed).toEqual([1, 2]);
  });

  test("no second proposal is made, nor one for an unchanged ISR", () => {
    const set = new IsrState(7, [1, 2]);
    expect(set.propose([2, 1])).toBeUndefined();
    set.propose([1]);
    expect(set.propose([1, 2, 3])).toBeUndefined();
  });

  test("a rejection clears it, and an acceptance waits for the metadata", () => {
    const set = new IsrState(7, [1, 2]);
    set.handleResponse(set.propose([1, 2, 3])!, { kind: "refused" });
    expect(set.maximal).toEqual([1, 2]);
    set.handleResponse(set.propose([1, 2, 3])!, { kind: "changed", partitionEpoch: 8 });
    expect([set.maximal, set.committed]).toEqual([
      [1, 2, 3],
      [1, 2],
    ]);
    expect(set.update(8, [1, 2, 3])).toBe(true);
    expect(set.committed).toEqual([1, 2, 3]);
  });

  test("after a lost response the new member counts until the committed ISR is confirmed", () => {
    const set = new IsrState(7, [1, 2]);
    set.handleResponse(set.propose([1, 2, 3])!, { kind: "unknown" });
    expect(set.maximal).toEqual([1, 2, 3]);
    const again = set.propose([1, 2])!;
    set.handleResponse(again, { kind: "refused" });
    expect(set.maximal).toEqual([1, 2, 3]);
    set.handleResponse(set.propose([1, 2])!, { kind: "changed", partitionEpoch: 8 });
    set.update(8, [1, 2]);
    expect(set.maximal).toEqual([1, 2]);
  });

  test("a response older than the metadata is ignored", () => {
    const set = new IsrState(7, [1, 2]);
    const request = set.propose([1])!;
    set.update(8, [1, 2, 3]);
    expect(set.handleResponse(request, { kind: "unknown" })).toBe(false);
    expect(set.maximal).toEqual([1, 2, 3]);
    expect(set.update(8, [1])).toBe(false);
  });
});
