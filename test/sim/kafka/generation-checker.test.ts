// The classic group checker reports each planted anomaly, and accepts what Kafka allows.

import { expect, test } from "vitest";
import { GenerationChecker } from "./generation-checker.ts";

const dynamic = { generationId: 1, memberId: "app-1" };
const fixed = { generationId: 1, memberId: "host-1" };

/** Runs `act` on a stable group that the static member leads. @returns the violated invariants. */
function violated(act: (checker: GenerationChecker) => void): readonly string[] {
  const ids: string[] = [];
  const checker = new GenerationChecker(["host"], (violation) => ids.push(violation.split(" ")[0]!));
  for (const [partition, member] of [dynamic, fixed].entries()) {
    checker.joined(member, fixed.memberId);
    checker.synced(member, [partition]);
  }
  act(checker);
  return ids;
}

test("a generation has one leader, which a static member remains across a restart", () => {
  expect(violated((checker) => checker.joined(dynamic, "app-1"))).toEqual(["K3"]);
  expect(violated((checker) => checker.joined({ ...fixed, memberId: "host-2" }, "host-2"))).toEqual([]);
});

test("assignments neither overlap nor change within a generation", () => {
  expect(violated((checker) => checker.synced({ ...dynamic, memberId: "app-2" }, [1]))).toEqual(["K3"]);
  expect(violated((checker) => checker.synced(dynamic, [2]))).toEqual(["K3"]);
});

test.for([
  ["an earlier generation", { ...dynamic, generationId: 2 }],
  ["a replaced static member", { ...fixed, memberId: "host-2" }],
] as const)("a commit of %s is acked only if it was already in flight", ([, successor]) => {
  const ids = violated((checker) => {
    const inFlight = checker.committing(fixed, 1);
    checker.joined(successor, successor.memberId);
    inFlight.settle("acked");
    checker.committing(fixed, 1).settle("acked");
  });
  expect(ids).toEqual(["CG2"]);
});

test.for([
  ["acked", ["CG4"]],
  ["rejected", ["CG2"]],
  ["unknown", []],
] as const)("fetching a superseded commit whose outcome was %s violates %j", ([outcome, expected]) => {
  const ids = violated((checker) => {
    const first = checker.committing(dynamic, 0);
    if (outcome !== "unknown") first.settle(outcome);
    checker.committing(dynamic, 0).settle("acked");
    checker.fetching()(0, first.offset);
  });
  expect(ids).toEqual(expected);
});

test("convergence needs every member and a new commit for every partition", () => {
  violated((checker) => {
    checker.committing(dynamic, 0).settle("acked");
    const whyNot = checker.converging(2, [0, 1]);
    checker.committing(fixed, 1).settle("acked");
    expect(whyNot()).toContain("partitions [0]");
    checker.committing(dynamic, 0).settle("acked");
    expect(whyNot()).toBeUndefined();
    expect(checker.converging(3, [])()).toContain("2 of 3 members");
  });
});
