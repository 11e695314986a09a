// Finds transactions that stay open in this broker's partitions and group shards, asks their
// coordinators about them, and aborts those that no coordinator will end.

import type { OpenTransaction } from "@varve/api";
import { offsetsTopicOf, stateTopicOf } from "@varve/metadata";
import { coordinatorPartitionOf, failureOf, offsetsTopicName, partitionKey, transactionTopicName } from "@varve/model";
import { sleep, TimeSlicer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { GroupCoordinator } from "../groups/group-coordinator.ts";
import { awaitCurrentMetadata } from "../metadata/read-barrier.ts";
import type { MarkerWriter, OrphanListener } from "./marker-writer.ts";
import type { ProducerGuards } from "./producer-guards.ts";
import type { TransactionPeers } from "./transaction-peers.ts";

/**
 * The interval between searches for hanging transactions. A transaction is checked once it has been open for one
 * to two intervals.
 */
export const backstopIntervalMs = 10_000;
const checksPerRequestMax = 1_000;

export interface BackstopOptions {
  readonly context: BrokerContext;
  readonly groups: GroupCoordinator;
  readonly guards: ProducerGuards;
  readonly markers: MarkerWriter;
  readonly peers: TransactionPeers;
  readonly onOrphan: OrphanListener;
}

interface Suspect {
  readonly open: OpenTransaction;
  /** Where the open transaction began, which tells it apart from the producer's other transactions in the partition. */
  readonly start: number;
  abort(): void;
}

/**
 * Periodically aborts the open transactions that no coordinator will end, until `signal` aborts.
 * @throws the signal's reason.
 */
export async function runBackstop(options: BackstopOptions, signal: AbortSignal): Promise<never> {
  const keyOf = ({ open, start }: Suspect) => `${partitionKey(open.id)}/${open.producerId}/${start}`;
  for (let seen = new Set<string>(); ;) {
    await sleep(options.context.clock, backstopIntervalMs, signal);
    const open = [...(await openInPartitions(options)), ...openInGroups(options)];
    const old = open.filter((suspect) => seen.has(keyOf(suspect)));
    const byCoordinator = Map.groupBy(old, (suspect) => coordinatorPartitionOf(suspect.open.producerId));
    await Promise.all([...byCoordinator].map(([partition, suspects]) => check(options, partition, suspects, signal)));
    seen = new Set(open.map(keyOf));
  }
}

async function check(
  { context, peers }: BackstopOptions,
  partition: number,
  suspects: Suspect[],
  signal: AbortSignal,
): Promise<void> {
  const stateOf = () => stateTopicOf(context.metadata.image, transactionTopicName)?.partitions.get(partition);
  if (stateOf() === undefined) {
    // An operator has deleted the transaction topic.
    const isGone = (await awaitCurrentMetadata(context, signal)) === undefined && stateOf() === undefined;
    if (isGone) for (const suspect of suspects) suspect.abort();
    return;
  }
  for (let from = 0; from < suspects.length; from += checksPerRequestMax) {
    const open = suspects.slice(from, from + checksPerRequestMax).map((suspect) => suspect.open);
    const outcomes = await peers.call(stateOf()?.leader, open, (api, items, within) =>
      api.checkTransactions(items, within),
    );
    for (const [at, outcome] of outcomes.entries())
      if (outcome.kind === "ok" && !outcome.value) suspects[from + at]!.abort();
  }
}

async function openInPartitions({ context, guards, markers }: BackstopOptions): Promise<Suspect[]> {
  const suspects: Suspect[] = [];
  const slicer = new TimeSlicer(context.clock);
  for (const partition of context.partitions.all()) {
    const led = context.partitions.led(partition.id, undefined);
    if (led.kind === "failed" || partition.config["mirror.name"] !== "") continue;
    const { id, log } = partition;
    guards.sweep(partition, led.leadership);
    for (const {
      id: producerId,
      epoch: producerEpoch,
      transactionStart: start,
      lastSequences,
    } of log.openTransactions()) {
      const lastSequence = lastSequences.at(-1);
      // With protocol 1, a later transaction may have joined this one since the coordinator responded.
      const isUnchanged = () => {
        const producer = log.producer(producerId);
        return producer?.transactionStart === start && producer.lastSequences.at(-1) === lastSequence;
      };
      const abort = () => markers.abortOrphan(partition, led.leadership, producerId, isUnchanged);
      suspects.push({ open: { id, producerId, producerEpoch }, start, abort });
    }
    if (slicer.shouldYield) await slicer.yieldNow();
  }
  return suspects;
}

function openInGroups({ context, groups, onOrphan }: BackstopOptions): Suspect[] {
  const topicId = offsetsTopicOf(context.metadata.image)?.topicId;
  if (topicId === undefined) return [];
  return groups.loaded().flatMap(([partition, { transactions }]) =>
    transactions.open().map(({ producerId, producerEpoch, transactionNumber }): Suspect => {
      const abort = () => {
        const isOpen = transactions
          .open()
          .some((open) => open.producerId === producerId && open.transactionNumber === transactionNumber);
        if (!isOpen) return;
        const aborted = transactions.end({ producerId, transactionNumber, outcome: "abort" });
        void aborted.then(() => onOrphan(`${offsetsTopicName}-${partition}`, producerId), failureOf);
      };
      return { open: { id: { topicId, partition }, producerId, producerEpoch }, start: transactionNumber, abort };
    }),
  );
}
