// A topic or queue that a client has created by name, as a registry returns it.

import type { QueueConfigKey } from "@varve/model";
import type { TopicRef } from "../topic-names.ts";

export type GroupSettings = { readonly [Key in QueueConfigKey]?: string };

/**
 * A resource that a client has created by name: a topic (Pub/Sub, Pulsar), a share group on such a topic (a
 * subscription), or a topic with its own group (an SQS queue).
 */
export interface Named<Attributes> extends TopicRef {
  readonly name: string;
  /** An id of 16 hexadecimal digits, which tells this queue or topic from a deleted one of the same name. */
  readonly id: string;
  /** When the queue or topic was created, in Unix milliseconds. */
  readonly createdAtMs: number;
  /** When the queue or topic was last changed, in Unix milliseconds. */
  readonly updatedAtMs: number;
  /** The id of the resource's share group. Undefined if the resource is only a topic. */
  readonly groupId: string | undefined;
  /**
   * The protocol's own data about the queue or topic, stored as JSON. All readers share this object, so do not
   * modify it.
   */
  readonly attributes: Attributes;
}
