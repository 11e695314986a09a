// A lasting link between a consumer and one broker: credit and acks go up, and jobs come down as they are committed.

import type { ClusterError, NodeId, PartitionId } from "@varve/model";
import type { AcknowledgeRequest, AcquiredJobs, AcquireRequest } from "./job-delivery.ts";
import type { Outcome } from "./outcome.ts";

export interface HoldRequest extends Pick<AcquireRequest, "groupId" | "memberId" | "from" | "ifOwner"> {
  /** Rises with each subscription of the member. A hold ends the subscriptions with a lower one. */
  readonly generation: number;
  readonly partitions: readonly PartitionId[];
  /** By partition, the unfinished jobs that the member has got, ascending: first offset, last offset, delivery count, … */
  readonly received: readonly (readonly number[])[];
  /** Only returns the other jobs, and holds none. Any worker may send it, repeatedly, with a rising `generation`. */
  readonly onlyReturns?: boolean | undefined;
  /** A response with jobs may have been lost. Not sent: it decides whether a released broker's locks are searched. */
  readonly isInDoubt?: boolean | undefined;
}

/** Requests take effect in the order of the calls. Once it has ended, all of them reject. */
export interface JobSubscription {
  /**
   * Grants credit for one response. As `QueueApi.acquire`, but `maxWaitMs` is 0 or Infinity, and there is no `retry`.
   * The response may be empty in either case.
   */
  acquire(request: AcquireRequest): Promise<readonly Outcome<AcquiredJobs>[]>;
  /** Withdraws the credit so far. Each `acquire` still gets its response, which may have jobs. */
  interrupt(): void;
  /** As `QueueApi.acknowledge`. */
  acknowledge(request: AcknowledgeRequest): Promise<readonly Outcome<void>[]>;
  /**
   * Makes the member's locks last as long as the subscription, and one lock duration more. Its jobs that are
   * not in `received` return to the queue. The subscription ends when the broker stops serving one of the partitions.
   * Call it at most once. A member that still has locks in a partition may hold it whatever the group's `share.owner`.
   * @returns one outcome per partition; undefined from a released broker, whose locks must be renewed.
   */
  hold(request: HoldRequest): Promise<readonly Outcome<void>[] | undefined>;
  /** Jobs that are on their way stay locked. */
  close(): void;
}

/** Called once, unless `close` comes first, and never from inside a call to the subscription. */
export type SubscriptionEnded = (error: ClusterError) => void;

/** The member id with which a node's gateways hold jobs. Its holds end when the node is fenced. */
export function nodeMemberId({ id, incarnation }: { readonly id: NodeId; readonly incarnation: string }): string {
  return `node-${id}-${incarnation}`;
}

export function isNodeMemberId(memberId: string): boolean {
  return /^node-\d+-/.test(memberId);
}

/** As `HoldRequest.received`, for the jobs of one partition. Only the last delivery of each counts. */
export function receivedOf(jobs: readonly { readonly offset: number; readonly deliveryCount: number }[]): number[] {
  const last = new Map(jobs.map(({ offset, deliveryCount }) => [offset, deliveryCount]));
  const received: number[] = [];
  for (const [offset, deliveryCount] of [...last].sort(([one], [other]) => one - other)) {
    if (received.at(-2) === offset - 1 && received.at(-1) === deliveryCount) received[received.length - 2] = offset;
    else received.push(offset, offset, deliveryCount);
  }
  return received;
}

/** @param ranges one partition's entry in `HoldRequest.received`. */
export function isReceived(ranges: readonly number[], offset: number, deliveryCount: number): boolean {
  let low = 0;
  for (let high = ranges.length / 3; low < high; ) {
    const middle = (low + high) >> 1;
    if (ranges[3 * middle + 1]! < offset) low = middle + 1;
    else high = middle;
  }
  return ranges[3 * low + 2] === deliveryCount && offset >= ranges[3 * low]!;
}
