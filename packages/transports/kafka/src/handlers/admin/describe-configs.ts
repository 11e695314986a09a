// DescribeConfigs: the settings of topics, share groups and this broker.

import type { Outcome } from "@varve/api";
import type { Handler, RequestContext } from "../../handler.ts";
import { DescribeConfigs } from "../../schemas/index.ts";
import { attempt } from "../values.ts";
import { brokerEntries } from "./config/broker-entries.ts";
import type { ConfigEntry } from "./config/entries.ts";
import { groupEntries } from "./config/group-entries.ts";
import { aclResourceOf, type Resource, resourceKey, resourceTypes, unsupportedResource } from "./config/resources.ts";
import { topicEntries } from "./config/topic-entries.ts";
import { callInBatches } from "./shared/batches.ts";
import { denied, failed, itemErrors, missingTopic, ok } from "./shared/errors.ts";
import { groupBy, mapSliced } from "./shared/items.ts";

/** Each share group costs a call to its coordinator. */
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
    return topic === undefined ? missingTopic(resourceName) : ok(topicEntries(new Map(topic.configTexts)));
  }
  if (resourceType === resourceTypes.group)
    return attempt(async () => groupEntries(await queues.describeQueueConfig(resourceName, signal)));
  if (resourceType !== resourceTypes.broker) return unsupportedResource;
  // The empty name selects the dynamic cluster-wide defaults.
  if (resourceName === "") return ok([]);
  const nodeId = api.settings["node.id"];
  if (resourceName !== String(nodeId))
    return failed("INVALID_REQUEST", `this is broker ${nodeId}; each broker describes only itself`);
  return ok(brokerEntries(api));
}
