// How frames determine a log's trusted position, replayed appends and start offset.

import type { Offset } from "@varve/model";
import { expect, test } from "vitest";
import { Fold, type KnownPartition, type RecoveryPlan } from "../../src/journal/fold.ts";
import type { Frame, RecoveryPoint } from "../../src/journal/frame.ts";

const key = "AAAAAAAAAAAAAAAAAAAAAA-0";
const offset = (value: number) => value as Offset;
const fresh: KnownPartition = { incarnation: 1, recoveryPoint: undefined, start: undefined };
const mark = (end: number, covers: number): RecoveryPoint => ({
  position: { offset: offset(end), segmentBase: offset(0), bytes: end * 100 },
  coveredLsn: covers,
});

type Written =
  | { kind: "append" }
  | { kind: "truncate"; end: number }
  | { kind: "reset" | "start"; start: number }
  | { kind: "mark"; recoveryPoint: RecoveryPoint }
  | { kind: "create" | "drop" };

/** Frames from lsn 2 on, all of one commit. */
function fold(
  known: KnownPartition | undefined,
  frames: readonly Written[],
  firstLsn = 2,
): { readonly fold: Fold; readonly outcome: RecoveryPlan | undefined } {
  const folded = new Fold(new Map(known === undefined ? [] : [[key, known]]));
  frames.forEach((frame, index) => {
    const common = { lsn: firstLsn + index, commit: 2, key };
    if (frame.kind === "append")
      folded.add({ ...common, kind: "append", segmentBase: offset(0), batches: new Uint8Array(0) });
    else folded.add({ ...common, leaderEpoch: 0, ...frame } as unknown as Frame);
  });
  return { fold: folded, outcome: folded.outcomes().get(key) };
}

test("without frames or a recovery point, the log is scanned from its start", () => {
  expect(fold(fresh, []).outcome).toEqual({
    kind: "present",
    trusted: { kind: "offset", offset: 0 },
    resetAt: undefined,
    logStart: 0,
    isBounded: false,
    lastLsn: 1,
  });
});

test("only appends after the recovery point are replayed", () => {
  const { fold: folded, outcome } = fold({ ...fresh, recoveryPoint: mark(5, 3) }, [
    { kind: "append" },
    { kind: "append" },
    { kind: "append" },
  ]);
  expect(outcome).toMatchObject({
    trusted: { kind: "position", position: { offset: 5 } },
    isBounded: true,
    lastLsn: 4,
  });
  expect([2, 3, 4].map((lsn) => folded.redo().limit(key, lsn))).toEqual([
    undefined,
    undefined,
    Number.POSITIVE_INFINITY,
  ]);
});

test("appends queued between a sync and its mark frame stay live", () => {
  const { fold: folded, outcome } = fold(fresh, [
    { kind: "append" },
    { kind: "append" },
    { kind: "mark", recoveryPoint: mark(5, 2) },
  ]);
  expect(outcome).toMatchObject({ trusted: { kind: "position", position: { offset: 5 } }, isBounded: true });
  expect([2, 3].map((lsn) => folded.redo().limit(key, lsn))).toEqual([undefined, Number.POSITIVE_INFINITY]);
});

test("without live frames, the tail after the recovery point is adopted", () => {
  expect(fold(fresh, [{ kind: "append" }, { kind: "mark", recoveryPoint: mark(5, 2) }]).outcome).toMatchObject({
    isBounded: false,
  });
});

test("an older recovery point does not replace a newer one", () => {
  const { outcome } = fold({ ...fresh, recoveryPoint: mark(9, 1) }, [{ kind: "mark", recoveryPoint: mark(5, 1) }]);
  expect(outcome).toMatchObject({ trusted: { position: { offset: 9 } } });
});

