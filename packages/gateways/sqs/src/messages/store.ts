// Writes checked messages to the log of an SQS queue or an SNS topic. It resolves once they are replicated and fsynced.

import type { NamedRecord, NamedWriter, RecordPosition, TopicRef } from "@varve/gateway";
import type { Call } from "../call.ts";
import { SqsError, sqsErrorOf } from "../errors.ts";
import type { Queue } from "../queues/definition.ts";
import { isFifoName } from "../queues/names.ts";
import { uuidOf } from "../wire/bytes.ts";
import type { Claim, DeduplicationScope } from "./deduplication.ts";
import type { NewMessage } from "./new-message.ts";
import { recordOf, sequenceNumberOf } from "./records.ts";

export interface Stored {
  readonly messageId: string;
  /** The message's sequence number. Set only in a FIFO queue or topic. */
  readonly sequenceNumber?: string;
}

/** A message that this call has written. */
export interface Appended extends Stored {
  readonly position: RecordPosition;
  /**
   * In a FIFO queue or topic, the stored registration of the message's deduplication id, which has yet to be
   * confirmed as written.
   */
  readonly claim?: Claim;
}

export interface Destination<Message> {
  readonly log: TopicRef;
  /** The partition for all messages. By default their groups choose. */
  readonly partition?: number | undefined;
  /** The queue or topic within which deduplication ids are compared. Set only if it is FIFO. */
  readonly scope: DeduplicationScope | undefined;
  /**
   * Called with the messages that were written, to pass them on. If it throws, a repeat of them does not count as
   * a duplicate.
   */
  readonly forward?: (written: readonly (Message & Appended)[]) => Promise<void>;
}

export interface Writer extends Pick<Call, "node" | "caller" | "signal"> {
  /**
   * Whether to wait for a write's outcome without a timeout. The node retries a write anyway, so repeats would
   * pile up.
   */
  readonly waitsForOutcome?: boolean;
}

type Written = RecordPosition | SqsError;

interface Identified {
  readonly message: NewMessage;
  readonly messageId: string;
}

/** A backpressure callback that does nothing, since a request has no connection to pause. */
const noHold = () => () => {};

/** Writes messages to an SQS queue, with one result each. It throws as `store` does. */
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

/**
 * Writes messages to a queue or an SNS topic's log.
 * @returns one result for each.
 * @throws {SqsError} if all fail, other than for their contents.
 */
export async function store<Message extends NewMessage>(
  call: Writer,
  destination: Destination<Message>,
  messages: readonly Message[],
): Promise<(Stored | SqsError)[]> {
  const { scope, forward } = destination;
  if (scope !== undefined) return storeOnce(call, destination, scope, messages);
  const random = call.node.ports.entropy.bytes(16 * messages.length);
  const identified = messages.map((message, at) => ({
    message,
    messageId: message.fixedId ?? uuidOf(random.subarray(16 * at)),
  }));
  const written = await write(call, destination, identified);
  const results = identified.map(({ messageId }, at) =>
    written[at] instanceof SqsError ? written[at] : { messageId },
  );
  await forward?.(
    identified.flatMap(({ message, messageId }, at) => {
      const position = written[at] as Written;
      return position instanceof SqsError ? [] : [{ ...message, messageId, position }];
    }),
  );
  return results;
}

async function storeOnce<Message extends NewMessage>(
  call: Writer,
  destination: Destination<Message>,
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
  const results = await write(call, destination, unstored);
  const written = new Map(unstored.map(({ claim }, at) => [claim, results[at] as Written]));
  // SDKs repeat a failed request, in order, but leave a failed entry to the application.
  for (const result of results) if (result instanceof SqsError && result.fault === "Receiver") throw result;
  const resultOf = ({ claim, messageId }: (typeof sends)[number]): Stored | SqsError => {
    const result = written.get(claim) ?? claim.value;
    return result instanceof SqsError
      ? result
      : { messageId, sequenceNumber: sequenceNumberOf(result.offset as number) };
  };
  const appended = unstored.flatMap(({ claim, message, messageId }, at) => {
    const position = results[at] as Written;
    if (position instanceof SqsError) return [];
    const sequenceNumber = sequenceNumberOf(position.offset);
    return [{ ...message, messageId, sequenceNumber, position, claim: deduplication.withPosition(claim, position) }];
  });
  await destination.forward?.(appended);
  await Promise.all(appended.map(({ claim }) => deduplication.tryConfirm(claim)));
  return sends.map(resultOf);
}

/**
 * Appends messages to the log.
 * @returns the position of each.
 */
async function write(
  { node, caller, waitsForOutcome }: Writer,
  { log, partition }: Destination<never>,
  all: readonly Identified[],
): Promise<Written[]> {
  if (all.length === 0) return [];
  const nowMs = node.ports.clock.wallMs();
  const { user } = caller.session.principal;
  const records = all.map(({ message, messageId }) => ({
    ...recordOf(message, messageId, message.sender ?? user, nowMs),
    partition,
  }));
  const sent = waitsForOutcome
    ? outcomesOf(node.queues.writer(caller, noHold), log, records)
    : node.queues.send(caller, log, records);
  const results = (await sent).map((result) => (result instanceof Error ? sqsErrorOf(result) : result));
  if (results.every((result) => result instanceof SqsError && result.type !== "InvalidParameterValue"))
    throw results[0];
  return results;
}

function outcomesOf(
  writer: NamedWriter,
  log: TopicRef,
  records: readonly NamedRecord[],
): Promise<(RecordPosition | Error)[]> {
  const outcomeOf = (record: NamedRecord) =>
    new Promise<RecordPosition | Error>((resolve) =>
      writer.write(log, record, (failure, position) => resolve(failure ?? position!)),
    );
  return Promise.all(records.map(outcomeOf));
}
