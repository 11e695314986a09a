// Handling of a decision that produces an invalid record.

import { runAtOnce } from "@varve/model";
import { expect, test } from "vitest";
import { submission } from "../src/submission.ts";
import { clusterOf, topicIdOf } from "./images.ts";
import { patient } from "./platform.ts";

test("an invalid record is not written and fails only its own request", async () => {
  const partition = {
    kind: "partition",
    topicId: topicIdOf(1),
    partition: 0,
    replicas: [1],
    inSyncReplicas: [1],
    eligibleReplicas: [],
  } as const;
  const record = { ...partition, targetReplicas: [], leader: 1, leaderEpoch: -1, partitionEpoch: 0 };
  const { submission: request, response } = submission(() => ({ records: [record], response: "done" }), patient);
  expect(runAtOnce(request.decide(clusterOf(1)))).toEqual([]);
  request.respond();
  await expect(response).rejects.toMatchObject({
    code: "UNKNOWN_SERVER_ERROR",
    message: expect.stringContaining("leader_epoch"),
  });
});
