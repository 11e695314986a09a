// Deletes topics independently, in request order. Brokers delete a topic's data only on this
// record.

import { type DeletedTopic, type Outcome, outcomeOf, type TopicReference } from "@varve/api";
import { deletionRecords, type MetadataImage, type MetadataRecord } from "@varve/metadata";
import type { TopicId } from "@varve/model";
import { ClusterError } from "@varve/model";
import { requestTopicsMax } from "../limits.ts";
import type { Decision } from "./decision.ts";
import { findTopic } from "./find-topic.ts";

/**
 * Deletes topics, with one outcome for each.
 * @throws {ClusterError} INVALID_REQUEST when there are more than `requestTopicsMax` topics.
 */
export function deleteTopics(
  image: MetadataImage,
  topics: readonly TopicReference[],
): Decision<readonly Outcome<DeletedTopic>[]> {
  if (topics.length > requestTopicsMax) {
    throw new ClusterError(
      "INVALID_REQUEST",
      `${topics.length} topics in one request, the limit is ${requestTopicsMax}`,
    );
  }
  const records: MetadataRecord[] = [];
  const removed = new Set<TopicId>();
  const response = topics.map((reference) =>
    outcomeOf(() => {
      const { topicId, name } = findTopic(image, reference);
      if (removed.has(topicId))
        throw new ClusterError("INVALID_REQUEST", `the request names the topic ${name} (${topicId}) twice`);
      removed.add(topicId);
      records.push({ kind: "remove-topic", topicId });
      return { name, topicId };
    }),
  );
  // An operator deletes a mirror's copy to start it again, which says nothing about the topic in its source.
  const own = [...removed].filter((topicId) => image.topics.get(topicId)!.config["mirror.name"] === "");
  return { records: [...records, ...deletionRecords(image, own)], response };
}
