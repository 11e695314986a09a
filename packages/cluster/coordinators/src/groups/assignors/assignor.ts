// The contract of a server-side assignor.

import type { PartitionId, TopicId } from "@varve/model";

export interface AssignorMember {
  readonly memberId: string;
  readonly instanceId: string | undefined;
  readonly topics: ReadonlySet<TopicId>;
  /**
   * The partitions of the member's previous target assignment. They may be of topics that it no longer subscribes
   * to.
   */
  readonly previous: readonly PartitionId[];
}

/**
 * Gives every partition of a subscribed topic to exactly one of its subscribers.
 * @returns an entry for every member.
 */
export type Assignor = (
  members: readonly AssignorMember[],
  partitionCounts: ReadonlyMap<TopicId, number>,
) => Map<string, PartitionId[]>;
