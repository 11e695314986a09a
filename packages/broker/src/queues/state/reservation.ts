// The reservation, which lets a leader deliver new jobs before their locks are stored.
// docs/internals/queue-message.md lists the checks of each rule.

import { isReservable, type JobQueue, type NewJob, reservationLeaseMs, unknownOwner } from "@varve/coordinators";
import { featureLevels, invariant, type QueueSettings } from "@varve/model";
import type { Leadership } from "@varve/partition";
import type { QueuePlace } from "../queue-context.ts";
import type { LockedRange } from "../records/record-run.ts";

/**
 * How many unread offsets a leader marks in advance as possibly delivered, so that it can deliver their
 * jobs without waiting for locks to be stored. After a crash, up to this many undelivered jobs wait for
 * a lock to expire.
 */
const reservedOffsets = 1_024;

const limitKeys = [
  "share.rate.limit.jobs",
  "share.partition.concurrency",
  "share.key.concurrency",
  "share.key.rate.limit.jobs",
] as const;

/**
 * What the leader of a partition has delivered before storing the locks. It is kept per leader epoch, so
 * that a leader which unloads and reloads a queue still knows what it has delivered.
 */
interface UnstoredDeliveries {
  /** By group id, the offset after the last delivered job whose lock may not be stored yet. */
  readonly ends: Map<string, number>;
  /**
   * The lowest offset that this leader has ever delivered without a stored lock, in any group; Infinity
   * if none.
   */
  first: number;
  /**
   * How many times this leader has loaded any group's queue state in the partition. The cleanup of an
   * unloaded queue compares it to detect a reload, which may have delivered more jobs.
   */
  loads: number;
}

const unstoredByLeadership = new WeakMap<Leadership, UnstoredDeliveries>();

/** Describes a write of queue state that carries a {@link Reservation}, which is usable once the write is durable. */
export interface ReservingWrite {
  /** The next offset that the queue will read, as stored by this write. The reserved range starts here. */
  readonly readOffset: number;
  /** The exclusive end of the offsets that this write reserves; 0 if it reserves none. */
  readonly end: number;
  /**
   * The consumer that the offsets are reserved for: the hash of one member id, or `unknownOwner` for any SDK
   * worker.
   */
  readonly owner: number;
  /** The `JobQueue.bookkeeping` object that this write stores: the queue's counters, and the reserved range. */
  readonly bookkeeping: JobQueue["bookkeeping"];
  /** The monotonic time at which the write was sent. Its reservation is usable for `reservationLeaseMs` from then. */
  readonly sentMs: number;
}

/**
 * Lets a leader deliver new jobs without first waiting for their locks to be stored.
 *
 * If a leader delivered a job and crashed before storing its lock, the next leader would give the running
 * job to a second worker. Storing each lock first prevents that, but adds a replicated write to each
 * job's latency. So while consumers keep the queue empty, every state write also announces in advance:
 * "the jobs from the read position up to `reservedEnd` may have been delivered". The next load of the
 * state treats these jobs as locked (`ReservationHandover`). The real locks follow in the next write, at
 * most 25 ms later. The price is that after a crash, a reserved job that no consumer received waits
 * until its lock expires.
 *
 * A reservation goes through these states:
 * 1. *None.* Each delivery waits for a write.
 * 2. *Wanted.* An eligible consumer has locked jobs (`tryRecordDelivery` returned false).
 * 3. *In flight.* A write that found no job waiting carries the reservation (`prepare`).
 * 4. *Usable.* That write is durable (`stored`), and `tryRecordDelivery` returns true for new jobs
 *   in the range. Each later write moves the range forward and renews the lease, or removes the
 *   reservation if jobs are waiting.
 * 5. *Lapsed.* No eligible consumer has come for a lease's duration (`hasLapsed`). A write removes it.
 *
 * A leader that writes nothing cannot notice that it is deposed. So it uses a reservation only for a
 * lease of `reservationLeaseMs` from sending the write, and the next leader adds that time to the locks
 * it assumes.
 */
