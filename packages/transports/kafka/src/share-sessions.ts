// The share sessions of one listener (KIP-932). A session orders a member's requests and remembers its
// partitions. It ends with the connection that opened it, and the member's jobs are then released.
// An evicted member keeps its jobs, and opens a new session after SHARE_SESSION_NOT_FOUND.

import { ClusterError, type PartitionId, partitionKey } from "@varve/model";
import type { Clock, MemoryGate } from "@varve/runtime";
import {
  connectionShareSessionsMax,
  shareSessionIdleMs,
  shareSessionPartitionsMax,
  shareSessionsMax,
} from "./limits.ts";

export interface ShareMember {
  readonly groupId: string;
  readonly memberId: string;
  readonly user: string;
}

export interface ShareSession extends ShareMember {
  /** The partitions that the share session fetches, by partition key. */
  readonly partitions: ReadonlyMap<string, PartitionId>;
  /** The lock duration of the latest jobs; 0 before the first. */
  lockMs: number;
}

interface Entry extends ShareSession {
  readonly partitions: Map<string, PartitionId>;
  readonly connectionClosed: AbortSignal;
  readonly end: () => void;
  nextEpoch: number;
  lastUsedMs: number;
}

/** The epoch of a request that opens a share session. */
export const openingEpoch = 0;
export const closingEpoch = -1;
const heapBytesOf = { session: 1_500, partition: 200 };
const epochMax = 2 ** 31 - 1;

export class ShareSessions {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #entries = new Map<string, Entry>();
  readonly #countByConnection = new WeakMap<AbortSignal, number>();
  readonly #memory: MemoryGate | undefined;
  #partitionCount = 0;

  constructor(clock: Pick<Clock, "monotonicMs">, memory?: MemoryGate) {
    this.#clock = clock;
    this.#memory = memory;
  }

  get heapBytes(): number {
    return this.#entries.size * heapBytesOf.session + this.#partitionCount * heapBytesOf.partition;
  }

  /**
   * Opens a share session. It replaces an earlier one of the member, which keeps its jobs.
   * @param releaseJobs called when the session ends.
   * @throws {ClusterError} SHARE_SESSION_LIMIT_REACHED; GROUP_AUTHORIZATION_FAILED if another user has the member
   * id.
   */
  open(member: ShareMember, connectionClosed: AbortSignal, releaseJobs: () => void): ShareSession {
    connectionClosed.throwIfAborted();
    const previous = this.#entries.get(keyOf(member));
    if (previous !== undefined) {
      if (previous.user !== member.user)
        throw new ClusterError("GROUP_AUTHORIZATION_FAILED", "the member id belongs to another user");
      this.#remove(previous);
    }
    const count = this.#countByConnection.get(connectionClosed) ?? 0;
    if (count >= connectionShareSessionsMax)
      throw limitReached(`${connectionShareSessionsMax} share sessions on one connection`);
    if (this.#entries.size >= shareSessionsMax) this.#remove(this.#evictableFor(member.user));
    const end = () => {
      this.#remove(entry);
      releaseJobs();
    };
    const entry: Entry = {
      ...member,
      partitions: new Map(),
      lockMs: previous?.lockMs ?? 0,
      connectionClosed,
      end,
      nextEpoch: 1,
      lastUsedMs: this.#clock.monotonicMs(),
    };
    this.#entries.set(keyOf(member), entry);
    this.#countByConnection.set(connectionClosed, count + 1);
    connectionClosed.addEventListener("abort", end);
    return entry;
  }

  /**
   * Checks the epoch of a request, and expects the next one.
   * @throws {ClusterError} SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH
   */
  resume(member: ShareMember, epoch: number): ShareSession {
    const entry = this.#entries.get(keyOf(member));
    if (entry?.user !== member.user)
      throw new ClusterError("SHARE_SESSION_NOT_FOUND", "the member has no share session on this broker");
    entry.lastUsedMs = this.#clock.monotonicMs();
    if (epoch === closingEpoch) return entry;
    if (epoch !== entry.nextEpoch)
      throw new ClusterError("INVALID_SHARE_SESSION_EPOCH", `expected epoch ${entry.nextEpoch}, not ${epoch}`);
    entry.nextEpoch = epoch === epochMax ? 1 : epoch + 1;
    return entry;
  }

  /**
   * Adds and removes the partitions of a session that was just opened or resumed.
   * @throws {ClusterError} SHARE_SESSION_LIMIT_REACHED, after closing the session, if no other is larger.
   */
  changePartitions(session: ShareSession, added: readonly PartitionId[], forgotten: readonly PartitionId[]): void {
    const { partitions } = this.#entries.get(keyOf(session))!;
    const sizeBefore = partitions.size;
    for (const id of added) partitions.set(partitionKey(id), id);
    for (const id of forgotten) partitions.delete(partitionKey(id));
    this.#partitionCount += partitions.size - sizeBefore;
    const rejection = partitions.size > sizeBefore ? this.#memory?.rejectionOfGrowth("a share session") : undefined;
    if (rejection !== undefined) {
      this.close(session);
      throw new ClusterError("SHARE_SESSION_LIMIT_REACHED", rejection.message);
    }
    while (this.#partitionCount > shareSessionPartitionsMax) {
      const largest = [...this.#entries.values()].reduce((most, entry) =>
        entry.partitions.size > most.partitions.size ? entry : most,
      );
      if (largest.partitions.size <= partitions.size) {
        this.close(session);
        throw limitReached(`${shareSessionPartitionsMax} partitions in the share sessions of one broker`);
      }
      this.#remove(largest);
    }
  }

  /** Closes a share session, unless it has ended or was replaced. */
  close(session: ShareSession): void {
    const entry = this.#entries.get(keyOf(session));
    if (entry === session) entry.end();
  }

  /**
   * Chooses the share session to evict: one whose locks have all expired, or else one of the user with the most
   * sessions.
   * @throws {ClusterError} SHARE_SESSION_LIMIT_REACHED if none is idle and `user` has its fair share.
   */
  #evictableFor(user: string): Entry {
    const entries = [...this.#entries.values()];
    const nowMs = this.#clock.monotonicMs();
    let candidates = entries.filter(({ lastUsedMs, lockMs }) => nowMs - lastUsedMs >= shareSessionIdleMs + lockMs);
    if (candidates.length === 0) {
      const byUser = Map.groupBy(entries, (entry) => entry.user);
      candidates = [...byUser.values()].reduce((most, sessions) => (sessions.length > most.length ? sessions : most));
      if (candidates.length <= (byUser.get(user)?.length ?? 0) + 1)
        throw limitReached(`${shareSessionsMax} share sessions on one broker`);
    }
    return candidates.reduce((oldest, entry) => (entry.lastUsedMs < oldest.lastUsedMs ? entry : oldest));
  }

  #remove(entry: Entry): void {
    this.#entries.delete(keyOf(entry));
    this.#partitionCount -= entry.partitions.size;
    this.#countByConnection.set(entry.connectionClosed, this.#countByConnection.get(entry.connectionClosed)! - 1);
    entry.connectionClosed.removeEventListener("abort", entry.end);
  }
}

/**
 * Joins a member's group id and member id into a key, which is unambiguous since a group id has no control
 * characters.
 */
function keyOf({ groupId, memberId }: ShareMember): string {
  return `${groupId}\n${memberId}`;
}

function limitReached(limit: string): ClusterError {
  return new ClusterError("SHARE_SESSION_LIMIT_REACHED", `the limit is ${limit}`);
}
