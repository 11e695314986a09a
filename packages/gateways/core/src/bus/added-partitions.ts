// Keeps a lagging subscriber out of added partitions until it has read the older ones. Adding partitions moves
// subjects, so an old partition may hold a subject's earlier records.

import type { Clock, Timer } from "@varve/runtime";
import type { Track } from "./track.ts";

export interface GrowingTopic {
  /** The end offsets that this node knows, by partition. Empty while the topic is not read. */
  ends(): readonly number[];
  /**
   * Starts delivering a newly added partition to a subscriber (`track`). Called once the subscriber has read the
   * older partitions.
   */
  join(track: Track, partition: number): void;
}

interface Barrier {
  /** The end offsets that a reader must reach in the older partitions before it enters an added one. */
  ends: readonly number[];
  /**
   * Whether `ends` comes from the second and last lookup of the end offsets. The first lookup may miss records
   * that were being written while partitions were added.
   */
  isFinal: boolean;
}

const pollMs = 50;

/**
 * Keeps a lagging reader out of added partitions until it has read the older ones, to keep each subject in order.
 * It enters them in ascending order, since multiplying the partition count only moves subjects upwards.
 */
export class AddedPartitions {
  readonly #clock: Clock;
  readonly #topic: GrowingTopic;
  readonly #waiting = new Map<Track, Barrier>();
  #timer: Timer | undefined;

  constructor(clock: Clock, topic: GrowingTopic) {
    this.#clock = clock;
    this.#topic = topic;
  }

  /**
   * Keeps a reader (`track`) out of added partitions until it has read the older ones.
   * @param first the first partition that is new to the reader. It must not have joined those yet.
   */
  add(track: Track, first: number): void {
    const ends = this.#topic.ends();
    track.openPartitions = Math.min(track.openPartitions, first);
    this.#waiting.set(track, { ends, isFinal: false });
    this.#advance(track, ends);
    this.#schedule();
  }

  delete(track: Track): void {
    track.openPartitions = Number.POSITIVE_INFINITY;
    this.#waiting.delete(track);
  }

  close(): void {
    this.#timer?.cancel();
    this.#waiting.clear();
  }

  #schedule(): void {
    if (this.#waiting.size === 0) return;
    this.#timer ??= this.#clock.setTimer(pollMs, () => {
      this.#timer = undefined;
      const ends = this.#topic.ends();
      if (ends.length > 0) for (const track of this.#waiting.keys()) this.#advance(track, ends);
      this.#schedule();
    });
  }

  #advance(track: Track, ends: readonly number[]): void {
    const barrier = this.#waiting.get(track)!;
    for (let at = 0; track.openPartitions < track.next.length;) {
      // A log may have been truncated since.
      if (track.position(at) < Math.min(barrier.ends[at] ?? 0, ends[at] ?? 0)) return;
      at += 1;
      if (at < track.openPartitions) continue;
      if (barrier.isFinal) this.#topic.join(track, track.openPartitions++);
      else {
        barrier.ends = ends;
        barrier.isFinal = true;
        at = 0;
      }
    }
    this.delete(track);
  }
}
