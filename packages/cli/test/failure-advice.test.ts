// The advice that the CLI prints with a cluster's error.

import { ChangeError } from "@varve/client";
import { ClusterError } from "@varve/model";
import { expect, test } from "vitest";
import { failureOf } from "../src/failures/failure.ts";

test.each(["NOT_CONTROLLER", "REQUEST_TIMED_OUT", "LEADER_NOT_AVAILABLE", "OFFSET_NOT_AVAILABLE"] as const)(
  "%s, which a lost quorum causes, points to the health command",
  (code) => {
    expect(failureOf(new ClusterError(code, "failed"), "topic create")?.help).toContain("`varve cluster health`");
  },
);

test("only a change with an unknown outcome says how to check it, and that a repeat is safe", () => {
  const failure = (outcome: "unknown" | "refused") =>
    failureOf(new ChangeError("REQUEST_TIMED_OUT", "failed", outcome), "topic create");
  expect(failure("unknown")).toMatchObject({
    exitCode: 5,
    code: "REQUEST_TIMED_OUT",
    help: expect.stringMatching(/`varve topic describe <topic>`.* Repeating the command is safe/),
  });
  expect(failure("refused")?.help).not.toContain("varve topic describe");
});
