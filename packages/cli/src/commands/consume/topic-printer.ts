// Reads a topic and writes its records to standard output. In a group, an offset is committed only
// after the operating system has accepted every record before it.

import process from "node:process";
import {
  ClusterError,
  type ConsumedBatch,
  type Consumer,
  type ConsumerOptions,
  type DecodedRecord,
  type DecodeNeeds,
  GroupConsumer,
  type RecordView,
  type Varve,
} from "@varve/client";
import { forEachDecoded } from "@varve/client/tooling";
import { boundIn, encodeUtf8, isInTimeRange, isPartitionOffsets } from "@varve/model";
import type { RecordFilter } from "@varve/replay";
import type { Invocation } from "../../definition/command.ts";
import { pollUntil } from "../../queries/polling.ts";
import { counted, printable } from "../../terminal/table.ts";
import { type ConsumeFlags, offsetIn, type Pass } from "./range.ts";
import { recordWriter, type WriteRecord } from "./record-writer.ts";

const stopCheckMs = 100;
const commitIntervalMs = 100;
/** The time limit for the last offset commit after Ctrl-C, in case the cluster is unreachable. */
const closeTimeoutMs = 5_000;
/** The group consumer's processing timeout. It is a day, since a pager may block standard output for hours. */
const processingTimeoutMs = 86_400_000;
/**
 * How long to wait for the group to reassign a vanished member's partitions: twice the default time after which
 * the coordinator removes a disconnected member.
 */
const takeoverWaitMs = 2_000;
const lostPartitionCodes: readonly string[] = ["STALE_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID", "FENCED_MEMBER_EPOCH"];

export class TopicPrinter {
  /** The numbers of records and bytes printed so far. `scanned` also counts the records that the filter rejected. */
  readonly totals = { scanned: 0, records: 0, bytes: 0 };
  /** The partitions that the group has assigned to this process at some time. */
  readonly everAssigned: Set<number> = new Set();
  readonly #invocation: Invocation<ConsumeFlags>;
  readonly #topic: string;
  readonly #filter: RecordFilter | undefined;
  readonly #write: WriteRecord;
  /**
   * Which of key and value must be decoded with their schemas. Undefined if neither the filter nor the output
   * needs that.
   */
  readonly #needs: DecodeNeeds | undefined;
  readonly #showsDecoded: boolean;
  #undecoded: { count: number; readonly first: string } | undefined;
  /**
   * The next offset of each partition after a read that stopped at a time (`stopAtMs`). The following read starts
   * there.
   */
  #resumeAt: Map<number, number> | undefined;

  constructor(invocation: Invocation<ConsumeFlags>, topic: string, filter: RecordFilter | undefined) {
    const { flags, output } = invocation;
    this.#invocation = invocation;
    this.#topic = topic;
    this.#filter = filter;
    this.#write = recordWriter(flags.format, flags["key-separator"], topic, output);
    const isReadByPerson = output.isTerminal && flags.format === "text";
    const shown = flags.decode ? "required" : isReadByPerson ? "optional" : undefined;
    const showsKey = flags.format === "json" || flags["key-separator"] !== undefined;
    const needs = { key: filter?.needs?.key ?? (showsKey ? shown : undefined), value: filter?.needs?.value ?? shown };
    this.#needs = (needs.key ?? needs.value) === undefined ? undefined : needs;
    this.#showsDecoded = shown !== undefined;
  }

  /** Returns a warning if records with a registered schema id could not be decoded, and so were printed as stored. */
  decodeWarning(): string | undefined {
    const { count = 0, first } = this.#undecoded ?? {};
    return first && `${counted(count, "record")} could not be decoded (first at ${printable(first)})`;
  }

