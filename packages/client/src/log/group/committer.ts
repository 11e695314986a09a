// Commits the offsets of one session in the background. One request is in flight at a time, and a
// sequence number keeps an abandoned attempt from overwriting a later commit.

import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { messageWithTopic } from "../../base/errors/topic-name.ts";
import { Alarm } from "../../base/retries/alarm.ts";
import type { Checkpoint, GroupOptions } from "./group-options.ts";
import type { OwnedPartition } from "./owned-partition.ts";
import { isFencing, type Session } from "./session.ts";

/** The most offsets in one commit request, which then stays under 1 MiB even with the largest metadata. */
export const offsetsPerRequest = 200;

type Rejections = Map<OwnedPartition, ClusterError>;
type OnCommitted = NonNullable<GroupOptions["onCommitted"]>;

export class Committer {
  readonly #clock: Clock;
  readonly #session: Session;
  readonly #intervalMs: number;
  readonly #onCommitted: OnCommitted;
  /** If set, the metadata of every commit. */
  readonly #metadata: string | undefined;
  readonly #alarm: Alarm;
  readonly #queued = new Set<OwnedPartition>();
  #sequence = 0;
  #latest: Promise<unknown> = Promise.resolve();
  /** The next offset commit, which is waiting for the one in flight to end. Further `flush` calls share it. */
  #waiting: Promise<Rejections> | undefined;

  constructor(clock: Clock, session: Session, intervalMs: number, onCommitted: OnCommitted, metadata?: string) {
    this.#metadata = metadata;
    this.#clock = clock;
    this.#session = session;
    this.#intervalMs = intervalMs;
    this.#onCommitted = onCommitted;
    this.#alarm = new Alarm(clock, () => void this.flush());
    session.signal.addEventListener("abort", () => this.#alarm.cancel(), { once: true });
  }

  /** Schedules a commit of the partition's offset within the commit interval. */
  queue(partition: OwnedPartition): void {
    this.#queued.add(partition);
    if (!this.#session.signal.aborted) this.#alarm.at(this.#clock.monotonicMs() + this.#intervalMs);
  }

  /**
   * Commits everything queued so far, through coordinator failovers.
   * @returns The partitions that the coordinator rejected, usually because their topic is deleted.
   * @throws Why the session ended, if it ends before the ack.
   */
  flush(): Promise<Rejections> {
    if (this.#waiting === undefined) {
      this.#waiting = this.#latest.then(() => this.#commitQueued());
      // After a failure, every later flush rejects with the same error.
      this.#latest = this.#waiting;
      this.#latest.catch((error: unknown) => this.#session.end(error));
    }
    return this.#waiting;
  }

  /** Commits what is queued without waiting for the commit interval. */
  hurry(): void {
    if (this.#queued.size > 0 && !this.#session.signal.aborted) void this.flush();
  }

  /** Commits everything queued so far, and throws if the coordinator rejected one of `partitions`. */
  async commit(partitions: readonly OwnedPartition[]): Promise<void> {
    const rejections = await this.flush();
    for (const partition of partitions) if (rejections.has(partition)) throw rejections.get(partition);
  }

  /**
   * Returns the sequence number for the next offset commit, which keeps a delayed request from overwriting a later
   * commit. Transactional offset commits take their numbers from here too.
   */
  nextSequence(): number {
    return ++this.#sequence;
  }

  async #commitQueued(): Promise<Rejections> {
    this.#waiting = undefined;
    this.#alarm.cancel();
    const entries = [...this.#queued].map((partition) => {
      const checkpoint = partition.uncommitted!();
      return [partition, { ...checkpoint, metadata: this.#metadata ?? checkpoint.metadata }] as const;
    });
    for (const partition of this.#queued) partition.uncommitted = undefined;
    this.#queued.clear();
    const rejections: Rejections = new Map();
    for (let at = 0; at < entries.length; at += offsetsPerRequest)
      await this.#send(entries.slice(at, at + offsetsPerRequest), rejections);
    return rejections;
  }

  async #send(entries: readonly (readonly [OwnedPartition, Checkpoint])[], rejections: Rejections): Promise<void> {
    const { groupId, identity: member } = this.#session;
    const request = {
      groupId,
      member,
      sequence: this.nextSequence(),
      offsets: entries.map(([{ id, position }, checkpoint]) => ({ id, ...checkpoint, repairId: position?.repair?.id })),
    };
    const outcomes = await this.#session.call("committing offsets", (groups, signal) =>
      groups.commitOffsets(request, signal),
    );
    const acked = entries.flatMap(([owned, checkpoint], at) => {
      const outcome = outcomes[at]!;
      if (outcome.kind === "ok") return [{ topic: owned.topic, partition: owned.partition, ...checkpoint }];
      rejections.set(
        owned,
        new ClusterError(outcome.failure.code, `${owned.name}: ${messageWithTopic(outcome.failure, owned.topic)}`),
      );
      // The coordinator's metadata may only be behind, so try again while the partition is owned.
      if (owned.uncommitted === undefined) owned.storeLazily(() => checkpoint);
      return [];
    });
    if (acked.length > 0) this.#onCommitted(acked, member);
    for (const error of rejections.values()) if (isFencing(error)) throw error;
  }
}
