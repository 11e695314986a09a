// How far a group has got in the old partitions of a topic that has grown: by this member's own progress in its
// partitions, and by the committed offsets in the others.

import { ClusterError, type Offset } from "@varve/model";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import type { OwnWaits } from "../../connection/waits/wait-reporter.ts";
import type { ReadProgress, TopicPlace } from "../consumer/growth-gate.ts";
import { PartitionReader } from "../consumer/partition-reader.ts";
import type { PartitionPosition } from "../consumer/position.ts";
import type { Ownership, OwnershipHost } from "./ownership.ts";

/** The least time between two lookups of the group's offsets. */
const lookUpIntervalMs = 200;
/** An awaited offset that has not moved for this long may have no record left before the growth point. */
const stalledMs = 3_000;
const probeMsMax = 5_000;
const probeBytesMax = 65_536;

interface ProgressHost extends Pick<OwnershipHost, "context" | "options" | "closing" | "fail"> {
  readonly ownership: Ownership | undefined;
  readonly waits: OwnWaits;
  readonly extension: { readonly keyOrderedTopics: readonly string[] } | undefined;
}

/** What is known of a partition that another member reads. */
interface Remote {
  /** The records below this offset are finished. */
  offset: number;
  /** When to look for records at `offset`, unless it moves first (monotonic). */
  probeAtMs: number;
}

export class GrowthProgress implements ReadProgress {
  readonly #member: ProgressHost;
  /** By partition name. Replaced by `reset`, so that a lookup in flight fills the old map. */
  #remote = new Map<string, Remote>();
  #nextLookUpMs = 0;

  constructor(member: ProgressHost) {
    this.#member = member;
  }

  isFinished(place: TopicPlace): boolean {
    if (this.#member.extension?.keyOrderedTopics.includes(place.topic) === false) return true;
    const owned = this.#member.ownership?.get(place);
    if (owned?.state !== "active") {
      if (this.#remoteOf(place).offset >= place.end) return true;
      void this.#lookUp();
      return false;
    }
    const { position } = owned;
    if (position?.state !== "reading") return false;
    const finished = owned.finishedBelow();
    // `until` may stop the member before the point.
    return finished >= place.end || (finished >= position.next && position.hasDelivered(place.end));
  }

  onWait(position: PartitionPosition, place?: TopicPlace): void {
    const { waits, ownership, context } = this.#member;
    const { topic, partition, fetchFrom: offset, name } = position;
    if (place === undefined) return waits.clear(`growth ${name}`);
    const owned = ownership?.get(place);
    const remote = this.#remoteOf(place);
    const left = place.end - (owned?.next === undefined ? remote.offset : owned.finishedBelow());
    const error = `the topic has grown, and this record's key has moved here from ${topic}-${place.partition}; it follows once the group has finished the ${left} records below offset ${place.end} there`;
    waits.set(`growth ${name}`, { error, topic, partition, offset });
    if (owned === undefined && context.ports.clock.monotonicMs() >= remote.probeAtMs) void this.#probe(place, remote);
  }

  reset(): void {
    this.#remote = new Map();
  }

  #remoteOf({ topic, partition }: TopicPartition, all = this.#remote): Remote {
    const name = `${topic}-${partition}`;
    if (!all.has(name)) all.set(name, { offset: 0, probeAtMs: this.#nowMs + stalledMs });
    return all.get(name)!;
  }

  get #nowMs(): number {
    return this.#member.context.ports.clock.monotonicMs();
  }

  async #lookUp(): Promise<void> {
    if (this.#nowMs < this.#nextLookUpMs) return;
    this.#nextLookUpMs = Number.POSITIVE_INFINITY;
    const all = this.#remote;
    await this.#attempt(async () => {
      for (const found of await (this.#member.options.readPositions?.() ?? this.#committed())) {
        const remote = this.#remoteOf(found, all);
        if (found.offset > remote.offset)
          Object.assign(remote, { offset: found.offset, probeAtMs: this.#nowMs + stalledMs });
      }
    });
    this.#nextLookUpMs = this.#nowMs + lookUpIntervalMs;
  }

  async #committed(): Promise<(TopicPartition & { readonly offset: number })[]> {
    const { context, options, closing: signal } = this.#member;
    const offsets = await context.coordinators.call(
      options.group,
      "fetching offsets",
      (groups, within) => groups.fetchOffsets(options.group, undefined, within),
      { signal },
    );
    return offsets.map(({ topicName, id, offset }) => ({ topic: topicName, partition: id.partition, offset }));
  }

  /**
   * Counts a place as finished if it has no record left to handle. A commit need not pass records that were deleted or
   * aborted.
   */
  async #probe({ topic, partition, end }: TopicPlace, remote: Remote): Promise<void> {
    remote.probeAtMs = Number.POSITIVE_INFINITY;
    const { context, options, closing } = this.#member;
    const probe = async (signal: AbortSignal) => {
      const [first] = await listPositions(context, [{ topic, partition, position: "earliest" }], signal);
      let offset = Math.max(remote.offset, first!.offset!) as Offset;
      const readOptions = { isolation: options.isolation, partitionMaxBytes: probeBytesMax };
      const reader = new PartitionReader(context, [{ topic, partition, from: { offset } }], readOptions, () => {});
      try {
        while (offset < end) {
          const batch = (await reader.take(undefined, signal))!;
          const [record] = batch;
          if (record !== undefined && record.offset < end) return;
          offset = batch.nextOffset;
        }
      } finally {
        reader.close();
      }
      remote.offset = Math.max(remote.offset, end);
    };
    await this.#attempt(() =>
      withDeadline(context.ports.clock, probeMsMax, "reading a former partition", closing, probe),
    );
    remote.probeAtMs = this.#nowMs + stalledMs;
  }

  /** A lookup that fails is repeated while a partition waits, and that wait is reported. */
  async #attempt(lookUp: () => Promise<void>): Promise<void> {
    try {
      await lookUp();
    } catch (error) {
      if (!(error instanceof ClusterError || this.#member.closing.aborted)) this.#member.fail(error);
    }
  }
}
