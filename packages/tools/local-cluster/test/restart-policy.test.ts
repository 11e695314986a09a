// Which exits lead to a restart, and the backoff.

import { exitCodes } from "@varve/server";
import { expect, test } from "vitest";
import {
  backoffMsMax,
  backoffMsMin,
  commandExitCodes,
  diskFailuresMax,
  diskFailuresWithinMs,
  type ProcessExit,
  RestartPolicy,
  steadyMs,
} from "../src/supervisor/restart-policy.ts";

const killed: ProcessExit = { kind: "signal", signal: "SIGKILL" };
const exit = (code: number): ProcessExit => ({ kind: "exit", code });

test("the backoff grows to a limit, and resets after a stable run", () => {
  const policy = new RestartPolicy();
  const pauses = Array.from({ length: 12 }, () => policy.after(killed, steadyMs - 1, 0));
  expect(pauses.slice(0, 3)).toEqual([1, 2, 4].map((times) => ({ kind: "again", pauseMs: times * backoffMsMin })));
  expect(pauses.at(-1)).toEqual({ kind: "again", pauseMs: backoffMsMax });
  expect(policy.after(killed, steadyMs, 0)).toEqual({ kind: "again", pauseMs: backoffMsMin });
});

test.each(["unreachable", "dataDirectory", "corrupt", "config"] as const)(
  "after %s a person has to act, and is told what it was",
  (reason) => {
    const { code, about } = exitCodes[reason];
    expect(new RestartPolicy().after(exit(code), steadyMs, 0)).toEqual({ kind: "down", why: about });
  },
);

test.each(["usage", "notFound"] as const)("a node with an invalid command line (%s) stays down", (reason) => {
  const { code, about } = commandExitCodes[reason];
  expect(new RestartPolicy().after(exit(code), 0, 0)).toEqual({ kind: "down", why: about });
});

test.each(["ok", "failed", "interrupted"] as const)("after %s it is started again", (reason) => {
  expect(new RestartPolicy().after(exit(exitCodes[reason].code), 0, 0).kind).toBe("again");
});

test("only repeated disk failures within ten minutes keep a node down", () => {
  const failed = exit(exitCodes.diskFailed.code);
  const [often, seldom] = [new RestartPolicy(), new RestartPolicy()];
  const kinds = (policy: RestartPolicy, everyMs: number) =>
    Array.from({ length: diskFailuresMax }, (_, times) => policy.after(failed, 0, times * everyMs).kind);
  expect(kinds(often, 1_000)).toEqual(["again", "again", "down"]);
  expect(kinds(seldom, diskFailuresWithinMs / 2)).toEqual(["again", "again", "again"]);
});

test("a repeatedly full disk does not keep a node down", () => {
  const policy = new RestartPolicy();
  for (let times = 0; times <= diskFailuresMax; times++)
    expect(policy.after(exit(exitCodes.diskFull.code), 0, 0).kind).toBe("again");
});
