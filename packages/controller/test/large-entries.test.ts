// An entry that changes thousands of partitions is applied in time slices, on every controller.

import { encodeRecords, type MetadataImage, type MetadataRecord, snapshotRecords } from "@varve/metadata";
import type { Entry } from "@varve/raft";
import type { Clock } from "@varve/runtime";
import { busyClock } from "@varve/sim";
import { expect, test } from "vitest";
import { fenceBroker } from "../src/decide/fence-broker.ts";
import { DecisionLoop } from "../src/decision-loop.ts";
import { Delivery } from "../src/quorum/delivery.ts";
import { Snapshots } from "../src/snapshots.ts";
import { StateMachine } from "../src/state-machine.ts";
import { clusterOf, newTopic, withTopics } from "./images.ts";
import { inProcess, patient } from "./platform.ts";
import { ScriptedLog } from "./scripted-log.ts";

const partitionCount = 3_000;
const image = withTopics(clusterOf(1, 2, 3), 10_000, newTopic("wide", { partitionCount }));
const records: readonly MetadataRecord[] = [...snapshotRecords(image)];

/** A loop that calls `onTurn` whenever it yields. */
function loopOn(clock: Clock, onTurn: (state: StateMachine, log: ScriptedLog) => void) {
  const [log, state] = [new ScriptedLog(), new StateMachine()];
  const busy = busyClock(clock, () => onTurn(state, log));
  const loop = new DecisionLoop(log, state, busy, { committed() {}, leadership() {}, batchCommitted() {} });
  return { loop, log, state, busy };
}

test("a standby controller yields while it replays, and shows the entry all at once", () =>
  inProcess(async ({ clock }) => {
    const seen: string[] = [];
    const { loop, state, busy } = loopOn(clock, ({ committed, committedIndex }) => {
      seen.push(`${committedIndex} ${committed.partitionCount}`);
    });
    const entry = { index: 1, term: 1, content: { kind: "payload", bytes: encodeRecords(records) } };
    await new Delivery(busy, loop).commit([entry as Entry]);
    expect(seen.length).toBeGreaterThan(10);
    expect(new Set(seen)).toEqual(new Set(["0 0"]));
    expect([state.committedIndex, state.recordsSinceSnapshot]).toEqual([1, records.length]);
    expect([...snapshotRecords(state.committed)].slice(-partitionCount)).toEqual(records.slice(-partitionCount));
  }));

test("the active controller yields while it accepts, and the next decision sees the result", () =>
  inProcess(async ({ clock }) => {
    let turnsBefore = 0;
    const { loop, log, state } = loopOn(clock, ({ accepted }) => {
      if (accepted.partitionCount === 0) turnsBefore += 1;
    });
    await log.start(loop);
    const large = loop.submit(() => ({ records, response: "done" }), patient);
    const next = loop.submit((after) => ({ records: [], response: after.partitionCount }), patient);
    expect(await Promise.all([large, next])).toEqual(["done", partitionCount]);
    expect(turnsBefore).toBeGreaterThan(10);
    expect(state.committed.partitionCount).toBe(partitionCount);
  }));

test("a controller that is deposed between two slices writes and keeps nothing", () =>
  inProcess(async ({ clock }) => {
    const { loop, log, state } = loopOn(clock, (_, deposed) => {
      if (deposed.term === 1) deposed.lose(2, false);
    });
    await log.start(loop);
    const large = loop.submit(() => ({ records, response: "done" }), patient);
    await expect(large).rejects.toMatchObject({ code: "NOT_CONTROLLER" });
    await loop.close();
    expect([log.entries, state.accepted.partitionCount]).toEqual([[], 0]);
  }));

test.each([false, true])(
  "the active controller yields while it decides on every partition (deposed: %s)",
  (isDeposed) =>
    inProcess(async ({ clock }) => {
      let isDeciding = false;
      let turns = 0;
      const { loop, log, state } = loopOn(clock, () => {
        if (!isDeciding) return;
        turns += 1;
        if (isDeposed && log.term === 1) log.lose(2, false);
      });
      await log.start(loop);
      await loop.submit(() => ({ records, response: undefined }), patient);
      const fencing = loop.readOrSubmit(function* (before) {
        isDeciding = true;
        const decision = yield* fenceBroker(before, 1, 1);
        isDeciding = false;
        return decision;
      }, patient);
      const next = loop.submit((after) => ({ records: [], response: after.brokers.get(1)!.isFenced }), patient);
      expect(await Promise.allSettled([fencing, next])).toMatchObject(
        isDeposed
          ? [{ reason: { code: "NOT_CONTROLLER" } }, { reason: { code: "NOT_CONTROLLER" } }]
          : [{ value: partitionCount }, { value: true }],
      );
      await loop.close();
      expect(turns).toBeGreaterThan(1);
      expect(state.accepted.brokers.get(1)!.isFenced).toBe(!isDeposed);
    }),
);

const narrowTopics = Array.from({ length: 2_000 }, (_, at) => newTopic(`topic-${at}`));
const halfCreated = withTopics(clusterOf(1, 2, 3), 10_000, ...narrowTopics.slice(0, 1_000));
const creation: readonly MetadataRecord[] = [
  ...snapshotRecords(withTopics(halfCreated, 20_000, ...narrowTopics.slice(1_000))),
];
const newDefault: readonly MetadataRecord[] = [
  { kind: "setting", resourceType: "cluster", resourceName: "", key: "log.retention.ms", value: "5" },
];

function countHeirs({ topics }: MetadataImage): number {
  return [...topics.values()].filter(({ config }) => config["retention.ms"] === 5).length;
}

test.each(["active", "standby"])("the %s controller yields while a default reaches many topics", (role) =>
  inProcess(async ({ clock }) => {
    const seen: number[] = [];
    const { loop, log, state, busy } = loopOn(clock, ({ accepted }) => seen.push(countHeirs(accepted)));
    const delivery = new Delivery(busy, loop);
    const apply = (index: number, records: readonly MetadataRecord[]) =>
      role === "active"
        ? loop.submit(() => ({ records, response: undefined }), patient)
        : delivery.commit([{ index, term: 1, content: { kind: "payload", bytes: encodeRecords(records) } } as Entry]);
    if (role === "active") await log.start(loop);
    await apply(1, creation);
    seen.length = 0;
    await apply(2, newDefault);
    expect(seen.filter((heirs) => heirs === 0).length).toBeGreaterThan(4);
    expect(countHeirs(state.committed)).toBe(narrowTopics.length);
  }),
);

test("a snapshot is due after 8 MiB of entries, however few records they have", () =>
  inProcess(async ({ clock, logger }) => {
    const [log, state] = [new ScriptedLog(), new StateMachine()];
    const snapshots = new Snapshots(log, state, clock, logger, 1_000);
    async function snapshotsAfter(bytes: number) {
      state.accept([], 1, clusterOf(1));
      state.commit({ index: state.committedIndex + 1, term: 1, payload: new Uint8Array(bytes) });
      snapshots.maybeSnapshot();
      await new Promise<void>((resolve) => clock.setTimer(1_000, resolve));
      return log.snapshots.length;
    }
    expect(await snapshotsAfter(8_000_000)).toBe(0);
    expect(await snapshotsAfter(400_000)).toBe(1);
    expect(await snapshotsAfter(400_000)).toBe(1);
  }));
