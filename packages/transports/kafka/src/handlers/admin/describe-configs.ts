// DescribeConfigs: the settings of topics, groups, the cluster, this broker and its logger.

import type { Outcome } from "@varve/api";
import type { Handler, RequestContext } from "../../handler.ts";
import { DescribeConfigs } from "../../schemas/index.ts";
import { attempt } from "../values.ts";
import { brokerEntries, clusterEntries } from "./config/broker-entries.ts";
import type { ConfigEntry } from "./config/entries.ts";
import { groupEntries } from "./config/group-entries.ts";
import { loggerEntries } from "./config/loggers.ts";
import {
  aclResourceOf,
  type Resource,
  resourceKey,
  resourceTypes,
  settingResourceOf,
  unsupportedResource,
} from "./config/resources.ts";
import { replicationFactorOf, topicEntries } from "./config/topic-entries.ts";
import { callInBatches } from "./shared/batches.ts";
import { denied, failed, itemErrors, missingTopic, ok } from "./shared/errors.ts";
import { groupBy, mapSliced } from "./shared/items.ts";

/** The resources that are described per step. Each share group costs a call to its coordinator. */
const resourcesPerStep = 8;

export const describeConfigs: Handler<typeof DescribeConfigs> = {
  schema: DescribeConfigs,
  async handle({ resources, includeSynonyms, includeDocumentation }, context) {
    const errorOf = itemErrors();
    const distinct = groupBy(resources, resourceKey);
    const outcomes = await callInBatches(
      context,
      distinct.map(([resource]) => ok(resource)),
      {
        call: (batch) => Promise.all(batch.map((resource) => entriesOf(context, resource))),
        entriesMax: resourcesPerStep,
      },
    );
    let next = 0;
    const results = await mapSliced(context.clock, distinct, (group) => {
      const { resourceType, resourceName } = group[0];
      const outcome = outcomes[next++]!;
      const wantsAll = group.some(({ configurationKeys }) => !configurationKeys?.length);
      const entries = outcome.kind === "ok" ? outcome.value : [];
      const unwanted = new Set(wantsAll ? [] : entries.map(({ name }) => name));
      for (const { configurationKeys } of group) for (const key of configurationKeys ?? []) unwanted.delete(key);
      const configs = entries
        .filter(({ name }) => !unwanted.has(name))
        .map((entry) => ({
          ...entry,
          synonyms: includeSynonyms ? entry.synonyms : undefined,
          documentation: includeDocumentation ? entry.documentation : null,
        }));
      return { resourceType, resourceName, configs, ...errorOf(outcome) };
    });
    return { results };
  },
};

async function entriesOf(
  { api, queues, permissions, signal }: RequestContext,
  resource: Resource,
): Promise<Outcome<readonly ConfigEntry[]>> {
  const denial = permissions.check("describe-configs", aclResourceOf(resource));
  if (denial !== undefined) return denied(denial);
  const { resourceType, resourceName } = resource;
  if (resourceType === resourceTypes.topic) {
    const topic = api.viewTopic(resourceName);
    return topic === undefined ? missingTopic(resourceName) : ok(topicEntries(api, topic, replicationFactorOf(topic)));
  }
  if (resourceType === resourceTypes.group) {
    return attempt(async () => {
      const [queue, settings] = await Promise.all([
        queues.describeQueueConfig(resourceName, signal),
        api.describeSettings({ type: "group", name: resourceName }, signal),
      ]);
      return groupEntries(queue, settings);
    });
  }
  if (resourceType !== resourceTypes.broker && resourceType !== resourceTypes.brokerLogger) return unsupportedResource;
  const isCluster = resourceType === resourceTypes.broker && resourceName === "";
  const nodeId = api.settings["node.id"];
  if (!isCluster && resourceName !== String(nodeId))
    return failed("INVALID_REQUEST", `this is broker ${nodeId}; each broker describes only itself`);
  return attempt(async () => {
    const settings = await api.describeSettings(settingResourceOf(resourceName), signal);
    if (isCluster) return clusterEntries(settings);
    return resourceType === resourceTypes.broker ? brokerEntries(api, settings) : loggerEntries(settings);
  });
}
