// An active controller of an older version rejects gated topic configs as unknown. These requests
// turn its INVALID_CONFIG into the error that a current controller gives.

import type { ConfigChange, NewTopic, Outcome, TopicSummary } from "@varve/api";
import { ClusterError, closedGate, failureOf, gateError, type NodeId, parseTopicConfig, topicConfigTable } from "@varve/model";
import type { ControllerCall } from "./active-controller.ts";

export function createTopics(
  topics: readonly NewTopic[],
  validateOnly: boolean,
  clusterLevel: number,
): ControllerCall<readonly Outcome<TopicSummary>[]> {
  return async (api, signal, controllerId) => {
    const outcomes = await api.createTopics(topics, validateOnly, signal);
    return outcomes.map((outcome, at) => {
      const topic = topics[at];
      if (topic === undefined || outcome.kind === "ok" || outcome.failure.code !== "INVALID_CONFIG") return outcome;
      const error = olderControllerError(controllerId, clusterLevel, topic.name, topic.config);
      return error === undefined ? outcome : { kind: "failed", failure: failureOf(error) };
    });
  };
}

export function alterConfigs(change: ConfigChange, clusterLevel: number): ControllerCall<void> {
  return async (api, signal, controllerId) => {
    try {
      await api.alterConfigs(change, signal);
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "INVALID_CONFIG") throw error;
      if (change.unset.some((key) => change.set.has(key) || !Object.hasOwn(topicConfigTable, key))) throw error;
      throw olderControllerError(controllerId, clusterLevel, change.topicName, change.set) ?? error;
    }
  };
}

/** Explains a controller's INVALID_CONFIG; undefined when its version is not the cause. */
function olderControllerError(
  controllerId: NodeId,
  clusterLevel: number,
  topicName: string,
  config: ReadonlyMap<string, string>,
): ClusterError | undefined {
  const gate = closedGate(config, clusterLevel);
  if (gate === undefined || "problems" in parseTopicConfig(config)) return undefined;
  return gateError(topicName, gate, clusterLevel, `node ${controllerId}, the active controller, runs an older version (upgrade it)`);
}
