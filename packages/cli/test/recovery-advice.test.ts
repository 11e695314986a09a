// The exit codes and advice of a failed `replay run`, `backup create` or `topic restore`.

import { ClusterError } from "@varve/model";
import { ReplayError } from "@varve/replay";
import { expect, test } from "vitest";
import { withCreateAdvice } from "../src/commands/backup/reporting.ts";
import { rethrow, throwUnlessResumable } from "../src/commands/replay/errors.ts";
import { selectTopic } from "../src/commands/topic/topic-restore.ts";
import { failureOf } from "../src/failures/failure.ts";

const outcomeOf = (error: Error, handle: (error: unknown) => void) =>
  Promise.reject(error)
    .catch(handle)
    .catch((thrown) => failureOf(thrown, "replay run"));

test("a batch that the target rejects exits with 6 and keeps its error code", async () => {
  const error = new ClusterError("INVALID_TIMESTAMP", "old", { cause: new ReplayError("rejected", "old") });
  expect(await outcomeOf(error, rethrow)).toMatchObject({ exitCode: 6, code: "INVALID_TIMESTAMP" });
});

test("a replay resumes after a timeout, but needs a restart after its topic was deleted", async () => {
  expect(await outcomeOf(new ClusterError("REQUEST_TIMED_OUT", "slow"), throwUnlessResumable)).toBeUndefined();
  expect(await outcomeOf(new ClusterError("UNKNOWN_TOPIC_ID", "gone"), throwUnlessResumable)).toMatchObject({
    exitCode: 3,
    code: "UNKNOWN_TOPIC_ID",
    help: expect.stringContaining("--restart"),
  });
});

test("archived topics with the same id are told apart by their cluster", () => {
  const topics = ["east", "west"].map((clusterId) => ({
    name: "orders",
    topicId: "id",
    clusterId,
    partitionCount: 1,
    writtenAtMs: 0,
    problem: "",
  }));
  for (const wanted of ["orders", "id"]) expect(() => selectTopic(topics, wanted)).toThrow("such as east/id");
  expect(selectTopic(topics, "west/id")).toBe(topics[1]);
});

test("the advice on unreadable source records names flags of the command that failed", async () => {
  const error = new ClusterError("CORRUPT_MESSAGE", "object not found");
  expect(await outcomeOf(error, withCreateAdvice)).toMatchObject({
    exitCode: 1,
    help: expect.stringContaining("--topics"),
  });
  expect(await outcomeOf(error, rethrow)).toMatchObject({ exitCode: 1, help: expect.stringContaining("--from") });
});
