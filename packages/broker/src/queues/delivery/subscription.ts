// The broker's end of a subscription. A gateway on this node calls it directly, and others through a stream.

import type {
  AcknowledgeRequest,
  AcquiredJobs,
  AcquireRequest,
  HoldRequest,
  JobSubscription,
  Outcome,
  SubscriptionEnded,
} from "@varve/api";
import { isReceived } from "@varve/api";
import { ClusterError, type PartitionId } from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { Hold, Holds } from "../loaded/holds.ts";
import type { LoadedQueue } from "../loaded/loaded-queue.ts";
import { outcomeOf } from "../routing/outcomes.ts";
import type { CreditSource, Dispatch } from "./dispatch.ts";

/** The broker's queue operations that a `Subscription` uses. Each operation validates its own request. */
export interface SubscriptionHost {
  readonly clock: Clock;
  readonly holds: Holds;
  /**
   * Starts serving an acquire request.
   * @throws {ClusterError} if the request is invalid.
   */
  dispatch(request: AcquireRequest, creditSource: CreditSource): Dispatch;
  acknowledge(request: AcknowledgeRequest, signal: AbortSignal): Promise<readonly Outcome<void>[]>;
  load(request: HoldRequest, id: PartitionId, signal: AbortSignal): Promise<LoadedQueue>;
}

/**
 * The broker's end of a consumer's long-lived connection, over which it acquires and acknowledges jobs.
 * After a call to `hold`, the consumer's locks do not expire while the subscription lasts.
 *
 * The subscription ends when it is closed, or when the broker stops keeping those locks alive, as when
 * the consumer's node is fenced. It then rejects all calls, so that a stale connection cannot lock more
 * jobs.
 */
export class Subscription implements JobSubscription {
  readonly #host: SubscriptionHost;
  readonly #lifetime = new AbortController();
  /**
   * The subscription's pending acquire requests. A finished request's entry is cleared, so that its records can be
   * garbage collected.
   */
  readonly #dispatches: (Dispatch | undefined)[] = [];
  #ended: SubscriptionEnded | undefined;
  #hold: Hold | undefined;
  /**
   * The object through which pending acquire requests learn that this subscription has ended, and
   * report that they have finished. If the ended subscription kept its member's locks from expiring,
   * the requests leave their unsent jobs locked, and the member's next subscription requeues them.
   */
  readonly #creditSource: CreditSource = {
    signal: this.#lifetime.signal,
    // If this subscription kept its member's locks from expiring, requeuing jobs after it has ended could undo a
    // lock that the next subscription has taken.
    isSuperseded: () => this.#hold !== undefined && this.#lifetime.signal.aborted,
    ended: (dispatch) => {
      const at = this.#dispatches.indexOf(dispatch);
      if (at >= 0) this.#dispatches[at] = undefined;
    },
  };

  constructor(host: SubscriptionHost, ended: SubscriptionEnded) {
    this.#host = host;
    this.#ended = ended;
  }

  acquire(request: AcquireRequest): Promise<readonly Outcome<AcquiredJobs>[]> {
    try {
      this.#lifetime.signal.throwIfAborted();
      const dispatch = this.#host.dispatch(request, this.#creditSource);
      const free = this.#dispatches.indexOf(undefined);
      if (!dispatch.isOver) this.#dispatches[free < 0 ? this.#dispatches.length : free] = dispatch;
      return dispatch.response;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  interrupt(): void {
    for (const dispatch of this.#dispatches.splice(0)) dispatch?.interrupt();
  }

  acknowledge(request: AcknowledgeRequest): Promise<readonly Outcome<void>[]> {
    const { signal } = this.#lifetime;
    return signal.aborted ? Promise.reject(signal.reason) : this.#host.acknowledge(request, signal);
  }

  async hold(request: HoldRequest): Promise<readonly Outcome<void>[]> {
    const { signal } = this.#lifetime;
    const { memberId, generation, partitions, received } = request;
    signal.throwIfAborted();
    if (this.#hold !== undefined || received.length !== partitions.length || !received.every(isAscending))
      throw new ClusterError(
        "INVALID_REQUEST",
        "a subscription has one hold, with ascending ranges for each partition",
      );
    const { holds } = this.#host;
    if (!request.onlyReturns) {
      this.#hold = { memberId, generation, queues: [], end: (error) => this.#end(error) };
      this.#creditSource.holderId = memberId;
    }
    const holdOne = async (id: PartitionId, ranges: readonly number[]) => {
      const queue = await this.#host.load(request, id, signal);
      signal.throwIfAborted();
      if (request.onlyReturns) holds.admitReturn(memberId, generation);
      else holds.add(this.#hold!, queue);
      queue.listings.set(memberId, queue.listings.of(memberId) + 1);
      queue.jobs.members.returnAll(memberId, queue.advance(), (offset, count) => isReceived(ranges, offset, count));
      if (queue.jobs.hasChanges) await queue.commit();
    };
    this.#creditSource.isListing = true;
    const outcomes = await Promise.all(partitions.map((id, at) => outcomeOf(holdOne(id, received[at]!))));
    this.#creditSource.isListing = false;
    signal.throwIfAborted();
    return outcomes;
  }

  close(): void {
    this.#ended = undefined;
    this.#end(closed);
  }

  #end(error: ClusterError): void {
    if (this.#lifetime.signal.aborted) return;
    this.#lifetime.abort(error);
    if (this.#hold !== undefined) this.#host.holds.delete(this.#hold);
    this.interrupt();
    if (this.#ended !== undefined) this.#host.clock.defer(() => this.#ended?.(error));
  }
}

const closed = new ClusterError("NETWORK_EXCEPTION", "the subscription is closed");

function isAscending(ranges: readonly number[]): boolean {
  const offsets = ranges.filter((_, at) => at % 3 < 2);
  return ranges.length % 3 === 0 && offsets.every((offset, at) => offset >= (offsets[at - 1] ?? 0));
}
