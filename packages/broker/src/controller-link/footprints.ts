// The part of the metadata that each admin change writes. A change whose footprint stayed the same
// through a range of log entries had no effect in that range.

import type { NewTopic, Reassignment, TopicReference } from "@varve/api";
import { type MetadataImage, topicByName } from "@varve/metadata";
import { type NodeId, nodeOfBroker } from "@varve/model";

/**
 * Selects the parts of the metadata that an admin change writes, as values that are compared by identity. At least
 * one must differ across any log entry in which the change has an effect. They should not depend on leaders and
 * ISRs, which move when the active controller changes.
 */
export type Footprint = (image: MetadataImage) => readonly unknown[];

export function topicsFootprint(topics: readonly (NewTopic | TopicReference)[]): Footprint {
  return (image) =>
    topics.map((topic) => ("topicId" in topic ? image.topics.has(topic.topicId) : image.topicIds.get(topic.name)));
}

export function topicSettingsFootprint(name: string): Footprint {
  return (image) => {
    const topic = topicByName(image, name);
    return [topic?.topicId, topic?.partitions.size, topic?.configTexts];
  };
}

export function movesFootprint(moves: readonly Reassignment[]): Footprint {
  return (image) =>
    moves.map(({ id }) => {
      const state = image.topics.get(id.topicId)?.partitions.get(id.partition);
      return (
        state && `${state.replicas}/${state.targetReplicas}/${state.addingReplicas}/${state.throttleBytesPerSecond}`
      );
    });
}

export function demotionFootprint(nodeId: NodeId): Footprint {
  return (image) =>
    [...image.brokers.values()]
      .filter(({ id }) => id === nodeId || nodeOfBroker(id) === nodeId)
      .map(({ demotion }): unknown => demotion?.cause)
      .concat(image.retiredBrokers.has(nodeId));
}

/** Selects all settings but the nodes' memory figures, which brokers store at any time. */
export const settingsFootprint: Footprint = ({ settings }) =>
  Object.entries(settings).flatMap(([type, resources]) => (type === "node-memory" ? [] : [resources]));

export const securityFootprint: Footprint = ({ users, acls, quotas }) => [users, acls, quotas];

/** Whether the metadata that a change would write (`footprint`) is the same in all of `images`. */
export function isUntouched(footprint: Footprint, images: readonly MetadataImage[]): boolean {
  const first = footprint(images[0]!);
  return images.every((image) => {
    const values = footprint(image);
    return values.length === first.length && values.every((value, at) => value === first[at]);
  });
}