test("a later truncation limits or cancels an append's replay", () => {
  const { fold: folded, outcome } = fold({ ...fresh, recoveryPoint: mark(5, 1) }, [
    { kind: "append" },
    { kind: "append" },
    { kind: "truncate", end: 7 },
    { kind: "append" },
  ]);
  expect(outcome).toMatchObject({ trusted: { kind: "position", position: { offset: 5 } }, isBounded: true });
  expect([2, 3, 5].map((lsn) => folded.redo().limit(key, lsn))).toEqual([7, 7, Number.POSITIVE_INFINITY]);
});

test("a truncation below the recovery point becomes the trusted end", () => {
  const { fold: folded, outcome } = fold({ ...fresh, recoveryPoint: mark(50, 1) }, [
    { kind: "append" },
    { kind: "truncate", end: 20 },
    { kind: "append" },
  ]);
  expect(outcome).toMatchObject({ trusted: { kind: "offset", offset: 20 }, resetAt: undefined, isBounded: true });
  expect([2, 4].map((lsn) => folded.redo().limit(key, lsn))).toEqual([undefined, Number.POSITIVE_INFINITY]);
});

test("a reset makes earlier frames obsolete and moves both ends", () => {
  const { fold: folded, outcome } = fold(
    { ...fresh, recoveryPoint: mark(50, 1), start: { offset: offset(10), lsn: 1 } },
    [{ kind: "append" }, { kind: "reset", start: 7 }, { kind: "append" }],
  );
  expect(outcome).toMatchObject({ trusted: { kind: "offset", offset: 7 }, resetAt: 7, logStart: 7, isBounded: true });
  expect([2, 4].map((lsn) => folded.redo().limit(key, lsn))).toEqual([undefined, Number.POSITIVE_INFINITY]);
});

test("only a reset lowers the log start, and a newer checkpoint wins", () => {
  expect(
    fold(fresh, [
      { kind: "start", start: 5 },
      { kind: "start", start: 3 },
    ]).outcome,
  ).toMatchObject({ logStart: 5 });
  expect(fold({ ...fresh, start: { offset: offset(9), lsn: 2 } }, [{ kind: "start", start: 5 }]).outcome).toMatchObject(
    { logStart: 9 },
  );
  expect(
    fold({ ...fresh, start: { offset: offset(9), lsn: 2 } }, [{ kind: "append" }, { kind: "reset", start: 4 }]).outcome,
  ).toMatchObject({ logStart: 4 });
});

test("a raised log start alone does not say where the log ends", () => {
  expect(fold(fresh, [{ kind: "start", start: 5 }]).outcome).toMatchObject({
    isBounded: false,
    trusted: { kind: "offset", offset: 0 },
  });
});

test("a recreated partition ignores the state of its previous incarnation", () => {
  const known: KnownPartition = { incarnation: 6, recoveryPoint: mark(80, 3), start: { offset: offset(40), lsn: 4 } };
  const { fold: folded, outcome } = fold(known, [
    { kind: "append" },
    { kind: "truncate", end: 3 },
    { kind: "start", start: 2 },
    { kind: "drop" },
    { kind: "create" },
    { kind: "append" },
  ]);
  expect(outcome).toEqual({
    kind: "present",
    trusted: { kind: "offset", offset: 0 },
    resetAt: undefined,
    logStart: 0,
    isBounded: true,
    lastLsn: 7,
  });
  expect([2, 7].map((lsn) => folded.redo().limit(key, lsn))).toEqual([undefined, Number.POSITIVE_INFINITY]);
});

test("a dropped partition is gone whether or not its directory remains", () => {
  expect(fold(fresh, [{ kind: "append" }, { kind: "drop" }]).outcome).toEqual({ kind: "gone" });
  const without = fold(undefined, [{ kind: "append" }, { kind: "drop" }, { kind: "create" }]).fold;
  expect([[...without.dropped], [...without.missing]]).toEqual([[key], []]);
});

test("frames without a directory or a drop mean that the partition is missing", () => {
  expect([...fold(undefined, [{ kind: "create" }, { kind: "append" }]).fold.missing]).toEqual([key]);
  expect([...fold(undefined, [{ kind: "create" }]).fold.missing]).toEqual([]);
});
