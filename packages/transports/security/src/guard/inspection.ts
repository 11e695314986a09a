// Restricts the in-process views. A view that the caller may not have looks absent or default, so a
// transport that forgets to report the denial still reveals nothing.

import type { InspectionApi, TopicView } from "@varve/api";
import { clusterResource, defaults, serverConfigTable, throwIfFailed, topicConfigTable } from "@varve/model";
import type { Caller } from "../acl/caller.ts";
import type { TopicAccess } from "./topic-access.ts";

const defaultSettings = defaults(serverConfigTable);
const noConfig: Pick<TopicView, "config" | "configTexts"> = { config: defaults(topicConfigTable), configTexts: [] };

export function guardInspection(api: InspectionApi, caller: Caller, topics: TopicAccess): InspectionApi {
  function restrict(topic: TopicView | undefined): TopicView | undefined {
    if (topic === undefined || caller.allows("describe-configs", { type: "topic", name: topic.name })) return topic;
    if (!topics.isVisible(topic.name)) return undefined;
    // Kafka's DeleteRecords rejects compacted topics, so a caller who may delete needs the real policy.
    const { config } = caller.allows("delete", { type: "topic", name: topic.name }) ? topic : noConfig;
    return { ...topic, ...noConfig, config: { ...noConfig.config, "cleanup.policy": config["cleanup.policy"] } };
  }

  return {
    get settings() {
      if (caller.allows("describe-configs", clusterResource)) return api.settings;
      const directory =
        caller.allows("describe", clusterResource) || caller.allows("alter", clusterResource)
          ? api.settings["data.dir"]
          : "";
      return { ...defaultSettings, "node.id": api.settings["node.id"], "data.dir": directory };
    },
    viewTopic: (name) => restrict(api.viewTopic(name)),
    *viewTopics() {
      for (const topic of api.viewTopics()) if (topics.isVisible(topic.name)) yield restrict(topic)!;
    },
    inheritedValues: (topic) =>
      caller.allows("describe-configs", { type: "topic", name: topic.name }) ? api.inheritedValues(topic) : new Map(),
    configuredGroups: () =>
      [...api.configuredGroups()].filter((name) => caller.allows("describe-configs", { type: "group", name })),
    registeredBrokers: () => api.registeredBrokers(),
    syncMetadata: (signal) => api.syncMetadata(signal),
    async describeQuorum(signal) {
      caller.require("describe", clusterResource);
      return api.describeQuorum(signal);
    },
    async diskSpace() {
      caller.require("describe", clusterResource);
      return api.diskSpace();
    },
    replicaBytes: (id) => (topics.isIdVisible(id.topicId) ? api.replicaBytes(id) : undefined),
    activeProducers(id) {
      throwIfFailed(topics.check("read", id));
      return api.activeProducers(id);
    },
  };
}
