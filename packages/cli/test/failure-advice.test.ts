// The advice that the CLI prints with a cluster's error.

import { ClusterError } from "@varve/model";
import { expect, test } from "vitest";
import { failureOf } from "../src/process/failure.ts";

test.each(["NOT_CONTROLLER", "REQUEST_TIMED_OUT", "LEADER_NOT_AVAILABLE", "OFFSET_NOT_AVAILABLE"] as const)(
  "%s, which a lost quorum causes, points to the health command",
  (code) => {
    expect(failureOf(new ClusterError(code, "failed"), "topic create")?.help).toContain("`varve cluster health`");
  },
);