export class Reservation {
  readonly #jobs: JobQueue;
  readonly #groupId: string;
  readonly #unstored: UnstoredDeliveries;
  /** The first offset of this leader's epoch. No earlier leader can have delivered a record at or above it. */
  readonly #epochStart: number;
  /** The {@link ReservingWrite.owner} of the last durable state write. */
  #owner: number = unknownOwner;
  /**
   * The first offset that may be delivered before its lock is stored. After a crash, the next leader
   * might not lock a job below this offset, and would give it to a second worker. Infinity from a reset
   * of the queue until the next state write.
   */
  #usableFrom = 0;
  /**
   * The exclusive end of the offsets whose jobs may be delivered before their locks are stored.
   *
   * Invariant: both the durable state and any write in flight mark these offsets as possibly delivered,
   * since a crash may leave either one. So the value falls when a write is sent, but rises only once a
   * write is durable.
   */
  #usableEnd = 0;
  /**
   * The monotonic time at which this leader must stop using the reservation, since another leader may have
   * taken over. Each durable state write extends it.
   */
  #leaseEndMs = 0;
  /**
   * The queue's counters (`JobQueue.bookkeeping`) as of the last durable write, kept to detect jobs that
   * have finished only in memory. Finishing a job replaces the queue's object, so comparing by identity
   * is enough.
   */
  #storedBookkeeping: JobQueue["bookkeeping"] | undefined;
  /**
   * The monotonic time until which each state write reserves offsets. It is extended whenever an eligible
   * consumer acquires jobs.
   */
  #wantedUntilMs = 0;
  /** The {@link ReservingWrite.owner} of the next state write: the last consumer that tried to use the reservation. */
  #wantedOwner: number = unknownOwner;
  /**
   * The offset after the jobs that may have been delivered without stored locks before this queue was
   * loaded. Each state write keeps marking them as possibly delivered, in case this leader crashes too.
   * The value becomes 0 once their locks are stored.
   */
  #inheritedEnd = 0;

  constructor(jobs: JobQueue, { groupId, leadership }: QueuePlace) {
    this.#jobs = jobs;
    this.#groupId = groupId;
    this.#epochStart = leadership.epochStart;
    this.#unstored = unstoredByLeadership.get(leadership) ?? {
      ends: new Map(),
      first: Number.POSITIVE_INFINITY,
      loads: 0,
    };
    unstoredByLeadership.set(leadership, this.#unstored);
    this.#unstored.loads += 1;
  }

  /**
   * Whether offsets are reserved beyond those that consumers may already have received. If this leader
   * crashed now, the next would lock the jobs at those offsets needlessly.
   */
  get isOpen(): boolean {
    return this.#jobs.bookkeeping.reservedEnd > this.neededEnd;
  }

