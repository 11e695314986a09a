// DeleteMessage, ChangeMessageVisibility and their batches. A success is replicated and fsynced.

import type { Settlement, SettleResult } from "@varve/gateway";
import type { Action, Call } from "../call.ts";
import { invalidValue, orError, SqsError, sqsErrorOf } from "../errors.ts";
import { sqsVisibilitySecondsMax } from "../limits.ts";
import type { Queue } from "../queues/definition.ts";
import { withQueue } from "../queues/lookup.ts";
import { isFifoName } from "../queues/names.ts";
import { expiredReceipts } from "../strict/late-deletes.ts";
import { type Input, missing } from "../wire/input.ts";
import { batchOutput, type EntryResult, entriesOf, mapValid, onlyResult } from "./batch.ts";

interface Request {
  readonly receipt: string;
  /** The new visibility timeout; undefined deletes the message. */
  readonly seconds: number | undefined;
}

type Parse = (entry: Input) => Request;

const parseDelete: Parse = (entry) => ({ receipt: entry.requiredText("ReceiptHandle"), seconds: undefined });

const parseChange: Parse = (entry) => {
  const seconds = entry.integer("VisibilityTimeout", 0, sqsVisibilitySecondsMax);
  if (seconds === undefined) throw missing("VisibilityTimeout");
  return { ...parseDelete(entry), seconds };
};

const receiptsOf = (requests: readonly Request[]): string[] => requests.map(({ receipt }) => receipt);

const single =
  (parse: Parse): Action =>
  async (call) =>
    void onlyResult(await settle(call, [call.input], parse));

const batch =
  (parse: Parse): Action =>
  async (call) => {
    const entries = entriesOf(call.input);
    return batchOutput(entries, await settle(call, entries, parse));
  };

export const deleteMessage: Action = single(parseDelete);
export const deleteMessageBatch: Action = batch(parseDelete);
export const changeMessageVisibility: Action = single(parseChange);
export const changeMessageVisibilityBatch: Action = batch(parseChange);

function settle(call: Call, entries: readonly Input[], parse: Parse): Promise<EntryResult[]> {
  const parsed = entries.map((entry) => orError(() => parse(entry)));
  return withQueue(call, "read", (queue) => mapValid(parsed, (requests) => settleAll(call, queue, requests)));
}

async function settleAll(call: Call, queue: Queue, requests: readonly Request[]): Promise<EntryResult[]> {
  const { node, caller } = call;
  const results: EntryResult[] = [];
  const settleAlike = async (seconds: Request["seconds"]) => {
    let alike = requests.filter((request) => request.seconds === seconds);
    if (node.isStrict && seconds === undefined && isFifoName(queue.name)) {
      const expired = await expiredReceipts(call, queue, receiptsOf(alike));
      for (const [at, request] of requests.entries())
        if (expired.includes(request.receipt)) results[at] = resultOf(queue, true, "stale");
      alike = alike.filter(({ receipt }) => !expired.includes(receipt));
    }
    const receipts = receiptsOf(alike);
    for (const [at, result] of (await node.queues.settle(caller, queue, receipts, settlementOf(seconds))).entries())
      results[requests.indexOf(alike[at] as Request)] = resultOf(queue, seconds === undefined, result);
  };
  await Promise.all(Array.from(new Set(requests.map(({ seconds }) => seconds)), settleAlike));
  // SDKs repeat a failed request, but leave a failed entry to the application.
  for (const result of results)
    if (result instanceof SqsError && (result.fault === "Receiver" || result.type === "QueueDoesNotExist"))
      throw result;
  return results;
}

/**
 * Converts a delete or a new visibility timeout to an ack. A timeout of 0 lets the lock expire, since after a
 * release the same receipt could no longer delete the message.
 */
function settlementOf(seconds: Request["seconds"]): Settlement {
  return seconds === undefined ? { kind: "accept" } : { kind: "renew", lockMs: seconds * 1_000, mayRelock: true };
}

function resultOf(queue: Queue, isDelete: boolean, result: SettleResult): EntryResult {
  if (result === "done") return {};
  if (result === "malformed") return new SqsError("ReceiptHandleIsInvalid", "the receipt handle is not valid");
  if (result !== "stale") return sqsErrorOf(result);
  if (!isDelete)
    return new SqsError(
      "MessageNotInflight",
      "the message was deleted, moved to a dead-letter queue, or received again",
    );
  // As in SQS, only a FIFO queue reports that an old handle has deleted nothing.
  return isFifoName(queue.name) ? invalidValue("The receipt handle has expired.") : {};
}
