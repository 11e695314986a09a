// Passes a reservation (the offsets that may have been delivered without stored locks) from one load of a queue
// partition to the next. The next load locks those jobs, and the previous one frees those that it did not deliver.

import { type Instant, type JobQueue, unknownOwner } from "@varve/coordinators";
import { failureOf, type Offset } from "@varve/model";
import { anySignal } from "@varve/runtime";
import { attempt } from "../../calls/attempt.ts";
import { awaitCurrentMetadata } from "../../metadata/read-barrier.ts";
import { queueLoadWaitMsMax } from "../limits.ts";
import { instant, type QueueContext, type QueuePlace } from "../queue-context.ts";
import { isLeaderMoving } from "../routing/queue-router.ts";
import type { Reservation } from "./reservation.ts";
import type { StateWriter } from "./state-writer.ts";

/**
 * How long an unloaded queue waits for its last state write before it tells the next leader anyway which jobs it
 * never delivered. The coordinator may be unreachable, and that leader should not wait for it.
 */
const lastWriteMsMax = 1_000;

/** The view of a `LoadedQueue` that {@link ReservationHandover} needs to lock and free reserved jobs. */
interface ReservingQueue {
  readonly place: QueuePlace;
  readonly jobs: JobQueue;
  advance(): Instant;
  readAhead(end: number): Promise<boolean>;
  commit(): Promise<void>;
}

/**
 * Keeps jobs that were delivered before their locks were stored from going to a second worker, when a
 * queue partition changes its leader or is reloaded. The stored state names a range of offsets that may
 * have been delivered that way.
 *
 * The new leader locks that range (`lockPossiblyDelivered`) before it serves any request. The old
 * leader frees the part that it never delivered (`end` or `release`). If it cannot, those jobs wait
 * until their locks expire.
 */
export class ReservationHandover {
  readonly #context: QueueContext;
  readonly #queue: ReservingQueue;
  readonly #reservation: Reservation;
  readonly #writer: StateWriter;

  constructor(context: QueueContext, queue: ReservingQueue, reservation: Reservation, writer: StateWriter) {
    this.#context = context;
    this.#queue = queue;
    this.#reservation = reservation;
    this.#writer = writer;
  }

  /**
   * Locks the jobs that the previous leader may have delivered without storing their locks, so that no
   * second worker gets them and their workers can acknowledge them. Call after a load, before serving any
   * request.
   */
  async lockPossiblyDelivered(): Promise<void> {
    const end = this.#reservation.inherit();
    const { jobs } = this.#queue;
    const { clock } = this.#context.broker;
    const owner = jobs.bookkeeping.reservedOwner;
    jobs.lockWhenRead(end, owner, instant(clock));
    jobs.reserve(end > jobs.head.readOffset ? end : 0, owner);
    if (end > jobs.head.readOffset) await this.#queue.readAhead(end).catch(failureOf);
    // If the read above failed or stopped early, the remaining jobs get a lock without an owner.
    // By the time they are read, `owner` may have a connection hold: an open subscription that keeps its
    // locks from expiring. The jobs that it never received are requeued when that hold begins, so a job
    // that was locked for it afterwards would stay locked. A lock without an owner expires.
    jobs.lockWhenRead(end, unknownOwner, instant(clock));
  }

