// Notes under reused keys reach every copy of the log, however far it lags behind compaction.

import { uuidToText } from "@varve/model";
import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { noteKinds } from "../../src/queues/coordinator/records.ts";
import { resultsOf } from "../../src/queues/coordinator/shard-spiller.ts";
import { queueMachine } from "../../src/queues/coordinator/state.ts";
import { deferOutcome, replayOutcome } from "../../src/queues/ledger/deferred-outcomes.ts";
import { Scratch } from "../../src/queues/spill/scratch.ts";
import { MemoryScratchPorts } from "./memory-scratch.ts";

const partition = { topicId: uuidToText(new Uint8Array(16).fill(7)), partition: 0 };

function notesOf({ ledger }) {
  const notes = {};
  for (const groupId of ledger.groups.keys())
    for (const kind of noteKinds)
      for (const [offset, timeMs] of ledger.partition({ groupId, ...partition })[kind].oldestFirst())
        notes[`${groupId} ${kind} ${offset}`] = timeMs;
  return notes;
}

/** Returns a function that spills all of a state's notes. */
function spilling(state, scratch = new Scratch(new MemoryScratchPorts())) {
  const pages = scratch.newPages();
  const { index, maps } = resultsOf(state);
  return () => {
    for (const map of [index, ...maps()]) map.spill(pages);
  };
}

test.each([0, 24, 768, 769, 4_096, 4_097, 200_000])("a result of %i bytes is read back from disk", (length) => {
  const state = queueMachine.initial();
  const scratch = new Scratch(new MemoryScratchPorts());
  const store = (offset, value) => {
    const record = { kind: "outcome", key: { groupId: "g", ...partition, offset }, value };
    queueMachine.replay(state, state.slots.translate([record])[0]);
  };
  const notes = ["json", "bytes", "error"].map((format, at) => ({
    format,
    timeMs: 1_000 - at,
    bytes: Uint8Array.from({ length }, (_, index) => at + index / 7),
  }));
  for (const [offset, note] of notes.entries()) store(offset, note);
  const spill = spilling(state, scratch);
  for (const _ of notes) spill();
  expect(resultsOf(state).memory()).toEqual({ heapBytes: 0, bufferBytes: 0 });
  const { outcome } = state.ledger.partition({ groupId: "g", ...partition });
  for (const [offset, { format, timeMs, bytes }] of notes.entries()) {
    expect(outcome.get(offset)).toMatchObject({ format, timeMs });
    expect(Buffer.compare(outcome.get(offset).bytes, bytes)).toBe(0);
  }
  expect([...outcome.oldestFirst()].map(([offset]) => offset)).toEqual([2, 1, 0]);
  for (const offset of notes.keys()) store(offset, null);
  expect(scratch.bytes).toBe(0);
});

test("a copy that resumes in a compacted log has the live notes, also across the upgrade", () => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const random = new Random(seed);
    const state = queueMachine.initial();
    const spill = spilling(state);
    const expected = {};
    const log = [];
    for (let step = 0; step < 80; step += 1) {
      const records = Array.from({ length: random.integer(1, 4) }, () => {
        const key = { groupId: random.pick(["g", "h"]), ...partition, offset: random.below(4) };
        const kind = random.pick([...noteKinds]);
        const value = random.chance(0.5) ? null : { format: "json", timeMs: step, bytes: Uint8Array.of(49) };
        expected[`${key.groupId} ${kind} ${key.offset}`] = value?.timeMs;
        return { kind, key, value };
      });
      // Below feature level 8, each note was stored under a key of its own.
      for (const record of step > 20 ? state.slots.translate(records) : records) {
        log.push(queueMachine.encode(record));
        queueMachine.replay(state, record);
        if (random.chance(0.2)) spill();
      }
    }
    expect(notesOf(state)).toEqual(expected);
    const latest = new Set(new Map(log.map((stored) => [String(stored.key), stored])).values());
    for (const copied of [0, random.below(log.length), random.below(log.length)]) {
      const copy = queueMachine.initial();
      const spillCopy = spilling(copy);
      for (const [at, stored] of log.entries()) {
        if (at < copied || latest.has(stored)) queueMachine.replay(copy, queueMachine.decode(stored));
        if (random.chance(0.2)) spillCopy();
      }
      expect(notesOf(copy), `seed ${seed}`).toEqual(expected);
    }
  }
});

test("a load that defers outcomes has the live notes, also if notes change before its second pass has ended", () => {
  for (let seed = 1; seed <= 200; seed += 1) {
    const random = new Random(seed);
    const expected = {};
    const log = [];
    const change = (state, isAllowed = (_name) => true) => {
      const key = { groupId: random.pick(["g", "h"]), ...partition, offset: random.below(6) };
      const kind = random.pick(["outcome", ...noteKinds]);
      const name = `${key.groupId} ${kind} ${key.offset}`;
      if (!isAllowed(name)) return;
      const value = random.chance(0.5) ? null : { format: "json", timeMs: log.length, bytes: Uint8Array.of(49) };
      expected[name] = value?.timeMs;
      const [record] = state.slots.translate([{ kind, key, value }]);
      log.push(queueMachine.encode(record));
      queueMachine.replay(state, record);
    };
    const first = queueMachine.initial();
    for (let step = 0; step < 60; step += 1) change(first);
    const [state, tail, kept] = [queueMachine.initial(), random.below(20), { ...expected }];
    const spill = spilling(state);
    for (const [at, stored] of log.entries()) {
      const bytesLeft = at < log.length - tail ? Number.POSITIVE_INFINITY : 0;
      if (!deferOutcome(state, { ...stored, timestamp: 0, bytesLeft }))
        queueMachine.replay(state, queueMachine.decode(stored));
    }
    for (const stored of [...log]) {
      replayOutcome(state, stored);
      if (random.chance(0.2)) spill();
      // The ledger changes no stored outcome meanwhile.
      if (random.chance(0.5)) change(state, (name) => !name.includes("outcome") || kept[name] === undefined);
    }
    state.ledger.deferred.clear();
    expect(notesOf(state), `seed ${seed}`).toEqual(expected);
    for (let step = 0; step < 20; step += 1) change(state);
    const successor = queueMachine.initial();
    for (const stored of log) queueMachine.replay(successor, queueMachine.decode(stored));
    expect(notesOf(state), `seed ${seed}`).toEqual(expected);
    expect(notesOf(successor), `seed ${seed}`).toEqual(expected);
  }
});
