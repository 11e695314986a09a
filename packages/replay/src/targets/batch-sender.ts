// Sends a checkpoint's batches in several concurrent requests. A partition has one batch in flight, so a
// failed batch is never overtaken and leaves no hole.

import { ClusterError, type RawBatch } from "@varve/client";
import { forEachConcurrently } from "@varve/runtime";
import type { Context } from "../context.ts";
import { ReplayError } from "../error.ts";

/** The size up to which the batches of several partitions share one produce request. */
const requestBytes = 1024 * 1024;
const requestsMax = 8;
/**
 * The lowest upload speed at which a replay sends several requests at once. A request's timeout allows only for
 * its own upload.
 */
const concurrentBytesPerMsMin = 500;

const sizeRemedy = "A resumed replay splits the batch; if one record exceeds the limit, raise the limit first";
/** The remedy for each error with which a topic rejects the content of a batch. */
const remedies: Partial<Record<ClusterError["code"], string>> = {
  MESSAGE_TOO_LARGE: sizeRemedy,
  RECORD_LIST_TOO_LARGE: sizeRemedy,
  INVALID_TIMESTAMP:
    "A replay keeps timestamps, so raise that topic's message.timestamp.before.max.ms or message.timestamp.after.max.ms",
  INVALID_RECORD: "Change that topic's settings to allow the record",
};

/** The batches of one partition, in order. */
type Queue = readonly RawBatch[];

export class BatchSender {
  readonly #context: Context;
  readonly #onStored: (batch: RawBatch, baseOffset: number) => void;
  #isLinkFast = false;

  constructor(context: Context, onStored: (batch: RawBatch, baseOffset: number) => void) {
    this.#context = context;
    this.#onStored = onStored;
  }

  /**
   * Sends each partition's batches in order, with several requests at once if the link is fast.
   * @throws the first error, once no request is in flight.
   */
  async send(queues: readonly Queue[]): Promise<void> {
    const { clock } = this.#context.varve.raw.ports;
    const startMs = clock.monotonicMs();
    const tasksMax = this.#isLinkFast ? requestsMax : 1;
    await forEachConcurrently(groupsOf(queues), (group) => this.#sendGroup(group), { tasksMax });
    const bytes = queues.flat().reduce((sum, { batch }) => sum + batch.length, 0);
    if (bytes >= requestBytes) this.#isLinkFast = bytes >= (clock.monotonicMs() - startMs) * concurrentBytesPerMsMin;
  }

  async #sendGroup(group: readonly Queue[]): Promise<void> {
    const { varve, signal } = this.#context;
    for (let round = 0; ; round += 1) {
      const request = group.flatMap((queue) => queue[round] ?? []);
      if (request.length === 0) return;
      const offsets = await varve.raw.append(request, signal).catch((error: unknown) => {
        throw explainRejection(error, request[0]!.topic);
      });
      for (const [at, batch] of request.entries()) this.#onStored(batch, offsets[at]!);
    }
  }
}

/**
 * Adds the topic and a remedy to the error for a rejected batch. The error keeps its class and code, on which
 * callers match.
 */
function explainRejection(error: unknown, topic: string): unknown {
  if (!(error instanceof ClusterError && error.code in remedies)) return error;
  const message = `topic ${topic} rejected a batch: ${error.message}. ${remedies[error.code]}`;
  const cause = new ReplayError("rejected", message, { cause: error });
  return new ClusterError(error.code, message, { cause, details: error.details });
}

/** Groups the partitions so that one batch of each fits a request. */
function groupsOf(queues: readonly Queue[]): Queue[][] {
  const groups: Queue[][] = [];
  let groupBytes = Number.POSITIVE_INFINITY;
  for (const queue of queues) {
    const largestBytes = Math.max(0, ...queue.map(({ batch }) => batch.length));
    if (groupBytes + largestBytes > requestBytes) {
      groups.push([]);
      groupBytes = 0;
    }
    groups.at(-1)!.push(queue);
    groupBytes += largestBytes;
  }
  return groups;
}
