// When a node is started again: docs/operations.md, "Exit codes", and a pause that grows.

import { exitCodes } from "@varve/server";
import { expect, test } from "vitest";
import { exitCodes as commandExitCodes } from "../src/exit-codes.ts";
import {
  diskFailuresMax,
  diskFailuresWithinMs,
  type End,
  pauseMsMax,
  pauseMsMin,
  RestartPolicy,
  steadyMs,
} from "../src/supervisor/restart-policy.ts";

const killed: End = { kind: "signal", signal: "SIGKILL" };
const exit = (code: number): End => ({ kind: "exit", code });

test("each start that does not last makes the next pause longer, up to a bound, and one that lasts makes it short again", () => {
  const policy = new RestartPolicy();
  const pauses = Array.from({ length: 12 }, () => policy.after(killed, steadyMs - 1, 0));
  expect(pauses.slice(0, 3)).toEqual([1, 2, 4].map((times) => ({ kind: "again", pauseMs: times * pauseMsMin })));
  expect(pauses.at(-1)).toEqual({ kind: "again", pauseMs: pauseMsMax });
  expect(policy.after(killed, steadyMs, 0)).toEqual({ kind: "again", pauseMs: pauseMsMin });
});

test.each(["unreachable", "dataDirectory", "corrupt", "config"] as const)(
  "after %s a person has to act, and is told what it was",
  (reason) => {
    const { code, about } = exitCodes[reason];
    expect(new RestartPolicy().after(exit(code), steadyMs, 0)).toEqual({ kind: "down", why: about });
  },
);

test.each(["usage", "notFound"] as const)("after a command line that is wrong (%s) a person has to act, too", (reason) => {
  const { code, about } = commandExitCodes[reason];
  expect(new RestartPolicy().after(exit(code), 0, 0)).toEqual({ kind: "down", why: about });
});

test.each(["ok", "failed", "interrupted"] as const)("after %s it is started again", (reason) => {
  expect(new RestartPolicy().after(exit(exitCodes[reason].code), 0, 0).kind).toBe("again");
});

test("a disk that fails again and again within ten minutes keeps its node down, one that fails now and then does not", () => {
  const failed = exit(exitCodes.diskFailed.code);
  const [often, seldom] = [new RestartPolicy(), new RestartPolicy()];
  const kinds = (policy: RestartPolicy, everyMs: number) =>
    Array.from({ length: diskFailuresMax }, (_, times) => policy.after(failed, 0, times * everyMs).kind);
  expect(kinds(often, 1_000)).toEqual(["again", "again", "down"]);
  expect(kinds(seldom, diskFailuresWithinMs / 2)).toEqual(["again", "again", "again"]);
});

test("a disk that is full again and again keeps no node down", () => {
  const policy = new RestartPolicy();
  for (let times = 0; times <= diskFailuresMax; times++) expect(policy.after(exit(exitCodes.diskFull.code), 0, 0).kind).toBe("again");
});