  /**
   * Unlocks the jobs from the offset `from` on that this leader locked only in case the previous leader
   * had delivered them. Call when the leader of `leaderEpoch` reports that it did not. Only the direct
   * predecessor's report counts, since a leader in between may have delivered the jobs.
   */
  returnReserved(leaderEpoch: number, from: number): void {
    if (leaderEpoch + 1 !== this.#queue.place.leadership.leaderEpoch) return;
    const end = this.#reservation.predecessorsEnd;
    this.#queue.jobs.members.returnAll(undefined, this.#queue.advance(), (offset) => offset < from || offset >= end);
  }

  /**
   * Gives up the reserved, unread offsets, and stores that change. Otherwise the next leader would lock their
   * jobs, which would wait until the locks expire.
   */
  async end(): Promise<void> {
    this.#reservation.withdraw();
    if (this.#queue.jobs.bookkeeping.reservedEnd > 0 || !this.#writer.isKnown) await this.#queue.commit();
  }

  /**
   * Keeps the next leader from locking jobs that the stored state marks as possibly delivered, but that
   * this leader never delivered. Call after the queue was unloaded. It shrinks the marked range with a
   * last write or, if the next leader has loaded the state already, tells that leader where deliveries
   * ended.
   */
  async release(): Promise<void> {
    const { broker, signal } = this.#context;
    const { partition, leadership } = this.#queue.place;
    if (!this.#reservation.isOpen && this.#writer.isKnown) return;
    const { loads } = this.#reservation;
    // The write in flight may yet succeed and deliver its jobs, so an early report leaves those locked.
    const overdue = broker.clock.setTimer(lastWriteMsMax, () => {
      this.#tellNextLeader(loads, this.#writer.sentReadOffset).catch(failureOf);
    });
    try {
      if (await this.#shrinkStored()) return;
    } finally {
      overdue.cancel();
    }
    // A failed write may mean that the coordinator is moving, often just before this partition does. If the
    // leadership ends while the reload waits for the coordinator, no later load can report to the next leader.
    if (!this.#writer.isKnown && partition.leaderEpoch === leadership.leaderEpoch) await this.#awaitLeadershipEnd();
    if (partition.leaderEpoch === leadership.leaderEpoch) await awaitCurrentMetadata(broker, signal);
    await this.#tellNextLeader(loads, this.#writer.durableReadOffset);
  }

  /**
   * Makes a last state write that stops marking undelivered offsets as possibly delivered.
   * @returns false if the next leader must be told instead.
   */
  async #shrinkStored(): Promise<boolean> {
    const { writes, signal } = this.#context;
    const { groupId, partition } = this.#queue.place;
    await this.#writer.commit().catch(failureOf);
    if (this.#context.signal.aborted) return true;
    if (!this.#writer.isKnown) return false;
    if (!this.#reservation.isOpen) return true;
    const blocks = [this.#queue.jobs.lastHeadWithReservation(this.#reservation.neededEnd)];
    const write = { groupId, id: partition.id, stateEpoch: this.#writer.stateEpoch, blocks };
    return (await writes.write(write, signal).catch((error) => void failureOf(error))) !== undefined;
  }

  /** Waits until this broker stops leading the partition, but no longer than a reload waits for its coordinator. */
  async #awaitLeadershipEnd(): Promise<void> {
    const { broker, signal } = this.#context;
    const { promise, resolve } = Promise.withResolvers<void>();
    const stopListening = this.#queue.place.leadership.listen({
      appended() {},
      watermarksMoved() {},
      ended: () => resolve(),
    });
    await attempt(broker.clock, queueLoadWaitMsMax, anySignal([signal]), () => promise)
      .finally(stopListening)
      .catch(failureOf);
  }

  /**
   * Tells the next leader from which offset on this leader delivered no job.
   * @param storedEnd jobs before this offset may have been delivered with stored locks.
   */
  async #tellNextLeader(loads: number, storedEnd: number): Promise<void> {
    const { router, signal } = this.#context;
    const { groupId, partition, leadership } = this.#queue.place;
    if (this.#context.signal.aborted) return;
    // A later load here may have delivered more.
    if (partition.leaderEpoch === leadership.leaderEpoch || loads !== this.#reservation.loads) return;
    const from = Math.max(this.#reservation.neededEnd, storedEnd) as Offset;
    await router.retrying(isLeaderMoving, signal, () =>
      router.toLeader(partition.id, signal, (peer, within) =>
        peer.releaseReservation(groupId, partition.id, leadership.leaderEpoch, from, within),
      ),
    );
  }
}
