// One membership under one member id: joins, keeps a long-poll heartbeat outstanding, and fences
// itself when no heartbeat has succeeded for a session timeout (KIP-848).

import {
  type AssignedTopic,
  type GroupApi,
  type GroupHeartbeatRequest,
  type GroupHeartbeatResponse,
  joinEpoch,
  leaveEpoch,
  type MemberSettings,
  type PartitionRestore,
  staticLeaveEpoch,
  type TopicPartitions,
} from "@varve/api";
import { ClusterError, type ErrorCode, uuidToText } from "@varve/model";
import { Backoff, type Timer } from "@varve/runtime";
import { Alarm } from "../../base/retries/alarm.ts";
import type { Wait } from "../../base/retries/wait-warnings.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { HeartbeatLease } from "../../connection/brokers/heartbeat-connections.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { retryIndefinitely } from "../consumer/locator.ts";
import { BlockDetector } from "./block-detector.ts";
import type { MemberIdentity } from "./group-options.ts";

/** A heartbeat response this late suggests a stalled coordinator. */
const overdueMsMax = 2_000;
/**
 * The longest wait of a long-poll heartbeat while the member restores a pipeline's state. Heartbeats report the
 * restore's progress, and the limit keeps that current.
 */
const restoringWaitMsMax = 1_000;
const fencingCodes: ReadonlySet<ErrorCode> = new Set([
  "UNKNOWN_MEMBER_ID",
  "FENCED_MEMBER_EPOCH",
  "STALE_MEMBER_EPOCH",
]);

export interface SessionOwner {
  /** Where the member writes dead letters, which each heartbeat tells the coordinator. */
  readonly deadLetterTopic?: string | undefined;
  /** Every partition that the member may still process or commit. */
  owned(): readonly TopicPartitions[];
  assigned(topics: readonly AssignedTopic[]): void;
}

/** Whether a session that ended with `error` should be followed by a new one. */
export function isFencing(error: unknown): boolean {
  return error instanceof ClusterError && fencingCodes.has(error.code);
}

export class Session {
  readonly groupId: string;
  readonly backoff: Backoff;
  readonly #context: ClientContext;
  readonly #settings: MemberSettings;
  readonly #owner: SessionOwner;
  readonly #memberId: string;
  readonly #ended = new AbortController();
  readonly #expiry: Alarm;
  readonly #heartbeatWait: Wait;
  readonly #blocks: BlockDetector;
  readonly #restores = new Set<() => PartitionRestore>();
  /**
   * The member's settings with its new topic list, if its subscription has changed since it joined. Every
   * heartbeat repeats them, since any one may be lost.
   */
  #changedSettings: MemberSettings | undefined;
  #memberEpoch = joinEpoch;
  #assignmentVersion = 0;
  /**
   * The monotonic time at which the session expires. Counts from when a heartbeat was sent, so it
   * is never later than the coordinator's.
   */
  #expiresMs: number | undefined;
  /**
   * The number of the latest heartbeat. Only that heartbeat schedules the next one, so that a superseded request
   * starts no second loop.
   */
  #sequence = 0;
  #failures = 0;
  /**
   * How late the last heartbeat response was, beyond its long-poll wait. The next heartbeat gets that much extra
   * time before it counts as overdue.
   */
  #lateMs = 0;
  #lastSentMs = 0;
  #unreleasedSinceMs: number | undefined;
  #timer: Timer | undefined;
  #lease: HeartbeatLease | undefined;
  /**
   * The connection of the last successful heartbeat. It stays open until a heartbeat succeeds on a new one,
   * because the coordinator removes a member whose connection has closed.
   */
  #provenLease: HeartbeatLease | undefined;

  constructor(context: ClientContext, groupId: string, settings: MemberSettings, owner: SessionOwner) {
    const { clock, entropy } = context.ports;
    this.groupId = groupId;
    this.backoff = new Backoff(
      entropy,
      context.retryBackoffMs,
      Math.min(context.retryBackoffMsMax, settings.sessionTimeoutMs / 10),
    );
    this.#context = context;
    this.#settings = settings;
    this.#owner = owner;
    this.#memberId = uuidToText(entropy.bytes(16));
    this.#expiry = new Alarm(clock, () => this.checkExpiry());
    this.#heartbeatWait = this.#newWait();
    this.#blocks = new BlockDetector(clock);
  }

