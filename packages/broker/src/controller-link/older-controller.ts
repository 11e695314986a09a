// An active controller of an older version rejects newer topic configs and security changes as unknown, and
// ignores manual replica assignments. These requests fail with an error that names the feature level instead.

import type { ConfigChange, NewTopic, Outcome, ReplicaAssignments, SettingsChange, TopicSummary } from "@varve/api";
import {
  ClusterError,
  closedGate,
  type Failure,
  failureOf,
  featureLevels,
  gateError,
  isKeyGated,
  type NodeId,
  parseSetting,
  parseTopicConfig,
  settingLevels,
  topicConfigTable,
} from "@varve/model";
import type { ControllerCall } from "./active-controller.ts";

/** The cluster settings that a 0.3.0 controller rejects as unknown. Its brokers ignore them. */
const newerSettings: readonly string[] = ["kafka.list.internal.topics", "group.share.lock.expiry"];

export function createTopics(
  topics: readonly NewTopic[],
  validateOnly: boolean,
  clusterLevel: number,
): ControllerCall<readonly Outcome<TopicSummary>[]> {
  return async (api, signal, controllerId) => {
    const sent = topics.filter(({ assignments }) => assignmentFailure(assignments, clusterLevel) === undefined);
    const outcomes = await api.createTopics(sent, validateOnly, signal);
    let next = 0;
    return topics.map((topic) => {
      const failure = assignmentFailure(topic.assignments, clusterLevel);
      if (failure !== undefined) return { kind: "failed", failure };
      const outcome = outcomes[next++]!;
      if (outcome.kind === "ok" || outcome.failure.code !== "INVALID_CONFIG") return outcome;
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
      const explained = olderControllerError(controllerId, clusterLevel, change.topicName, change.set);
      // Gated keys cannot have been set, so there is no need to unset them.
      const unset = change.unset.filter((key) => !isKeyGated(key, clusterLevel));
      if (explained !== undefined || unset.length === change.unset.length) throw explained ?? error;
      await api.alterConfigs({ ...change, unset }, signal);
    }
  };
}

export function securityChange<Result>(change: ControllerCall<Result>, clusterLevel: number): ControllerCall<Result> {
  return async (api, signal, controllerId) => {
    try {
      return await change(api, signal, controllerId);
    } catch (error) {
      // A controller that knows the method names the level, and the nodes that hold it back.
      if (!(error instanceof ClusterError) || error.details?.reason !== "unknown-method") throw error;
      const needs = `users, ACLs and quotas need feature level ${featureLevels.security}`;
      const message = `${needs}, but the cluster is at level ${clusterLevel}: ${olderController(controllerId)}`;
      throw new ClusterError("UNSUPPORTED_VERSION", message, { cause: error });
    }
  };
}

/**
 * Builds the controller call for a change of settings, which allows for an older controller that does not know a
 * key.
 * @param isSet whether the cluster has a stored value for a key.
 */
export function alterSettings(
  change: SettingsChange,
  clusterLevel: number,
  isSet: (key: string) => boolean,
): ControllerCall<void> {
  const { resource, set, unset } = change;
  const isNewer = (key: string) =>
    resource.type === "cluster" &&
    ((clusterLevel <= featureLevels.settings && newerSettings.includes(key)) ||
      clusterLevel < (settingLevels.get(key) ?? 0));
  return async (api, signal, controllerId) => {
    try {
      await api.alterSettings(change, signal);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const isValid = [...set].every(([key, text]) => "text" in parseSetting(resource.type, key, text));
      if (error.code === "INVALID_CONFIG" && isValid && [...set.keys(), ...unset].some(isNewer)) {
        const changed = [...set.keys(), ...unset.filter(isSet)].find(isNewer);
        // Kafka's AlterConfigs unsets every setting that its request omits.
        if (changed === undefined)
          return api.alterSettings({ ...change, unset: unset.filter((key) => !isNewer(key)) }, signal);
        const message = `${changed} cannot change yet: ${olderController(controllerId)}`;
        throw new ClusterError("UNSUPPORTED_VERSION", message, { cause: error });
      }
      if (error.details?.reason !== "unknown-method") throw error;
      // Nothing can have been set, so there is nothing to unset.
      if (change.set.size === 0) return;
      const needs = `${change.resource.type} settings need feature level ${featureLevels.settings}`;
      const message = `${needs}, but the cluster is at level ${clusterLevel}: ${olderController(controllerId)}`;
      throw new ClusterError("UNSUPPORTED_VERSION", message, { cause: error });
    }
  };
}

/** The error for a manual replica assignment, if the cluster's feature level is too low for one. */
export function assignmentFailure(
  assignments: ReplicaAssignments | undefined,
  clusterLevel: number,
): Failure | undefined {
  const level = featureLevels.kafkaAdmin;
  if (assignments === undefined || clusterLevel >= level) return undefined;
  const message = `manual replica assignment needs feature level ${level}, but the cluster is at level ${clusterLevel}`;
  return { code: "UNSUPPORTED_VERSION", message };
}

/** Explains an INVALID_CONFIG that was caused by the controller's older release. Undefined for any other cause. */
function olderControllerError(
  controllerId: NodeId,
  clusterLevel: number,
  topicName: string,
  config: ReadonlyMap<string, string>,
): ClusterError | undefined {
  const gate = closedGate(config, clusterLevel);
  if (gate === undefined || "problems" in parseTopicConfig(config)) return undefined;
  return gateError(topicName, gate, clusterLevel, olderController(controllerId));
}

function olderController(controllerId: NodeId): string {
  return `node ${controllerId}, the active controller, runs an older version (upgrade it)`;
}