  /** Prints the records of one range. Resolves at its end or at --count, after leaving the group. */
  async print(varve: Varve, pass: Pass): Promise<void> {
    if (this.#hasEnough) return;
    const { flags, output } = this.#invocation;
    const consumer = await this.#open(varve, pass);
    const ended = new Set<number>();
    for await (const batch of this.#batches(consumer, pass)) {
      if (ended.has(batch.partition)) continue;
      const next = await this.#printBatch(varve, batch, pass);
      if (next < batch.nextOffset) ended.add(batch.partition);
      this.#resumeAt?.set(batch.partition, next);
      if (flags.follow || consumer instanceof GroupConsumer) await output.flush();
      if (output.isFull) await output.ready();
      // Leaving the loop does not commit the current batch.
      if (consumer instanceof GroupConsumer && (this.#hasEnough || skipsRecords(pass)))
        await this.#commit(consumer, batch, next);
      if (this.#hasEnough) break;
    }
  }

  /**
   * Reads the range again if the group member that owned the remaining backlog disappears. A run that starts right
   * after a killed one would otherwise end with only its share of the partitions.
   */
  async printAbandoned(varve: Varve, group: string, pass: Pass): Promise<void> {
    if (this.#hasEnough) return;
    const { flags, say, signal } = this.#invocation;
    const listUnread = async () => {
      const { state, partitions } = await varve.admin.groups.lag(group, { signal, findHeld: false });
      const unread = partitions.filter(
        ({ topic, partition, lag }) => topic === this.#topic && lag > 0 && !this.everAssigned.has(partition),
      );
      return { count: unread.length, hasMembers: state !== "empty" };
    };
    const { count, hasMembers } = await pollUntil(
      this.#invocation,
      listUnread,
      (seen) => seen.count === 0 || !seen.hasMembers,
      {
        timeoutMs: takeoverWaitMs,
        signal,
      },
    );
    if (count === 0) return;
    if (!hasMembers) await this.print(varve, pass);
    else if (!flags.quiet)
      say(`varve: other members of group ${group} have yet to finish ${counted(count, "partition")}`);
  }

  get #hasEnough(): boolean {
    return this.totals.records === this.#invocation.flags.count;
  }

  async #open(varve: Varve, pass: Pass): Promise<Consumer | GroupConsumer> {
    const { from, until, partitions, stopAtMs } = pass;
    const { flags, say, signal } = this.#invocation;
    const topic = this.#topic;
    const onDamaged: ConsumerOptions["onDamaged"] = (error) => {
      if (!flags["skip-damaged"]) return "throw";
      say(`varve: skipped: ${error.message}`);
      return "skip";
    };
    // Offsets by partition come with a list of partitions, so the first one's bounds are only placeholders then.
    const boundsIn = (partition: number) => ({ from: boundIn(from, partition), until: boundIn(until, partition) });
    const options = { ...boundsIn(partitions?.[0] ?? 0), signal, onDamaged, isolation: flags.isolation };
    if (flags.group !== undefined) {
      return varve.consume(topic, {
        ...options,
        group: flags.group,
        commit: skipsRecords(pass) ? "manual" : "after",
        commitIntervalMs,
        clientId: `varve-cli-${this.#invocation.ports?.processId ?? process.pid}`,
        closeTimeoutMs,
        processingTimeoutMs,
        onAssigned: (assigned) => {
          for (const { partition } of assigned) this.everAssigned.add(partition);
        },
        onReset: (reset) =>
          say(`varve: ${topic}-${reset.partition} no longer has offset ${reset.from}; continuing at ${reset.to}`),
      });
    }
    const keyed = { ...options, key: flags.key === undefined ? undefined : encodeUtf8(flags.key) };
    if (this.#resumeAt !== undefined) {
      // A partition that was added just before the stop has delivered nothing yet.
      const starts = await varve.admin.listOffsets(topic, "earliest", { partitions, signal });
      const assignments = starts.map(({ partition, offset }) => ({
        topic,
        partition,
        from: { offset: this.#resumeAt!.get(partition) ?? offset! },
      }));
      return varve.consume(assignments, keyed);
    }
    const consumer = [from, until].some(isPartitionOffsets)
      ? varve.consume(
          partitions!.map((partition) => ({ topic, partition, ...boundsIn(partition) })),
          keyed,
        )
      : varve.consume(topic, { ...keyed, partitions });
    if (stopAtMs !== undefined) {
      await consumer.ready();
      this.#resumeAt = new Map(consumer.assignment.map(({ partition }) => [partition, consumer.position(partition)]));
    }
    return consumer;
  }

  /**
   * Yields the consumer's batches.
   * @throws {ClusterError} REQUEST_TIMED_OUT after --timeout without a batch, except with --follow.
   */
  async *#batches(consumer: Consumer | GroupConsumer, { stopAtMs }: Pass): AsyncIterable<ConsumedBatch> {
    const { follow, timeout } = this.#invocation.flags;
    let isLate = false;
    const giveUp = () => {
      isLate = true;
      consumer.close();
    };
    // Polled, since a timer neither follows the wall clock nor reaches past 24 days.
    const stop =
      stopAtMs === undefined ? undefined : setInterval(() => Date.now() >= stopAtMs && consumer.close(), stopCheckMs);
    let idle = follow ? undefined : setTimeout(giveUp, timeout);
    try {
      for await (const batch of consumer.batches()) {
        clearTimeout(idle);
        yield batch;
        if (!follow) idle = setTimeout(giveUp, timeout);
      }
    } finally {
      clearTimeout(idle);
      clearInterval(stop);
    }
    if (isLate)
      throw new ClusterError(
        "REQUEST_TIMED_OUT",
        `no records came for ${timeout} ms, and the end is not reached; --timeout waits for longer, ` +
          "and `varve cluster health` may say why",
      );
  }

  /**
   * Prints a batch's records that are in range and pass the filter.
   * @returns the first offset that was neither written nor rejected by the filter.
   */
  async #printBatch(
    varve: Varve,
    batch: ConsumedBatch,
    { below, stopAtMs = Infinity, timeRange }: Pass,
  ): Promise<number> {
    const { totals } = this;
    const belowOffset = offsetIn(below, batch.partition) ?? Infinity;
    let stoppedAt: number | undefined;
    const print = (record: RecordView, decoded?: DecodedRecord) => {
      // A range that ends in the future is followed with an unbounded consumer, which delivers other records too.
      if (!isInTimeRange(timeRange, record.timestamp)) return;
      if (this.#hasEnough || record.offset >= belowOffset || record.timestamp >= stopAtMs) stoppedAt ??= record.offset;
      if (stoppedAt !== undefined) return;
      totals.scanned += 1;
      if (this.#filter?.matches(batch.partition, record, decoded) === false) return;
      totals.records += 1;
      totals.bytes += this.#write(batch.partition, record, this.#showsDecoded ? decoded : undefined);
      const error = decoded?.value?.error ?? decoded?.key?.error;
      if (error === undefined || !this.#showsDecoded) return;
      this.#undecoded ??= { count: 0, first: `partition ${batch.partition} offset ${record.offset}: ${error}` };
      this.#undecoded.count += 1;
    };
    if (this.#needs === undefined) batch.forEach(print);
    else await forEachDecoded(varve, batch, this.#needs, this.#invocation.signal, print);
    return stoppedAt ?? batch.nextOffset;
  }

  async #commit(consumer: GroupConsumer, batch: ConsumedBatch, offset: number): Promise<void> {
    const { say } = this.#invocation;
    const { topic, partition } = batch;
    try {
      await consumer.commit(offset === batch.nextOffset ? batch : { topic, partition, offset });
    } catch (error) {
      if (!(error instanceof ClusterError && lostPartitionCodes.includes(error.code))) throw error;
      say(`varve: lost ${topic}-${partition} before committing; the group will read from offset ${batch.from} again`);
    }
  }
}

/** Whether the consumer delivers records past the range to print. An automatic commit would skip them for good. */
function skipsRecords({ below, stopAtMs }: Pass): boolean {
  return below !== undefined || stopAtMs !== undefined;
}
