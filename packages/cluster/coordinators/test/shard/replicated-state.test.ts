// The runtime, with a list of strings as its state and a log that commits on command.

import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import { nodeCompression as compression } from "@varve/runtime/node";
import { diskOnly } from "@varve/sim";
import { expect, test } from "vitest";
import { commitTimeoutMs, ReplicatedState } from "../../src/shard/index.ts";

const machine = {
  initial: () => [],
  replay: (state, record) => state.push(record),
  encode: (record) => ({ key: Buffer.from(record), value: null }),
  decode: ({ key }) => Buffer.from(key).toString(),
};

const withStore = (body) => () =>
  diskOnly({ seed: 1, turn: () => new Promise(setImmediate) }).run(async ({ clock }) => {
    const appends = [];
    const log = {
      append: (batch, done) => appends.push({ batch, done }),
      readAll: () => appends.map(({ batch }) => batch),
    };
    const load = () => ReplicatedState.load({ clock, compression }, log, machine);
    const store = await load();
    const settled = [];
    const track = (promise) =>
      promise.then(
        (value) => settled.push(value),
        (error) => settled.push(error.code),
      );
    const write = (records, canSplit) => track(store.execute(() => ({ records, response: "ok", canSplit })));
    await body({ store, log, appends, load, settled, track, write, pass: (ms = 1) => sleep(clock, ms) });
  });

test(
  "writes of one turn share a batch, and writes, reads and rejections wait for its commit",
  withStore(async ({ store, appends, settled, track, write, pass, load }) => {
    write(["a"]);
    track(store.read((state) => state.join()));
    track(
      store.read(() => {
        throw new ClusterError("NON_EMPTY_GROUP", "has a");
      }),
    );
    write(["b"]);
    await pass();
    write(["c"]);
    await pass();
    expect([appends.length, settled]).toEqual([2, []]);
    appends[0].done();
    await pass();
    expect(settled).toEqual(["ok", "a", "NON_EMPTY_GROUP", "ok"]);
    expect((await load()).state).toEqual(["a", "b", "c"]);
  }),
);

test(
  "a failed append rejects held and later requests",
  withStore(async ({ appends, settled, write, pass }) => {
    write(["a"]);
    await pass();
    write(["b"]);
    appends[0].done({ code: "NOT_LEADER_OR_FOLLOWER", message: "deposed" });
    write(["c"]);
    await pass();
    expect(settled).toEqual(Array(3).fill("NOT_COORDINATOR"));
    expect(appends).toHaveLength(1);
  }),
);

test(
  "a write that never commits closes the state",
  withStore(async ({ store, settled, write, pass }) => {
    write(["a"]);
    await pass(commitTimeoutMs + 10);
    expect([settled, store.signal.aborted]).toEqual([["NOT_COORDINATOR"], true]);
  }),
);

test(
  "each write has the whole commit timeout, and an idle state stays open",
  withStore(async ({ store, appends, write, pass }) => {
    write(["a"]);
    await pass();
    appends[0].done();
    await pass(2 * commitTimeoutMs);
    write(["b"]);
    await pass(commitTimeoutMs / 2);
    write(["c"]);
    appends[1].done();
    await pass(commitTimeoutMs - 10);
    expect(store.signal.aborted).toBe(false);
    await pass(20);
    expect(store.signal.aborted).toBe(true);
  }),
);

test(
  "an unwritable log rejects writes and still serves reads",
  withStore(async ({ store, log, settled, write }) => {
    log.unwritable = { code: "NOT_ENOUGH_REPLICAS", message: "1 of 2" };
    await write(["a"]);
    expect(settled).toEqual(["COORDINATOR_NOT_AVAILABLE"]);
    expect(await store.read((state) => state.length)).toBe(0);
  }),
);

test(
  "an oversized decision needs canSplit, and uncommitted bytes cause backpressure",
  withStore(async ({ store, appends, settled, write, pass }) => {
    const records = Array(17).fill("x".repeat(1_000_000));
    await write(records);
    expect([settled, store.state]).toEqual([["MESSAGE_TOO_LARGE"], []]);
    write(records, true);
    await pass();
    expect(appends).toHaveLength(17);
    expect(() => store.accept(["a"])).toThrow("too many writes");
  }),
);

test(
  "a load's steps grow with the other work between them, up to a bound",
  withStore(async ({ log, write, pass }) => {
    write(Array.from({ length: 25_600 }, (_, at) => `${at}`));
    await pass();
    /** Loads 200 ms of records, and returns the longest time between two turns that each take `turnMs`. */
    async function longestStepMs(turnMs: number) {
      let [nowMs, resumedMs, longestMs] = [0, 0, 0];
      const defer = (resume) => {
        longestMs = Math.max(longestMs, nowMs - resumedMs);
        nowMs += turnMs;
        resumedMs = nowMs;
        resume();
      };
      const clock = { monotonicMs: () => nowMs, defer };
      await ReplicatedState.load({ clock, compression }, log, { ...machine, replay: () => (nowMs += 1 / 128) });
      return longestMs;
    }
    expect(await longestStepMs(0)).toBe(2);
    expect(await longestStepMs(20)).toBe(20);
    expect(await longestStepMs(1_000)).toBe(50);
  }),
);
