// One step of a move task: copies dead letters to their destinations, and then deletes them. A copy's job id
// follows from the letter's position, so the destination skips the repeat of a step that failed halfway.

import type { BusCaller, NamedRecord, PulledJob } from "@varve/gateway";
import { queueHeaders } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Requester } from "../access/policies.ts";
import type { SqsNode } from "../call.ts";
import { SqsError } from "../errors.ts";
import { sqsMoveRateMax } from "../limits.ts";
import type { Queue } from "../queues/definition.ts";
import type { MoveStep, MoveTask } from "../queues/move-tasks.ts";
import { isFifoName } from "../queues/names.ts";
import { receiptsOf } from "./group-order.ts";
import { StoredMessage, sqsHeaders } from "./records.ts";

const stepMessagesMax = 50;
/** The lock on dead letters that are being moved, which outlasts a write that waits for a failover. */
const lockMs = 60_000;
const waitMs = 1_000;

/**
 * Returns the function that moves the next batch of a dead-letter queue's messages.
 * @param callerNow the task's user, with the permissions that it has at the time of the call.
 */
export function moveStep(
  node: SqsNode,
  callerNow: () => BusCaller,
  requester: Requester,
  source: Queue,
  task: MoveTask,
): MoveStep {
  const { queues, ports } = node;
  const { destination, perSecondMax = sqsMoveRateMax } = task;
  return async (left, signal) => {
    const caller = callerNow();
    const startMs = ports.clock.monotonicMs();
    const limit = Math.min(left, perSecondMax, stepMessagesMax);
    const jobsPerKey = isFifoName(source.name) ? limit : 1;
    const jobs = await queues.receive(caller, source, { limit, lockMs, jobsPerKey, waitMs, signal });
    // A receive also comes back empty during a failover, a pause or a wait for the user's quota.
    if (jobs.length === 0 && (await queues.counts(caller, source, signal)).ready === 0) return undefined;
    const byDestination = new Map<string | undefined, PulledJob[]>();
    for (const job of jobs) {
      const name = destination ?? new StoredMessage(source, job.record, ports.hashing).sourceQueue;
      byDestination.set(name, [...(byDestination.get(name) ?? []), job]);
    }
    try {
      for (const [name, letters] of byDestination) await move(node, caller, requester, source, name, letters, signal);
    } catch (error) {
      // The receipts of those that were moved are stale by now.
      await queues.settle(caller, source, receiptsOf(jobs), { kind: "return" });
      throw error;
    }
    const stepMs = jobs.length === 0 ? waitMs : (jobs.length * 1_000) / perSecondMax;
    await sleep(ports.clock, Math.max(0, startMs + stepMs - ports.clock.monotonicMs()));
    return jobs.length;
  };
}

async function move(
  { queues, ports, policies }: SqsNode,
  caller: BusCaller,
  requester: Requester,
  source: Queue,
  name: string | undefined,
  letters: readonly PulledJob[],
  signal: AbortSignal,
): Promise<void> {
  if (name === undefined) throw new SqsError("ResourceNotFoundException", "CouldNotDetermineMessageSource");
  const target = await queues.cached(name, signal);
  queues.authorize(caller, "write", name, target);
  if (target === undefined) throw new SqsError("ResourceNotFoundException", `the queue ${name} does not exist`);
  policies.require(requester, "sqs:SendMessage", target);
  const copies = letters.map((job) => copyOf(job, new StoredMessage(source, job.record, ports.hashing)));
  for (const result of await queues.send(caller, target, copies)) if (result instanceof Error) throw result;
  for (const result of await queues.settle(caller, source, receiptsOf(letters), { kind: "accept" }))
    if (result instanceof Error) throw result;
}

/** Builds the record for a moved dead letter. As in SQS, it is a new message with a new id. */
function copyOf({ record }: PulledJob, letter: StoredMessage): NamedRecord {
  const id = letter.positionId("move");
  const idHeaders: readonly string[] = [sqsHeaders.id, queueHeaders.jobId];
  const kept = record.headers
    .filter(({ key }) => !idHeaders.includes(key))
    .map(({ key, value }) => [key, value] as const);
  return {
    key: record.key,
    value: record.value ?? new Uint8Array(0),
    headers: kept.filter(([key]) => !key.startsWith("varve.")),
    controlHeaders: [
      ...kept.filter(([key]) => key.startsWith(sqsHeaders.prefix)),
      ...idHeaders.map((key) => [key, id] as const),
    ],
  };
}
