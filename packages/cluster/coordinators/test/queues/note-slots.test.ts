// Notes under reused keys reach every copy of the log, however far it lags behind compaction.

import { uuidToText } from "@varve/model";
import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { noteKinds } from "../../src/queues/coordinator/records.ts";
import { queueMachine } from "../../src/queues/coordinator/state.ts";

const partition = { topicId: uuidToText(new Uint8Array(16).fill(7)), partition: 0 };

function notesOf({ ledger }) {
  const notes = {};
  for (const groupId of ledger.groups.keys())
    for (const kind of noteKinds)
      for (const [offset, { timeMs }] of ledger.partition({ groupId, ...partition })[kind])
        notes[`${groupId} ${kind} ${offset}`] = timeMs;
  return notes;
}

test("a copy that resumes in a compacted log has the live notes, also across the upgrade", () => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const random = new Random(seed);
    const state = queueMachine.initial();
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
      }
    }
    expect(notesOf(state)).toEqual(expected);
    const latest = new Set(new Map(log.map((stored) => [String(stored.key), stored])).values());
    for (const copied of [0, random.below(log.length), random.below(log.length)]) {
      const copy = queueMachine.initial();
      for (const [at, stored] of log.entries())
        if (at < copied || latest.has(stored)) queueMachine.replay(copy, queueMachine.decode(stored));
      expect(notesOf(copy), `seed ${seed}`).toEqual(expected);
    }
  }
});
