// `varve.raw`: low-level access to logs and queues.

import type { Isolation } from "@varve/api";
import type { Offset, TimeRange } from "@varve/model";
import type { CallOptions } from "../base/options/call-options.ts";
import type { ClientContext } from "../connection/client-context.ts";
import { listPositions, type Position } from "../connection/routing/list-positions.ts";
import { losesLargePackets } from "../connection/routing/probe-packets.ts";
import { type OffsetSpan, scanTimes } from "../connection/routing/scan-times.ts";
import { RawJobs } from "../jobs/raw/raw-jobs.ts";
import { type KeyPartitions, partitionsOfKey } from "../log/consumer/key-partitions.ts";
import type { Member } from "../log/group/member.ts";
import { RawLog } from "../log/producer/raw-log.ts";

/** Low-level calls for tools and gateways, which build their own batches or manage job locks themselves. */
export class RawClient extends RawLog {
  /** Acquires and acknowledges jobs without a worker. */
  readonly jobs: RawJobs;
  readonly #context: ClientContext;
  readonly #members: ReadonlySet<Member>;

  constructor(context: ClientContext, members: ReadonlySet<Member>) {
    super(context);
    this.jobs = new RawJobs(context);
    this.#context = context;
    this.#members = members;
  }

  /**
   * Finds offsets that enclose all records of a time range, in each partition. Other records may lie between them.
   * @internal
   */
  async locateTimeRange(
    topic: string,
    timeRange: TimeRange,
    options: CallOptions & {
      readonly partitions: readonly number[];
      readonly isolation: Isolation;
      readonly allowPendingEnd?: boolean;
    },
  ): Promise<readonly OffsetSpan[]> {
    const { partitions, isolation, allowPendingEnd, signal } = options;
    const list = (position: Position) =>
      listPositions(
        this.#context,
        partitions.map((partition) => ({ topic, partition, position, isolation, allowPendingEnd })),
        signal,
      );
    const ends = await list("latest");
    const spans = (await list({ timestamp: timeRange.fromMs })).map(({ partition, offset }, at) => {
      const until = ends[at]!.offset!;
      return { topic, partition, from: Math.min(offset ?? until, until) as Offset, until, timeRange };
    });
    return scanTimes(this.#context, spans, signal);
  }

  /**
   * Finds the partitions that hold a key's records.
   * @internal
   */
  partitionsOfKey(topic: string, key: Uint8Array, { signal }: CallOptions = {}): Promise<KeyPartitions> {
    return partitionsOfKey(this.#context, topic, key, signal);
  }

  /**
   * Whether a topic has `job.steps`. Unlike a read of its settings, this needs only the `describe` permission.
   * @internal
   */
  async hasSteps(topic: string, { signal }: CallOptions = {}): Promise<boolean> {
    return (await this.#context.metadata.resolveFresh(topic, signal)).recordLimits?.hasSteps === true;
  }

  /**
   * Whether the broker at this address responds only to small requests, for `varve cluster health`.
   * @internal
   */
  losesLargePackets(address: string, { signal }: CallOptions = {}): Promise<boolean> {
    return losesLargePackets(this.#context, address, signal);
  }

  /**
   * Makes this client's members of a group commit their finished records now, for the test helper `drained`.
   * @internal
   */
  hurryCommits(groupId: string): void {
    for (const { options, ownership } of this.#members) if (options.group === groupId) ownership?.committer.hurry();
  }
}
