// A partition during one leader epoch of this node. Everything that Pulsar clients do with a partition
// goes through its leader's own broker, so a deposed leader can neither write nor hand out messages.

import { type OffsetPosition, unwrap } from "@varve/api";
import type { Gateway, LocalBroker } from "@varve/gateway";
import { ClusterError, type Offset, type PartitionId } from "@varve/model";
import {
  attributesOf,
  batchSize,
  CommittedFilter,
  isRedriven,
  type LogRecord,
  lastOffsetOf,
  RecordReader,
} from "@varve/record";
import { PulsarError } from "./errors.ts";
import { MessageIds } from "./mapping/message-ids.ts";
import type { Place } from "./topics.ts";

export interface ReadRecords {
  /** Committed records, decoded on demand. @throws {ClusterError} for a malformed batch. */
  readonly records: Iterable<LogRecord>;
  readonly nextOffset: number;
}

export interface ReadOptions {
  readonly maxBytes: number;
  readonly waitMs: number;
  /** Whether the read continues past an open transaction. */
  readonly isUncommitted?: boolean;
}

export class LedPartition {
  readonly gateway: Gateway;
  readonly broker: LocalBroker;
  readonly place: Place;
  readonly id: PartitionId;
  readonly epoch: number;
  readonly messageIds: MessageIds;
  /** The partition's name in log lines and errors. */
  readonly name: string;

  /**
   * Opens a partition that this node leads.
   * @throws {PulsarError} ServiceNotReady if it does not.
   */
  constructor(gateway: Gateway, broker: LocalBroker, place: Place) {
    this.gateway = gateway;
    this.broker = broker;
    this.place = place;
    this.id = { topicId: place.topicId, partition: place.partition ?? 0 };
    this.name = `${place.topic}-${this.id.partition}`;
    const leader = broker.leaderOf(this.id);
    if (leader?.nodeId !== gateway.nodeId)
      throw new PulsarError("ServiceNotReady", `node ${gateway.nodeId} does not lead ${this.name}; look it up again`);
    this.epoch = leader.epoch;
    this.messageIds = new MessageIds(place.topicId, leader.epoch, (epoch) => broker.endOfEpoch(this.id, epoch));
  }

  get isCurrent(): boolean {
    const leader = this.broker.leaderOf(this.id);
    return leader?.nodeId === this.gateway.nodeId && leader.epoch === this.epoch;
  }

  /** Returns a map key for a name within this partition, which differs from that in any other partition. */
  keyOf(name: string): string {
    return `${this.id.topicId} ${this.id.partition} ${name}`;
  }

  /**
   * Looks up an offset by position or time. Undefined if no record is that recent. The end leaves out trailing
   * transaction markers.
   * @throws {ClusterError}
   */
  async offsetAt(position: OffsetPosition, signal: AbortSignal): Promise<number | undefined> {
    const lookup = { id: this.id, leaderEpoch: this.epoch, position, isolation: "read-committed" } as const;
    const { offset, recordsEnd } = unwrap((await this.broker.data.listOffsets([lookup], signal))[0]);
    return recordsEnd ?? offset;
  }

  /** Returns the offset of the first record at or after a time, or the end offset if there is none. */
  async offsetAtTime(timestampMs: number, signal: AbortSignal): Promise<number> {
    // The end comes first, so that it is not beyond a record that arrives between the two calls.
    const end = await this.end(signal);
    return (await this.offsetAt({ kind: "timestamp", timestampMs: Math.max(0, timestampMs) }, signal)) ?? end;
  }

  async end(signal: AbortSignal): Promise<number> {
    return (await this.offsetAt({ kind: "latest" }, signal)) ?? 0;
  }

  /**
   * Reads records from an offset. Skips what retention has deleted, and corrupt ranges.
   * @throws {ClusterError}
   */
  async read(
    from: number,
    { maxBytes, waitMs, isUncommitted }: ReadOptions,
    signal: AbortSignal,
  ): Promise<ReadRecords> {
    const entries = [{ id: this.id, leaderEpoch: this.epoch, from: from as Offset, maxBytes }];
    const isolation = isUncommitted ? "read-uncommitted" : "read-committed";
    const request = { isolation, maxWaitMs: waitMs, minBytes: 1, maxBytes, entries } as const;
    const result = (await this.broker.data.fetch(request, signal))[0]!;
    if (result.kind === "failed") {
      const { failure, logStart = 0, resumeAt } = result;
      if (failure.code === "OFFSET_OUT_OF_RANGE" && logStart > from) return { records: [], nextOffset: logStart };
      if (resumeAt === undefined) throw new ClusterError(failure.code, failure.message);
      this.gateway.ports.logger.warn("a Pulsar client skips corrupt records", { partition: this.name, from, resumeAt });
      return { records: [], nextOffset: resumeAt };
    }
    const last = result.chunks.at(-1) ?? new Uint8Array(0);
    let nextOffset = from;
    for (let at = 0; at < last.length; at += batchSize(last, at)) nextOffset = lastOffsetOf(last, at) + 1;
    return { records: this.recordsOf(result.chunks, from, new CommittedFilter(result.aborted)), nextOffset };
  }

  *recordsOf(chunks: readonly Uint8Array[], from: number, filter?: CommittedFilter): Generator<LogRecord, void> {
    const reader = new RecordReader(this.gateway.ports.compression);
    for (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
        if (filter !== undefined && (filter.drops(chunk, at) || isRedriven(attributesOf(chunk, at)))) continue;
        // The log verifies checksums when it appends a batch and when it reads one from disk.
        reader.open(chunk, at, { verify: false });
        while (reader.next()) {
          if (reader.offset < from) continue;
          const { offset, timestamp, key, value } = reader;
          yield { offset, timestamp, key, value, headers: reader.headers() };
        }
      }
    }
  }
}
