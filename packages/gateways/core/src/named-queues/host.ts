// What a registry needs from its node.

import type { TopicPin } from "@varve/client";
import type { NodeClient } from "../node-client.ts";
import type { GatewayOptions } from "../options.ts";
import type { BusTopics } from "../publishing/bus-topics.ts";
import type { Publisher } from "../publishing/publisher.ts";
import type { QueueGroups } from "../queues/storage/queue-groups.ts";
import type { QueueTopics } from "../queues/storage/queue-topics.ts";
import type { NamingProtocol, TopicRef } from "../topic-names.ts";

export interface NamedHost extends Pick<GatewayOptions, "cluster"> {
  readonly gateway: Pick<GatewayOptions, "ports" | "topicOf" | "permissionsOf"> & {
    readonly node: NodeClient;
    readonly busTopics: BusTopics;
    readonly publisher: Publisher;
    readonly queueGroups: QueueGroups;
    queueTopics(protocol: NamingProtocol): QueueTopics;
  };
  readonly protocol: NamingProtocol;
  readonly topics: QueueTopics;
}

/**
 * The value of the `share.owner` setting that marks a share group as belonging to the named queue with
 * this id.
 */
export function ownerOf({ protocol }: NamedHost, { id }: { readonly id: string }): string {
  return `${protocol}:${id}`;
}

/**
 * Returns the option that ties client requests to one topic id, so that they cannot reach a later topic
 * of the same name. Call it only once this node's metadata has had the topic, or a new topic would look
 * deleted.
 */
export function pinOf({ gateway }: NamedHost, { topic, topicId }: TopicRef): TopicPin {
  return { topicId, exists: () => gateway.topicOf(topic)?.topicId === topicId };
}
