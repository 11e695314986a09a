// The group checker flags each kind of violation and accepts the legal history closest to it.

import { beforeEach, expect, test } from "vitest";
import { GroupChecker } from "./group-checker.ts";

const a = { memberId: "a", memberEpoch: 1 };
const b = { memberId: "b", memberEpoch: 2 };
const compactedOffset = 1;
let found: string[];
let checker: GroupChecker;

beforeEach(() => {
  found = [];
  checker = new GroupChecker({
    mustDeliver: (_, offset) => offset !== compactedOffset,
    report: (violation) => found.push(violation.split(" ")[0]!),
    count: () => {},
  });
});

test("only members of one static instance may own a partition in the same epoch", () => {
  checker.assigned("t-0", a, "pod").state = "revoked";
  checker.assigned("t-0", { ...b, memberEpoch: 1 }, "pod");
  expect(found).toEqual([]);
  checker.assigned("t-1", a);
  checker.assigned("t-1", { ...b, memberEpoch: 1 });
  expect(found).toEqual(["CG1"]);
});

test("a zombie may process, but none of its later commits may be acked", () => {
  const zombie = checker.assigned("t-0", a);
  const inFlight = checker.committing("t-0", 0, a);
  checker.assigned("t-0", b);
  inFlight("acked");
  checker.delivered("t-0", 0, zombie)();
  checker.committing("t-0", 1, a)("rejected");
  expect(found).toEqual([]);
  checker.committing("t-1", 0, a)("acked");
  expect(found).toEqual(["CG1"]);
});

test("a former owner may neither finish a record nor commit", () => {
  const owner = checker.assigned("t-0", a);
  const finish = checker.delivered("t-0", 0, owner);
  owner.state = "revoked";
  checker.assigned("t-0", b);
  finish();
  checker.committing("t-0", 1, a)("acked");
  expect(found).toEqual(["CG1", "CG2"]);
});

test("an acked commit binds later fetches and later owners", () => {
  checker.delivered("t-0", 0, checker.assigned("t-0", a))();
  const concurrent = checker.fetching();
  checker.committing("t-0", 1, a)("acked");
  concurrent(new Map());
  expect(found).toEqual([]);
  checker.fetching()(new Map());
  checker.delivered("t-0", 0, checker.assigned("t-0", b));
  expect(found).toEqual(["CG4", "CG4"]);
});

test("a commit may pass a compacted record, but not an unfinished one", () => {
  const owner = checker.assigned("t-0", a);
  checker.delivered("t-0", 0, owner)();
  checker.delivered("t-0", 2, owner);
  checker.committing("t-0", 2, a);
  expect(found).toEqual([]);
  checker.committing("t-0", 3, a);
  expect(found).toEqual(["CG5"]);
});
