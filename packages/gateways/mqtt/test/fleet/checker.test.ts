// The MQTT checker reports each kind of violation, and nothing that the protocol allows.

import { expect, test } from "vitest";
import { MqttChecker } from "./checker.ts";

function checkerWith(topic: string, qos: 1 | 2, outcomes: readonly boolean[]) {
  const reports: string[] = [];
  const checker = new MqttChecker((invariant, what) => reports.push(`${invariant}: ${what}`));
  for (const isAcked of outcomes) checker.sending(topic, qos)[1](isAcked);
  return { checker, reports };
}

test("only an acknowledged message counts as missing", () => {
  const { checker } = checkerWith("data/a", 1, [false, true]);
  expect(checker.missing("ann", "data/")).toBe("ann lacks data/a 1");
  checker.received("ann", 1, "data/a", 1);
  expect(checker.missing("ann", "data/")).toBeUndefined();
});

test("a repeat is a violation only with QoS 2 on both sides", () => {
  const { checker, reports } = checkerWith("data/a", 2, [true]);
  for (const _ of [1, 2]) checker.received("ann", 1, "data/a", 0);
  for (const _ of [1, 2]) checker.received("bob", 2, "data/a", 0);
  expect(reports).toEqual(["M2: bob got data/a 0 twice"]);
});

test("a repeat may arrive late, but a first delivery may not", () => {
  const { checker, reports } = checkerWith("data/a", 1, [true, true]);
  for (const sequence of [0, 1, 0]) checker.received("ann", 1, "data/a", sequence);
  for (const sequence of [1, 0]) checker.received("bob", 1, "data/a", sequence);
  for (const name of ["ann", "bob"]) checker.checkOrder(name);
  expect(reports).toEqual(["M1: bob got data/a 0 after 1"]);
});

test("a retained message must be at least the last acknowledged one", () => {
  const { checker } = checkerWith("data/a", 1, [true, true, false]);
  const problems = ["0", "1", "2"].map((value) => checker.whyRetainedIsStale("data/", new Map([["data/a", value]])));
  expect(problems).toEqual(["data/a retains 0, but 1 was acknowledged", undefined, undefined]);
});
