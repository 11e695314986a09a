// Writes checked messages to the log of an SQS queue or an SNS topic. It resolves once they are replicated and fsynced.

import type { RecordPosition, TopicRef } from "@varve/gateway";
import type { Call } from "../call.ts";
import { SqsError, sqsErrorOf } from "../errors.ts";
import type { Queue } from "../queues/definition.ts";
import { isFifoName } from "../queues/names.ts";
import { uuidOf } from "../wire/bytes.ts";
import type { DeduplicationScope } from "./deduplication.ts";
import type { NewMessage } from "./new-message.ts";
import { recordOf, sequenceNumberOf } from "./records.ts";

export interface Stored {
  readonly messageId: string;
  /** Only in a FIFO queue or topic. */
  readonly sequenceNumber?: string;
}

export interface Destination<Message> {
  readonly log: TopicRef;
  /** Set if it is FIFO. */
  readonly scope: DeduplicationScope | undefined;
  /** Gets the messages that were written. If it throws, a repeat of them does not count as a duplicate. */
  readonly forward?: (written: readonly (Message & Stored)[]) => Promise<void>;
}

type Writer = Pick<Call, "node" | "caller" | "signal">;
type Written = RecordPosition | SqsError;

interface Identified {
  readonly message: NewMessage;
  readonly messageId: string;
}

/** As `store`. */
export function storeInQueue(
  call: Writer,
  queue: Queue,
  messages: readonly NewMessage[],
): Promise<(Stored | SqsError)[]> {
  const isPerGroup = queue.attributes.attributes.DeduplicationScope === "messageGroup";
  return store(
    call,
    { log: queue, scope: isFifoName(queue.name) ? { id: queue.id, isPerGroup } : undefined },
    messages,
  );
}

/** @returns one result for each message. @throws {SqsError} if all fail, other than for their contents. */
export async function store<Message extends NewMessage>(
  call: Writer,
  destination: Destination<Message>,
  messages: readonly Message[],
): Promise<(Stored | SqsError)[]> {
  const { log, scope, forward } = destination;
  if (scope !== undefined) return storeOnce(call, destination, scope, messages);
  const random = call.node.ports.entropy.bytes(16 * messages.length);
  const identified = messages.map((message, at) => ({ message, messageId: uuidOf(random.subarray(16 * at)) }));
  const written = await write(call, log, identified);
  const results = identified.map(({ messageId }, at) =>
    written[at] instanceof SqsError ? written[at] : { messageId },
  );
  await forward?.(withResults(messages, results));
  return results;
}

async function storeOnce<Message extends NewMessage>(
  call: Writer,
  { log, forward }: Destination<Message>,
  scope: DeduplicationScope,
  messages: readonly Message[],
): Promise<(Stored | SqsError)[]> {
  const { deduplication } = call.node;
  const claims = await deduplication.claim(scope, messages, call.signal);
  const sends = claims.map((claim, at) => ({
    claim,
    message: messages[at] as Message,
    messageId: claim.value.messageId,
  }));
  const unstored = sends.filter(({ claim }, at) => claim.value.offset === undefined && claims.indexOf(claim) === at);
  const results = await write(call, log, unstored);
  const written = new Map(unstored.map(({ claim }, at) => [claim, results[at] as Written]));
  // SDKs repeat a failed request, in order, but leave a failed entry to the application.
  for (const result of results) if (result instanceof SqsError && result.fault === "Receiver") throw result;
  const resultOf = ({ claim, messageId }: (typeof sends)[number]): Stored | SqsError => {
    const result = written.get(claim) ?? claim.value;
    return result instanceof SqsError
      ? result
      : { messageId, sequenceNumber: sequenceNumberOf(result.offset as number) };
  };
  await forward?.(
    withResults(
      unstored.map(({ message }) => message),
      unstored.map(resultOf),
    ),
  );
  await Promise.all(
    Array.from(written, ([claim, result]) => result instanceof SqsError || deduplication.confirm(claim, result)),
  );
  return sends.map(resultOf);
}

/** Leaves out those that failed. */
function withResults<Message>(messages: readonly Message[], results: readonly (Stored | SqsError)[]) {
  return results.flatMap((result, at) =>
    result instanceof SqsError ? [] : [{ ...(messages[at] as Message), ...result }],
  );
}

/** @returns the position of each. */
async function write({ node, caller }: Writer, log: TopicRef, all: readonly Identified[]): Promise<Written[]> {
  if (all.length === 0) return [];
  const nowMs = node.ports.clock.wallMs();
  const { user } = caller.session.principal;
  const records = all.map(({ message, messageId }) => recordOf(message, messageId, user, nowMs));
  const results = (await node.queues.send(caller, log, records)).map((result) =>
    result instanceof Error ? sqsErrorOf(result) : result,
  );
  if (results.every((result) => result instanceof SqsError && result.type !== "InvalidParameterValue"))
    throw results[0];
  return results;
}