  /**
   * The offset after the last job that may have been delivered without a stored lock; 0 if there is
   * none. The stored state must keep marking the offsets up to here as possibly delivered.
   */
  get neededEnd(): number {
    return Math.max(this.#inheritedEnd, this.#unstored.ends.get(this.#groupId) ?? 0);
  }

  /**
   * A counter that rises whenever this leader loads any group's queue state in the partition. Compare it
   * across an await to detect that an unloaded queue may have been reloaded, and may have delivered more
   * jobs.
   */
  get loads(): number {
    return this.#unstored.loads;
  }

  /**
   * The offset below which only an earlier leader, and not this one, can have delivered jobs without
   * stored locks.
   */
  get predecessorsEnd(): number {
    return Math.min(this.#epochStart, this.#unstored.first);
  }

  /**
   * Works out which unread jobs consumers may already be running, although no lock is stored for them.
   * Call once after loading the queue's state.
   * @returns the offset below which unread jobs must be treated as locked.
   */
  inherit(): number {
    // A consumer can have only records from before this epoch, or ones delivered here before a reload.
    this.#inheritedEnd = Math.min(this.#jobs.bookkeeping.reservedEnd, Math.max(this.#epochStart, this.neededEnd));
    return this.#inheritedEnd;
  }

  /** Makes the reservation unusable until a later state write is durable. Call when the queue's position is reset. */
  reset(): void {
    this.#unstored.ends.delete(this.#groupId);
    this.#inheritedEnd = 0;
    this.#usableFrom = Number.POSITIVE_INFINITY;
  }

  /**
   * Checks newly read jobs for any that must have a stored lock before delivery, such as a delayed job
   * (see `isReservable`). If there is one, all jobs at lower offsets need stored locks too.
   */
  exclude(jobs: readonly NewJob[], featureLevel: number): void {
    // A next leader of 0.5.0 would lock no job that keeps its result or has retry options.
    const isOlder = featureLevel < featureLevels.reservedNamedJobs;
    const last = jobs.findLast((job) => !isReservable(job) || (isOlder && (job.isTracked || job.rules !== undefined)));
    this.#usableFrom = Math.max(this.#usableFrom, (last?.offset ?? -1) + 1);
  }

  /**
   * Makes all jobs read so far need a stored lock before their delivery. Call when a state write is
   * requested. That write may store these jobs as ready, and after a crash the next leader assumes locks
   * only for jobs beyond the stored read position.
   */
  excludeRead(): void {
    this.#usableFrom = Math.max(this.#usableFrom, this.#jobs.head.readOffset);
  }

  /**
   * Decides whether newly locked jobs may be delivered before their locks are stored.
   *
   * This call changes state, so make it only for jobs that are about to be sent. If it returns true, it
   * has recorded the jobs as delivered. Whatever it returns, it asks the next state write to reserve
   * offsets for `owner`, unless the queue's settings rule that out.
   * @param owner `unknownOwner` for an SDK worker, or the hash of the member id if the member keeps its
   *   locks for as long as it stays connected.
   * @param nowMs monotonic time.
   */
  tryRecordDelivery(ranges: readonly LockedRange[], owner: number, nowMs: number): boolean {
    const { settings, bookkeeping } = this.#jobs;
    // Gateways' filtered queues share a topic. Each record for another queue would land in this queue's
    // reserved offsets, and cost a write.
    if (!allowsReservation(settings) || (owner !== unknownOwner && settings["share.filter"] !== "")) return false;
    // No worker can return a reserved job that it never got, so after a crash its whole key would wait for the lock.
    if (owner === unknownOwner && settings["share.order"] === "key") return false;
    this.#wantedUntilMs = nowMs + reservationLeaseMs;
    this.#wantedOwner = owner;
    if (nowMs >= this.#leaseEndMs || owner !== this.#owner) return false;
    // If the previous job of a key has finished only in memory, a crash would run it again after this
    // one.
    if (settings["share.order"] === "key" && bookkeeping !== this.#storedBookkeeping && ranges.some(hasKey))
      return false;
    let end = this.#unstored.ends.get(this.#groupId) ?? 0;
    for (let at = 0; at < ranges.length; at += 1) {
      const { firstOffset, lastOffset, deliveryCount } = ranges[at]!;
      end = Math.max(end, lastOffset + 1);
      if (deliveryCount > 1 || firstOffset < this.#usableFrom || end > this.#usableEnd) return false;
      this.#unstored.first = Math.min(this.#unstored.first, firstOffset);
    }
    invariant(end <= bookkeeping.reservedEnd, "a job without a stored lock lies beyond the reservation");
    invariant(owner === bookkeeping.reservedOwner, "a job without a stored lock is reserved for another owner");
    this.#unstored.ends.set(this.#groupId, end);
    return true;
  }

  /**
   * Gives up the reserved, unread offsets, so that the next leader does not lock their jobs needlessly. It
   * takes effect at the next state write, unless a consumer tries to use the reservation first.
   */
  withdraw(): void {
    this.#wantedUntilMs = 0;
  }

  /**
   * Whether offsets are still reserved, although no consumer has needed them for `reservationLeaseMs`. A
   * state write should then free them, or a crash would lock their jobs needlessly.
   */
  hasLapsed(nowMs: number): boolean {
    return this.isOpen && nowMs >= this.#wantedUntilMs;
  }

  /**
   * Decides which offsets the next state write reserves, and puts that range into `JobQueue.bookkeeping`.
   * Call just before the state is encoded.
   * @param isDrained whether no job is waiting. A backlog is never reserved, since a crash would leave it
   *   locked.
   * @returns what to pass to `stored` once the write is durable.
   */
  prepare(isDrained: boolean, nowMs: number): ReservingWrite {
    const { readOffset } = this.#jobs.head;
    const isInherited = this.#inheritedEnd > readOffset;
    const owner = isInherited ? this.#jobs.bookkeeping.reservedOwner : this.#wantedOwner;
    const isWanted = isDrained && nowMs < this.#wantedUntilMs && allowsReservation(this.#jobs.settings);
    const end = isWanted ? readOffset + reservedOffsets : 0;
    this.#jobs.reserve(Math.max(end, isInherited ? this.#inheritedEnd : 0), owner);
    // The durable reservation is of no use if it predates a reset, or if this write changes its owner.
    this.#usableEnd =
      this.#usableFrom === Number.POSITIVE_INFINITY || owner !== this.#owner ? 0 : Math.min(this.#usableEnd, end);
    this.#usableFrom = readOffset;
    return { readOffset, end, owner, bookkeeping: this.#jobs.bookkeeping, sentMs: nowMs };
  }

  /**
   * Call when a write of the queue's state has become durable. The leader may then deliver the jobs at
   * the offsets [readOffset, end) before storing their locks, until `reservationLeaseMs` after the
   * write was sent.
   *
   * Do not call it for a write without changes. Even a deposed coordinator can confirm such a write, so
   * it does not prove that this broker still serves the queue.
   */
  stored({ readOffset, end, owner, bookkeeping, sentMs }: ReservingWrite): void {
    this.#owner = owner;
    this.#storedBookkeeping = bookkeeping;
    this.#usableEnd = end;
    this.#leaseEndMs = sentMs + reservationLeaseMs;
    if (this.#inheritedEnd <= readOffset) this.#inheritedEnd = 0;
    if (this.#unstored.ends.get(this.#groupId)! <= readOffset) this.#unstored.ends.delete(this.#groupId);
  }
}

function hasKey({ recordRuns }: LockedRange): boolean {
  return recordRuns.some(({ keyHash }) => keyHash !== 0);
}

/**
 * Whether a queue's settings allow a {@link Reservation}. They do not if expired locks count as attempts,
 * since a crash would charge jobs that were never delivered. Nor do they with paused keys or limits on rate
 * or concurrency, which the next leader can enforce only if it knows every delivery.
 */
function allowsReservation(settings: QueueSettings): boolean {
  return (
    settings["share.lock.expiry"] !== "count" &&
    settings["share.paused.keys"] === "" &&
    limitKeys.every((key) => settings[key] < 0)
  );
}
