// How far a group has got in the old partitions of a topic that has grown: by this member's own progress in its
// partitions, and by the committed offsets in the others.

import { ClusterError } from "@varve/model";
import { finishedOffsetsOf } from "../../base/records/finished-set.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import type { OwnWaits } from "../../connection/waits/wait-reporter.ts";
import type { ReadProgress, TopicPlace } from "../consumer/growth-gate.ts";
import type { PartitionPosition } from "../consumer/position.ts";
import type { Ownership, OwnershipHost } from "./ownership.ts";

/** The least time between two lookups of the group's offsets. */
const lookUpIntervalMs = 200;

interface ProgressHost extends Pick<OwnershipHost, "context" | "options" | "closing" | "fail"> {
  readonly ownership: Ownership | undefined;
  readonly waits: OwnWaits;
  readonly extension: { readonly keyOrderedTopics: readonly string[] } | undefined;
}

export class GrowthProgress implements ReadProgress {
  readonly #member: ProgressHost;
  /** The group's offsets by partition name. Replaced by `reset`, so that a lookup in flight fills the old map. */
  #offsets = new Map<string, number>();
  #nextLookUpMs = 0;

  constructor(member: ProgressHost) {
    this.#member = member;
  }

  finishedBelow(place: TopicPlace): number {
    if (this.#member.extension?.keyOrderedTopics.includes(place.topic) === false) return place.end;
    const owned = this.#member.ownership?.get(place);
    if (owned?.state !== "active") {
      const offset = this.#offsets.get(`${place.topic}-${place.partition}`) ?? 0;
      if (offset < place.end) void this.#lookUp();
      return offset;
    }
    const { position } = owned;
    if (position?.state !== "reading") return 0;
    const finished = owned.finishedBelow();
    // `until` may stop the member before the point.
    return finished >= position.next && position.hasDelivered(place.end) ? place.end : finished;
  }

  onWait(position: PartitionPosition, place?: TopicPlace): void {
    const { waits } = this.#member;
    const { topic, partition, fetchFrom: offset, name } = position;
    if (place === undefined) return waits.clear(`growth ${name}`);
    const left = place.end - this.finishedBelow(place);
    const error = `the topic has grown, and this record's key has moved here from ${topic}-${place.partition}; it follows once the group has finished the ${left} records below offset ${place.end} there`;
    waits.set(`growth ${name}`, { error, topic, partition, offset });
  }

  reset(): void {
    this.#offsets = new Map();
  }

  /** A lookup that fails is repeated while a partition waits, and that wait is reported. */
  async #lookUp(): Promise<void> {
    const { context, options, closing } = this.#member;
    if (context.ports.clock.monotonicMs() < this.#nextLookUpMs) return;
    this.#nextLookUpMs = Number.POSITIVE_INFINITY;
    const offsets = this.#offsets;
    try {
      for (const { topic, partition, offset } of await (options.readPositions?.() ?? this.#committed())) {
        const name = `${topic}-${partition}`;
        offsets.set(name, Math.max(offset, offsets.get(name) ?? 0));
      }
    } catch (error) {
      if (!(error instanceof ClusterError || closing.aborted)) this.#member.fail(error);
    }
    this.#nextLookUpMs = context.ports.clock.monotonicMs() + lookUpIntervalMs;
  }

  async #committed(): Promise<(TopicPartition & { readonly offset: number })[]> {
    const { context, options, closing: signal } = this.#member;
    const offsets = await context.coordinators.call(
      options.group,
      "fetching offsets",
      (groups, within) => groups.fetchOffsets(options.group, undefined, within),
      { signal },
    );
    return offsets.map((commit) => ({
      topic: commit.topicName,
      partition: commit.id.partition,
      // An application that commits by hand does not commit the records that a repair skips.
      offset: commit.repair === undefined ? commit.offset : finishedOffsetsOf(commit).floor,
    }));
  }
}
