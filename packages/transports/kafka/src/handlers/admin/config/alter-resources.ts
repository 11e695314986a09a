// The common flow of AlterConfigs and IncrementalAlterConfigs.

import { ClusterError, isManagedTopicKey, printValue, type TopicConfigKey, topicConfigTable } from "@varve/model";
import type { RequestContext } from "../../../handler.ts";
import { adminTimeoutMsMax } from "../../../limits.ts";
import { earlyDenial, topicDenial } from "../../permissions.ts";
import { singly } from "../shared/batches.ts";
import { changeTopics } from "../shared/change-topics.ts";
import type { ErrorFields } from "../shared/errors.ts";
import { boundedName } from "../shared/topic-names.ts";
import { alterBroker, alterGroup, alterLogger, type ResourceChange } from "./alter-settings.ts";
import { deletedKeys, editList, isDeletion, isListEdit, type Operation, operations } from "./operations.ts";
import { checkSettingCount, parseSettings, type Setting, topicProperties } from "./parse.ts";
import { aclResourceOf, type Resource, resourceKey, resourceTypes, unsupportedResource } from "./resources.ts";

export interface AlterRequest {
  /** The resources to change, with their settings. A setting without an operation is set. */
  readonly resources: readonly (Resource & { readonly configs: readonly (Setting | Operation)[] })[];
  readonly validateOnly: boolean;
}

const alterByType: ReadonlyMap<number, typeof alterTopic> = new Map([
  [resourceTypes.topic, alterTopic],
  [resourceTypes.broker, alterBroker],
  [resourceTypes.brokerLogger, alterLogger],
  [resourceTypes.group, alterGroup],
]);

export async function alterResources(
  context: RequestContext,
  { resources, validateOnly }: AlterRequest,
  { replacesAll }: Pick<ResourceChange, "replacesAll">,
): Promise<{ readonly responses: readonly (Resource & ErrorFields)[] }> {
  async function alter(resource: (typeof resources)[number], signal: AbortSignal): Promise<void> {
    checkSettingCount(resource.configs);
    const configs = resource.configs.map((setting) => ({ configOperation: operations.set, ...setting }));
    checkOperations(configs);
    const alterResource = alterByType.get(resource.resourceType);
    if (alterResource === undefined) throw new ClusterError("INVALID_REQUEST", unsupportedResource.failure.message);
    await alterResource(context, { resourceName: resource.resourceName, configs, validateOnly, replacesAll }, signal);
  }

  const results = await changeTopics(context, resources, {
    timeoutMs: adminTimeoutMsMax,
    keyOf: resourceKey,
    denialOf: (resource) => earlyDenial(context, "alter-configs", aclResourceOf(resource)),
    toEntry: (resource) => resource,
    ...singly(alter),
  });
  return {
    responses: results.map(({ item: { resourceType, resourceName }, error }) => ({
      resourceType,
      resourceName,
      ...error,
    })),
  };
}

function checkOperations(all: readonly Operation[]): void {
  if (new Set(all.map(({ name }) => name)).size < all.length)
    throw new ClusterError("INVALID_REQUEST", "the request names a setting twice");
  for (const operation of all.filter((operation) => !isDeletion(operation))) {
    const { name, value, configOperation } = operation;
    if (value === null) throw new ClusterError("INVALID_REQUEST", `${name} must not be null`);
    if (configOperation !== operations.set && !isListEdit(operation))
      throw new ClusterError("INVALID_REQUEST", `unknown config operation ${configOperation}`);
  }
}

async function alterTopic(
  context: RequestContext,
  { resourceName, configs, validateOnly, replacesAll }: ResourceChange,
  signal: AbortSignal,
): Promise<void> {
  const { api } = context;
  const topicName = boundedName(resourceName);
  if (configs.some(isListEdit)) {
    await api.syncMetadata(signal);
    // Without this permission the view shows defaults, and the edit would overwrite the stored list.
    const denial = topicDenial(context, "describe-configs", { name: topicName });
    if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
  }
  const topic = api.viewTopic(topicName);
  const written = configs
    .filter((operation) => !isDeletion(operation))
    .map((operation) => {
      if (!isListEdit(operation)) return operation;
      if (topic === undefined) throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", "the topic does not exist");
      const { name } = operation;
      return {
        name,
        value: editList(topicProperties.get(name), printValue(topic.config[name as TopicConfigKey]), operation),
      };
    });
  const set = new Map(parseSettings(written));
  // A tool that replaces all settings writes back those of a restore or a promotion, or leaves them out.
  for (const [key, text] of replacesAll ? (topic?.configTexts ?? []) : [])
    if (isManagedTopicKey(key) && set.get(key) === text) set.delete(key);
  const isKept = (key: string) => isManagedTopicKey(key) || key.startsWith("queue.start.");
  const unset = replacesAll
    ? [...topicProperties.keys()].filter((key) => !set.has(key) && !isKept(key))
    : deletedKeys(configs, topicConfigTable);
  await api.alterConfigs({ topicName, set, unset, validateOnly }, signal);
}
