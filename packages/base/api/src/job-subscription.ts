// A lasting link between a consumer and one broker: credit and acks go up, and jobs come down as they are committed.

import { bisect, type ClusterError, type NodeId, type PartitionId } from "@varve/model";
import type { AcknowledgeRequest, AcquiredJobs, AcquireRequest } from "./job-delivery.ts";
import type { Outcome } from "./outcome.ts";

export interface HoldRequest extends Pick<AcquireRequest, "groupId" | "memberId" | "from" | "ifOwner"> {
  /**
   * A number that rises with each subscription of the member. The broker ends the member's subscriptions with
   * a lower number.
   */
  readonly generation: number;
  readonly partitions: readonly PartitionId[];
  /**
   * For each of `partitions`, the unfinished jobs that the member has received, as ascending triples of first
   * offset, last offset and delivery count.
   */
  readonly received: readonly (readonly number[])[];
  /**
   * If true, the broker only requeues the member's jobs that are not in `received`, and does not tie locks to
   * the subscription. Any worker may send this repeatedly, with a rising `generation`.
   */
  readonly onlyReturns?: boolean | undefined;
}

/**
 * A consumer's long-lived channel to one broker, for acquiring and acknowledging jobs. Requests take effect in
 * call order, and all reject once the subscription has ended.
 */
export interface JobSubscription {
  /**
   * Locks jobs, and returns them in one response. As `QueueApi.acquire`, but `maxWaitMs` is 0 or Infinity, and
   * there is no `retry`. The response may be empty in either case.
   */
  acquire(request: AcquireRequest): Promise<readonly Outcome<AcquiredJobs>[]>;
  /** Ends the wait of all pending `acquire` calls. Each still gets its response, which may have jobs. */
  interrupt(): void;
  /**
   * Acknowledges jobs, as `QueueApi.acknowledge` does. Returns one outcome per acknowledgement, once it is
   * durable.
   */
  acknowledge(request: AcknowledgeRequest): Promise<readonly Outcome<void>[]>;
  /**
   * Makes the member's locks last as long as the subscription, and one lock duration more. Its jobs that are
   * not in `received` return to the queue. The subscription ends when the broker stops serving one of the
   * partitions. Call it at most once. A member that still has locks in a partition may hold it whatever the
   * group's `share.owner`.
   * @returns one outcome per partition.
   */
  hold(request: HoldRequest): Promise<readonly Outcome<void>[]>;
  /** Ends the subscription. Jobs in responses that are still in flight stay locked. */
  close(): void;
}

/**
 * Reports why a job subscription has ended. Called once, unless `close` comes first, and never from inside a
 * call to the subscription.
 */
export type SubscriptionEnded = (error: ClusterError) => void;

/**
 * The member id under which a node's gateways lock jobs. Leaders stop extending these locks when the node is
 * fenced.
 */
export function nodeMemberId({ id, incarnation }: { readonly id: NodeId; readonly incarnation: string }): string {
  return `node-${id}-${incarnation}`;
}

export function isNodeMemberId(memberId: string): boolean {
  return /^node-\d+-/.test(memberId);
}

/**
 * Encodes one partition's jobs for `HoldRequest.received`, as triples of first offset, last offset and
 * delivery count. Only a job's last delivery counts.
 */
export function receivedOf(jobs: readonly { readonly offset: number; readonly deliveryCount: number }[]): number[] {
  const last = new Map(jobs.map(({ offset, deliveryCount }) => [offset, deliveryCount]));
  const received: number[] = [];
  for (const [offset, deliveryCount] of [...last].sort(([one], [other]) => one - other)) {
    if (received.at(-2) === offset - 1 && received.at(-1) === deliveryCount) received[received.length - 2] = offset;
    else received.push(offset, offset, deliveryCount);
  }
  return received;
}

/**
 * Whether a member has listed this delivery of a job as received.
 * @param ranges one partition's entry in `HoldRequest.received`.
 */
export function isReceived(ranges: readonly number[], offset: number, deliveryCount: number): boolean {
  const low = bisect(0, ranges.length / 3, (at) => ranges[3 * at + 1]! < offset);
  return ranges[3 * low + 2] === deliveryCount && offset >= ranges[3 * low]!;
}
