// How `varve up` reads its ports and reports the failures of a local cluster.

import { commandExitCodes, LocalClusterError } from "@varve/local-cluster";
import { expect, test } from "vitest";
import { exitCodes } from "../src/process/exit-codes.ts";
import { failureOf } from "../src/process/failure.ts";
import { parsePortChoice } from "../src/up/port-choice.ts";

test.each(["", "no", "-1", "65536", "localhost:9092"])("--kafka-port %j is rejected", (text) => {
  expect(() => parsePortChoice("kafka", text)).toThrow("--kafka-port must be a port");
});

test("a local cluster's error keeps its exit code and advice", () => {
  const error = new LocalClusterError("denied", "data is in use", { help: "Use another directory." });
  expect(failureOf(error, "up")).toEqual({
    exitCode: 4,
    code: undefined,
    message: "data is in use",
    help: "Use another directory.",
  });
});

test("the supervisor knows the command's exit codes", () => {
  expect(commandExitCodes).toEqual({ usage: exitCodes.usage, notFound: exitCodes.notFound });
});
