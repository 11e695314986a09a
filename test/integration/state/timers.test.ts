// Keyed state in time: expiry, timers and their callbacks.

import { keyedState, stateTable } from "@varve/client/state";
import { expect, test } from "vitest";
import { type Stage, startStage } from "./stage.ts";

const run = ({ cluster, varve }: Stage, state: object, handler, options = {}) =>
  cluster.run(
    varve.pipeline({ id: "p", topics: "events", until: "end", state: keyedState(state), ...options }, handler),
  );
const sendAt = ({ send, startMs }: Stage, ...events: [key: string, second: number][]) =>
  send("events", ...events.map(([key, second]) => ({ key, value: `${second}`, timestamp: startMs + second * 1_000 })));

/** Resolves to the values of the records whose key was not in the state. */
async function deduplicate(stage: Stage, state: object): Promise<string[]> {
  const passed: string[] = [];
  await run(stage, state, (record, tx) => {
    if (tx.state.get(record.keyText())) return;
    tx.state.set(record.keyText(), true);
    passed.push(record.text());
  });
  return passed;
}

test.each([
  [undefined, []],
  ["clock", ["duplicate"]],
  ["event-time", []],
])("with expireBy %s, an outage lets %j pass", async (expireBy, expected) => {
  const stage = await startStage({ events: 1 });
  await stage.send("events", { key: "a", value: "first" });
  await deduplicate(stage, { ttlMs: 5_000, expireBy });
  await stage.send("events", { key: "a", value: "duplicate" });
  await stage.cluster.pass(60_000);
  expect(await deduplicate(stage, { ttlMs: 5_000, expireBy })).toEqual(expected);
  expect(stage.warnings).toEqual([]);
});

test("by event time, a key has expired between two events of a backlog, also for a reader outside", async () => {
  const stage = await startStage({ events: 1 });
  await sendAt(stage, ["a", -72_000], ["b", -71_999], ["a", -71_998], ["a", 0]);
  expect(await deduplicate(stage, { ttlMs: 5_000, expireBy: "event-time" })).toEqual(["-72000", "-71999", "0"]);
  expect([...(await stage.cluster.run(stateTable(stage.varve, "p")))]).toEqual([["a", true]]);
});

test.each(["clock", "event-time"])("a ttlMs that a deploy adds expires the older keys too, by %s", async (expireBy) => {
  const stage = await startStage({ events: 1 });
  const records = Array.from({ length: 10_050 }, (_, at) => ({ key: `${at}`, value: "x" }));
  await stage.send("events", ...records);
  await deduplicate(stage, {});
  await stage.send("events", records[0]);
  expect(await deduplicate(stage, { ttlMs: 5_000, expireBy })).toEqual([]);
  await stage.cluster.pass(6_000);
  await stage.send("events", records[0], records.at(-1));
  expect(await deduplicate(stage, { ttlMs: 5_000, expireBy })).toEqual(["x", "x"]);
});

test.each([1, 1_000])(
  "timers and expiries run between the records of their times, with %d records per transaction",
  async (commitRecordsMax) => {
    const stage = await startStage({ events: 1 });
    const calls: string[] = [];
    const note = (what: string, timeMs: number) => calls.push(`${(timeMs - stage.startMs) / 1_000} ${what}`);
    await sendAt(stage, ["a", 0], ["b", 1], ["c", 2], ["c", 3], ["d", 3_000]);
    const state = {
      ttlMs: 15_000,
      onTimer({ key, timeMs }, tx) {
        note(`timer ${key} sees ${tx.state.get(key)}`, timeMs);
        if (tx.state.get(key)) tx.state.setTimer(key, timeMs + 10_000);
      },
      onExpire: ({ key, value, timeMs }) => note(`expired ${key}=${value}`, timeMs),
    };
    const handler = (record, tx) => {
      const key = record.keyText();
      note(`record ${key}`, record.timestamp);
      if (tx.state.get(key)) return tx.state.clearTimer(key);
      tx.state.set(key, record.text());
      tx.state.setTimer(key, record.timestamp + 10_000);
    };
    await run(stage, state, handler, { commitRecordsMax });
    expect(calls.slice(4)).toEqual([
      "10 timer a sees 0",
      "11 timer b sees 1",
      "15 expired a=0",
      "16 expired b=1",
      "17 expired c=2",
      "20 timer a sees undefined",
      "21 timer b sees undefined",
      "3000 record d",
    ]);
  },
);

test("a failed timer is retried without its changes, and timers need their callback after a deploy", async () => {
  const stage = await startStage({ events: 1, out: 1 });
  const setTimer = (record, tx) => tx.state.setTimer(record.keyText(), record.timestamp + 1_000);
  let attempts = 0;
  const onTimer = ({ key }, tx) => {
    tx.state.set(key, (tx.state.get(key) ?? 0) + 1);
    void tx.send("out", { key, value: `${tx.state.get(key)}` });
    if (++attempts === 1) throw new Error("the service is down");
  };
  await sendAt(stage, ["a", 0], ["b", 5]);
  await expect(run(stage, {}, setTimer)).rejects.toThrow("setTimer needs");
  await run(stage, { onTimer }, setTimer, { retry: { attempts: 2 }, onError() {} });
  await sendAt(stage, ["c", 10]);
  await expect(run(stage, {}, () => {})).rejects.toThrow("pass onTimer() {}");
  await run(stage, { onTimer() {} }, () => {});
  await run(stage, {}, () => {});
  expect(await stage.lines("out")).toEqual(["a=1"]);
});

test("options that would have no effect are rejected", async () => {
  const stage = await startStage({ events: 1 });
  expect(() => keyedState({ expireBy: "clock", graceMs: 5 })).toThrow('graceMs needs expireBy: "event-time"');
  expect(() => keyedState({ expireBy: "clock", onExpire() {} })).toThrow("onExpire needs");
  expect(() => run(stage, { expireBy: "clock" }, () => {}, { time: () => 0 })).toThrow("time needs");
  expect(() => run(stage, {}, () => {}, { repartition: "yes" })).toThrow("expected true or false");
});
