// Redrives or discards the dead letters of a queue, a `run` group or a pipeline.

import { ClusterError } from "@varve/model";
import {
  array,
  boolean,
  deadLetterTopicName,
  discardSchema,
  integer,
  object,
  offsetNumber,
  partitionNumber,
  queueParams,
  redriveSchema,
  responses,
  restartField,
} from "@varve/rest-api";
import { chosenLettersMax, redriveJobsMax } from "../admin/limits.ts";
import { LongRequests } from "../admin/long-requests.ts";
import type { App } from "../context.ts";

const tags = ["queues"];
const choice = {
  letters: {
    ...array(
      object({ partition: partitionNumber, offset: offsetNumber }),
      "Only these, by the position of their record in the dead-letter topic. Settled ones are not counted.",
    ),
    maxItems: chosenLettersMax,
  },
  limit: integer(undefined, { default: redriveJobsMax, minimum: 1, maximum: redriveJobsMax }),
  endOffsets: array(offsetNumber, "Only those before these offsets of the dead-letter topic, one per partition."),
  dryRun: boolean("Only counts."),
  deadLetterTopic: deadLetterTopicName,
};

export function deadLetterRoutes(app: App): void {
  const redrives = new LongRequests("redrive", "Its progress is kept. Send the request again, with a lower limit.");

  app.post(
    "/v1/queues/:queue/redrive",
    {
      schema: {
        operationId: "redriveQueue",
        summary: "Put the chosen dead letters, or all, back as new jobs",
        tags,
        params: queueParams,
        body: object(
          {},
          {
            ...choice,
            restart: restartField,
            skipOrphans: boolean("Passes over dead letters from topics that the queue no longer reads."),
          },
        ),
        response: responses({ 200: redriveSchema }),
      },
    },
    async ({ caller, params, body }) => {
      const { admin } = await caller.client();
      return redrives.run(caller, (signal) => admin.queues.redrive(params.queue, { ...body, signal }));
    },
  );

  app.post(
    "/v1/queues/:queue/discard",
    {
      schema: {
        operationId: "discardDeadLetters",
        summary: "Settle the chosen dead letters, or all, without running them again",
        tags,
        params: queueParams,
        body: { ...object({}, { ...choice, all: boolean("Instead of letters.") }), examples: [{ all: true }] },
        response: responses({ 200: discardSchema }),
      },
    },
    async ({ caller, params, body: { letters, all = false, ...options } }) => {
      if (all === (letters !== undefined))
        throw new ClusterError("INVALID_REQUEST", 'give either "letters" or "all": true');
      const { queues } = (await caller.client()).admin;
      return redrives.run(caller, (signal) => queues.discard(params.queue, letters ?? "all", { ...options, signal }));
    },
  );
}
