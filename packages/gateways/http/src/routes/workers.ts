// A worker's routes: take jobs from a queue, and acknowledge them. The node keeps no state between the two.

import { acknowledgeJobs, decodeReceipt, encodeReceipt, takeJobs } from "@varve/gateway";
import { ClusterError, deadLetterCauseLengthMax } from "@varve/model";
import {
  array,
  int32Max,
  integer,
  noContent,
  object,
  queueParams,
  recordRef,
  responses,
  type Static,
  serialized,
  text,
  topicName,
  valueFormat,
} from "@varve/rest-api";
import { anySignal } from "@varve/runtime";
import { sendJobs } from "../admin/job-list.ts";
import { jobsPerRequestMax, takeWaitMsMax } from "../admin/limits.ts";
import type { App, AppContext } from "../context.ts";
import { HttpError, statusOf } from "../problem.ts";
import { whenSent } from "../request-end.ts";

const takeSchema = {
  operationId: "takeJobs",
  summary: "Lock and return jobs; the first take creates the queue",
  tags: ["queues"],
  params: queueParams,
  body: object(
    { topic: topicName },
    {
      limit: integer(undefined, { default: 1, minimum: 1, maximum: jobsPerRequestMax }),
      waitMs: integer("How long to wait if there is no job.", { default: 0, minimum: 0, maximum: takeWaitMsMax }),
      from: text("Where the queue starts in a topic that is new to it.", { enum: ["start", "end"], default: "start" }),
      values: valueFormat,
    },
  ),
  response: responses({
    200: serialized(
      object({
        jobs: array(
          object({
            receipt: text("Acknowledges this delivery, at any node."),
            deliveryCount: integer("1 for the first delivery."),
            lockMs: integer("Without an acknowledgement, the job returns to the queue after this long."),
            record: recordRef,
          }),
        ),
      }),
    ),
  }),
};

const acksSchema = {
  operationId: "acknowledgeJobs",
  summary: "Finish, release or reject jobs, or renew their locks",
  tags: ["queues"],
  params: queueParams,
  body: object(
    {
      receipts: {
        ...array(text(undefined, { maxLength: 500 })),
        minItems: 1,
        maxItems: jobsPerRequestMax,
        uniqueItems: true,
      },
    },
    {
      action: text("release counts a failed attempt, and reject dead-letters the job at once.", {
        enum: ["accept", "release", "reject", "renew"],
        default: "accept",
      }),
      delayMs: integer("With release: when the job returns. Defaults to the queue's backoff.", {
        minimum: 0,
        maximum: int32Max,
      }),
      cause: text("With release or reject: goes into the dead letter.", { maxLength: deadLetterCauseLengthMax }),
    },
  ),
  response: responses({ 204: noContent }),
};

export function workerRoutes(app: App, { gateway, memory, draining }: AppContext): void {
  app.post("/v1/queues/:queue/take", { schema: takeSchema }, async ({ caller, params, body }, reply) => {
    const { topic, limit, waitMs } = body;
    const from = body.from === "start" ? "earliest" : "latest";
    // Cancelling the take instead would strand the jobs that it has locked.
    caller.outlastsOutage = true;
    caller.signal.throwIfAborted();
    using take = await takeJobs(gateway, caller, params.queue, topic, {
      limit,
      waitMs,
      from,
      stopWaiting: anySignal([draining, caller.signal]),
    });
    const jobs = take.jobs.map(({ location, ...job }) => ({
      receipt: encodeReceipt(location),
      deliveryCount: location.deliveryCount,
      ...job,
    }));
    let delivered = 0;
    try {
      const sending = whenSent(reply.raw);
      const count = sendJobs(reply, memory, jobs, body.values, 1);
      if (await sending) delivered = count;
    } finally {
      await take.giveBack(delivered);
    }
    return reply;
  });

  app.post("/v1/queues/:queue/acks", { schema: acksSchema }, async ({ caller, params, body }, reply) => {
    const jobs = body.receipts.map(decodeReceipt);
    const results = await acknowledgeJobs(gateway, caller, params.queue, jobs, actionOf(body), caller.signal);
    const failed = results.flatMap((failure, index) => (failure === undefined ? [] : [{ index, ...failure }]));
    if (failed.length === 0) return reply.code(204).send();
    const { index, code, message } = failed[0]!;
    const others = results.length === 1 ? "" : ` (${failed.length} of ${results.length} receipts failed)`;
    throw new HttpError(statusOf(code), code, `receipts.${index}: ${message}${others}`, {
      members: { failed: failed.map(({ index, code, outcome }) => ({ index, code, outcome })) },
    });
  });
}

function actionOf({ action: kind, delayMs, cause }: Static<typeof acksSchema.body>) {
  if (delayMs !== undefined && kind !== "release")
    throw new ClusterError("INVALID_REQUEST", `delayMs needs the action release, not ${kind}`);
  const given = cause?.slice(0, deadLetterCauseLengthMax).toWellFormed();
  if (kind === "release") return { kind, delayMs, cause: given ?? "released by the worker" };
  if (kind === "reject") return { kind, cause: given ?? "rejected by the worker" };
  // The default action would finish a job that the worker meant to report as failed.
  if (cause !== undefined)
    throw new ClusterError("INVALID_REQUEST", `cause needs the action release or reject, not ${kind}`);
  return { kind };
}
