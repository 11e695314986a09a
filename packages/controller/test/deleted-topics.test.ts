// The ids that the metadata keeps of deleted topics.

import { deletedTopicIds, deletedTopicsMax, deletionRecords, replayAll } from "@varve/metadata";
import { expect, test } from "vitest";
import { createTopics } from "../src/decide/create-topics.ts";
import { deleteTopics } from "../src/decide/delete-topics.ts";
import { clusterOf, newTopic, onePartition, topicIdOf, topicIds } from "./images.ts";

function afterDeletion() {
  const empty = clusterOf(1, 2, 3);
  const request = {
    topics: [newTopic("orders")],
    topicIds: [topicIdOf(1)],
    defaults: onePartition,
    validateOnly: false,
  };
  const image = replayAll(empty, createTopics(empty, request).records);
  return replayAll(image, deleteTopics(image, [{ name: "orders" }]).records);
}

test("a deletion is remembered", () => {
  expect(deletedTopicIds(afterDeletion())).toEqual([topicIdOf(1)]);
});

test("the oldest deletions are forgotten beyond the limit", () => {
  const image = afterDeletion();
  const later = topicIds(2, deletedTopicsMax);
  expect(deletedTopicIds(replayAll(image, deletionRecords(image, later)))).toEqual(later);
});
