// Delivers entries of the outbox, whose messages it reads back from their topic's log.

import type { ConsumerRecord } from "@varve/client";
import { gatewayDeliveryMs } from "@varve/gateway";
import { ClusterError, exactTextOf } from "@varve/model";
import { traceOfHeader } from "../messages/new-message.ts";
import { StoredMessage, sequenceNumberOf, sqsHeaders } from "../messages/records.ts";
import { isFifoName } from "../queues/names.ts";
import { type Delivery, deliver, report } from "./delivery.ts";
import type { Published } from "./notification.ts";
import type { Original, Pending } from "./outbox.ts";

/** About this many bytes of one subscription's messages are in memory at a time. */
const stepBytes = 1_048_576;
/**
 * The most skipped records between two messages of one redelivery step, since a step reads all records between its
 * messages.
 */
const gapMax = 100;

/**
 * Retries the delivery of one subscription's undelivered SNS publishes (`entries`) in order, and removes them once
 * delivered.
 * @param onRemoved is told how many entries each step has removed.
 * @throws {SqsError | ClusterError} as `deliver`.
 */
export async function redeliver(
  delivery: Delivery,
  entries: readonly Pending[],
  onRemoved?: (count: number) => void,
): Promise<void> {
  let step: Pending[] = [];
  let bytes = 0;
  for (const [at, entry] of entries.entries()) {
    step.push(entry);
    for (const { sizeBytes } of entry.originals) bytes += sizeBytes;
    const next = entries[at + 1]?.originals[0];
    if (bytes < stepBytes && next !== undefined && next.offset - entry.originals[0]!.offset <= gapMax) continue;
    await deliverStep({ ...delivery, publisher: undefined }, step);
    onRemoved?.(step.length);
    [step, bytes] = [[], 0];
  }
}

async function deliverStep(delivery: Delivery, entries: readonly Pending[]): Promise<void> {
  const wanted = entries.flatMap(({ origin, region, originals }) =>
    originals.map((one) => ({ ...one, origin, region })),
  );
  const found = new Map<Original, Published | undefined>();
  for (const partition of new Set(wanted.map((one) => one.partition))) {
    const left = wanted.filter((one) => one.partition === partition).sort((one, other) => other.offset - one.offset);
    for await (const record of read(delivery, partition, left.at(-1)!.offset, left[0]!.offset)) {
      while (left.length > 0 && left.at(-1)!.offset <= record.offset) {
        const original = left.pop()!;
        found.set(original, messageOf(delivery, original, record));
      }
    }
  }
  const messages = wanted.flatMap((one) => found.get(one) ?? []);
  await deliver(delivery, messages);
  await delivery.node.outbox.remove(entries, delivery.signal);
  for (let lost = wanted.length - messages.length; lost > 0; lost -= 1)
    report(delivery, "dropped", { reason: "expired" });
}

/** Yields the records from offset `first` to `last` that the log still has. @throws {ClusterError} if it stalls. */
async function* read(
  { node, topic: { topic } }: Delivery,
  partition: number,
  first: number,
  last: number,
): AsyncGenerator<ConsumerRecord> {
  const varve = await node.client.client();
  const stalled = new AbortController();
  const { signal } = stalled;
  const giveUp = () => stalled.abort(new ClusterError("REQUEST_TIMED_OUT", `topic ${topic} cannot be read`));
  let timer = node.ports.clock.setTimer(gatewayDeliveryMs, giveUp);
  try {
    const start = (await varve.admin.listOffsets(topic, "earliest", { signal }))[partition]?.offset ?? 0;
    if (start > last) return;
    const from = { offset: Math.max(start, first) };
    await using consumer = varve.consume([{ topic, partition, from }], {
      isolation: "read-uncommitted",
      prefetchBytes: stepBytes,
    });
    for (let next = from.offset; next <= last;) {
      const batch = await consumer.take({ signal });
      if (batch === undefined) throw new ClusterError("BROKER_NOT_AVAILABLE", "this node is shutting down");
      timer.cancel();
      timer = node.ports.clock.setTimer(gatewayDeliveryMs, giveUp);
      yield* batch;
      next = batch.nextOffset;
    }
  } finally {
    timer.cancel();
  }
}

/**
 * Rebuilds a published message from its record.
 * @returns undefined if the log has lost the original, so that the record is another message.
 */
function messageOf(
  { node, topic }: Delivery,
  original: Original & Pick<Pending, "origin" | "region">,
  record: ConsumerRecord,
): Published | undefined {
  const stored = new StoredMessage(topic, record, node.ports.hashing);
  if (stored.id !== original.messageId) return undefined;
  const body = record.value ?? new Uint8Array(0);
  return {
    ...original,
    ...(isFifoName(topic.name) && { sequenceNumber: sequenceNumberOf(record.offset) }),
    body,
    text: exactTextOf(body) ?? "",
    attributes: stored.attributes(),
    sender: stored.text(sqsHeaders.sender),
    trace: traceOfHeader(stored.text(sqsHeaders.trace)),
    deduplicationId: stored.text(sqsHeaders.deduplicationId),
    delayMs: 0,
  };
}
