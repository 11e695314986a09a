// A producer's state for one topic: its partitions and its waiting line.

import type { TopicId } from "@varve/model";
import type { TopicMetadata } from "../../connection/metadata/topic-metadata.ts";
import { PartitionedTopic } from "./partitioned-topic.ts";
import type { StickyPartition } from "./partitioner.ts";
import { SendLine } from "./send-line.ts";
import type { SendLines } from "./send-lines.ts";

export class ProducerTopic extends PartitionedTopic {
  readonly line: SendLine;
  /** The topic id set by `UntypedProducer.pin`. Records then fail rather than go to another topic of this name. */
  pinnedId: TopicId | undefined;
  /** The call count at the producer's last cleanup of idle topics. If it is unchanged at the next, the topic is unused. */
  sweptCallCount: number | undefined;

  constructor(
    name: string,
    metadata: TopicMetadata | undefined,
    lines: SendLines,
    sticky: StickyPartition,
    isAvailable: (partition: number) => boolean,
  ) {
    super(name, metadata, lines.options.stopOnError, sticky, isAvailable);
    this.line = new SendLine(this, lines);
  }

  /**
   * Whether the producer could drop this topic's state: no record is pending, and it has nothing to remember but
   * sequence numbers.
   */
  get isIdle(): boolean {
    if (this.pinnedId !== undefined || this.stoppedBy !== undefined) return false;
    return this.line.isEmpty && !this.queues.some((queue) => queue?.isActive || queue?.isStopped);
  }
}