  /** Aborts, with the cause, when the session ends. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  get identity(): MemberIdentity {
    return { memberId: this.#memberId, memberEpoch: this.#memberEpoch };
  }

  /** Sends a heartbeat now, which supersedes the outstanding one. The first one joins the group. */
  heartbeat(): void {
    if (this.signal.aborted) return;
    this.#timer?.cancel();
    const sequence = ++this.#sequence;
    this.#send(sequence).catch((error: unknown) => {
      if (sequence === this.#sequence) this.#failed(error);
    });
  }

  /**
   * Makes every heartbeat report how far a pipeline has restored one partition's state from its changelog, until
   * the returned function is called.
   */
  reportRestore(progress: () => PartitionRestore): () => void {
    this.#restores.add(progress);
    // Only the first ends the long poll: superseding heartbeats again and again would hide a stalled coordinator.
    if (this.#restores.size === 1 && this.#failures === 0) this.heartbeat();
    return () => this.#restores.delete(progress);
  }

  /** Replaces the topics of a member that has joined. */
  subscribe(topicNames: readonly string[]): void {
    if (topicNames.join() === (this.#changedSettings ?? this.#settings).topicNames.join()) return;
    this.#changedSettings = { ...this.#settings, topicNames };
    this.heartbeat();
  }

  checkExpiry(): void {
    if (this.#expiresMs === undefined || this.signal.aborted) return;
    if (this.#context.ports.clock.monotonicMs() < this.#expiresMs) return this.#expiry.at(this.#expiresMs);
    this.end(
      new ClusterError(
        "UNKNOWN_MEMBER_ID",
        `group ${this.groupId}: no heartbeat succeeded for ${this.#settings.sessionTimeoutMs} ms`,
      ),
    );
  }

  /** Calls the coordinator, and retries until the call succeeds or `signal` aborts. */
  call<T extends object>(
    what: string,
    work: (groups: GroupApi, signal: AbortSignal) => Promise<T>,
    signal: AbortSignal = this.signal,
  ): Promise<T> {
    const wait = this.#newWait();
    return retryIndefinitely(this.#context, this.backoff, signal, () =>
      this.#context.coordinators.call(this.groupId, what, work, { signal, wait }),
    );
  }

  /**
   * Ends the group session locally, which stops its heartbeats and aborts its `signal`. The caller must then call
   * `leave`, to tell the coordinator.
   */
  end(reason: unknown): void {
    if (!this.signal.aborted && isFencing(reason)) this.#warnOfBlock();
    this.#sequence += 1;
    this.#timer?.cancel();
    this.#expiry.cancel();
    this.#ended.abort(reason);
  }

  /**
   * Tells the coordinator that the member is gone. An expired session leaves too: a newly elected
   * coordinator would otherwise reserve its partitions for another session timeout.
   * @param mayReturn A static member keeps its partitions until its session times out.
   */
  async leave(reason: string, mayReturn: boolean, signal: AbortSignal): Promise<void> {
    this.end(new ClusterError("INVALID_REQUEST", `the consumer has left group ${this.groupId}`));
    if (this.#lease === undefined) return;
    const memberEpoch = mayReturn && this.#settings.instanceId !== undefined ? staticLeaveEpoch : leaveEpoch;
    const request = { ...this.#request(0), memberEpoch, settings: undefined, owned: undefined, reason };
    try {
      await this.call("leaving the group", (groups, within) => groups.heartbeat(request, within), signal);
    } finally {
      this.#lease.release();
      this.#provenLease?.release();
    }
  }

  #warnOfBlock(): void {
    this.#blocks.settled();
    const { blockedMs } = this.#blocks;
    if (blockedMs === undefined) return;
    const cause = `the event loop was blocked or the process frozen for up to ${Math.round(blockedMs)} ms`;
    const effect = `so a member of group ${this.groupId} lost its partitions, and uncommitted records will run again`;
    const advice = "Raise both sessionTimeoutMs and disconnectTimeoutMs, or move the work to a worker thread";
    this.#context.warn(`${cause}, ${effect}. ${advice}`, { group: this.groupId });
  }

  #newWait(): Wait {
    return this.#context.waits.track(`a member of group ${this.groupId} is waiting for its coordinator`);
  }

  #request(waitMs: number): GroupHeartbeatRequest {
    return {
      groupId: this.groupId,
      ...this.identity,
      assignmentVersion: this.#assignmentVersion,
      settings: this.#memberEpoch === joinEpoch ? this.#settings : this.#changedSettings,
      owned: this.#owner.owned(),
      waitMs,
      reason: undefined,
      appliesRepairs: true,
      ...(this.#owner.deadLetterTopic !== undefined && { deadLetterTopic: this.#owner.deadLetterTopic }),
      ...(this.#restores.size > 0 && { restores: Array.from(this.#restores, (progress) => progress()) }),
    };
  }

  async #send(sequence: number): Promise<void> {
    const { brokers, coordinators, ports } = this.#context;
    const { sessionTimeoutMs } = this.#settings;
    const address = await coordinators.find(this.groupId, this.signal);
    if (sequence !== this.#sequence) return;
    if (address !== this.#lease?.connection.address) this.#unreleasedSinceMs = undefined;
    const lease = brokers.heartbeatConnections.acquire(address);
    if (this.#lease !== this.#provenLease) this.#lease?.release();
    this.#lease = lease;
    const sentMs = ports.clock.monotonicMs();
    this.#lastSentMs = sentMs;
    // Keep a third of the session in reserve to find a new coordinator if this one stalls.
    const spareMs = this.#failures > 0 ? 0 : (this.#expiresMs ?? sentMs) - sentMs - sessionTimeoutMs / 3;
    const waitMsMax = this.#restores.size > 0 ? restoringWaitMsMax : Number.POSITIVE_INFINITY;
    const waitMs = Math.floor(Math.max(0, Math.min(spareMs, sessionTimeoutMs / 3, waitMsMax)));
    const overdueMs = Math.min(overdueMsMax, sessionTimeoutMs / 8) * Math.min(this.#failures + 1, 4);
    const timeoutMs = waitMs + overdueMs + this.#lateMs;
    this.#blocks.sent(sentMs, sentMs + timeoutMs);
    const overdue = ports.clock.setTimer(timeoutMs, () =>
      this.#failed(new ClusterError("REQUEST_TIMED_OUT", "the heartbeat is overdue")),
    );
    // A retry may reach a hung coordinator just before it is replaced, and outlast the session there.
    const moved = this.#failures > 0 ? coordinators.watch(this.groupId, address, () => this.heartbeat()) : undefined;
    this.#timer = {
      cancel() {
        overdue.cancel();
        moved?.cancel();
      },
    };
    const response = await lease.connection.groups.heartbeat(this.#request(waitMs), this.signal);
    this.checkExpiry();
    if (this.signal.aborted) return;
    this.#heartbeatWait.end();
    this.#apply(response, sentMs);
    this.#lateMs = Math.min(Math.max(0, ports.clock.monotonicMs() - sentMs - waitMs), sessionTimeoutMs / 4);
    // On a congested link a new connection may never get through, while this one still works.
    if (this.#failures > 0) lease.reinstate();
    if (sequence !== this.#sequence) return;
    this.#failures = 0;
    this.#blocks.settled();
    this.#blocks.succeeded(sentMs);
    this.#provenLease?.release();
    this.#provenLease = lease;
    this.heartbeat();
  }

  #apply({ memberEpoch, assignmentVersion, assignment }: GroupHeartbeatResponse, sentMs: number): void {
    this.#expiresMs = Math.max(this.#expiresMs ?? sentMs, sentMs + this.#settings.sessionTimeoutMs);
    this.checkExpiry();
    if (assignmentVersion <= this.#assignmentVersion || this.signal.aborted) return;
    this.#assignmentVersion = assignmentVersion;
    this.#memberEpoch = memberEpoch;
    if (assignment !== undefined) this.#owner.assigned(assignment);
  }

  #failed(error: unknown): void {
    const { coordinators, ports } = this.#context;
    this.#blocks.settled();
    if (!this.#awaitsPredecessor(error) && !isTransient(error)) return this.end(error);
    if (this.#lease !== undefined) coordinators.forget(this.groupId, this.#lease.connection.address);
    if (error.code === "NETWORK_EXCEPTION" || error.code === "REQUEST_TIMED_OUT") this.#lease?.retire();
    this.#heartbeatWait.retrying(error);
    this.#failures += 1;
    this.#timer?.cancel();
    this.#timer = ports.clock.setTimer(this.backoff.delayMs(this.#failures), () => this.heartbeat());
  }

  /**
   * Whether a static member should retry a failed join, because an earlier member still holds its instance id. If
   * that member's machine has failed, the id is freed only when its session times out, so the retries last 1.5
   * session timeouts. That period restarts after any other error, and while the coordinator has not heard from the
   * holder, since a newly loaded coordinator restarts the holder's session.
   */
  #awaitsPredecessor(error: unknown): error is ClusterError {
    if (!(error instanceof ClusterError) || error.code !== "UNRELEASED_INSTANCE_ID") {
      this.#unreleasedSinceMs = undefined;
      return false;
    }
    if (error.details?.reason === "holder-unconfirmed") this.#unreleasedSinceMs = undefined;
    this.#unreleasedSinceMs ??= this.#context.ports.clock.monotonicMs();
    // The response may be old, if this process was paused. It only proves a holder when the request left.
    return this.#lastSentMs - this.#unreleasedSinceMs < 1.5 * this.#settings.sessionTimeoutMs;
  }
}
