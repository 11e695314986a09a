// DescribeConfigs: the settings of topics and of this broker.

import type { Outcome } from "@varve/api";
import type { Handler, RequestContext } from "../../handler.ts";
import { DescribeConfigs } from "../../schemas/index.ts";
import { brokerEntries } from "./config/broker-entries.ts";
import type { ConfigEntry } from "./config/entries.ts";
import { aclResourceOf, type Resource, resourceKey, resourceTypes, unsupportedResource } from "./config/resources.ts";
import { topicEntries } from "./config/topic-entries.ts";
import { denied, failed, itemErrors, missingTopic, ok } from "./shared/errors.ts";
import { groupBy, mapSliced } from "./shared/items.ts";

export const describeConfigs: Handler<typeof DescribeConfigs> = {
  schema: DescribeConfigs,
  async handle({ resources, includeSynonyms, includeDocumentation }, context) {
    const errorOf = itemErrors();
    const results = await mapSliced(context.clock, groupBy(resources, resourceKey), (group) => {
      const { resourceType, resourceName } = group[0];
      const outcome = entriesOf(context, group[0]);
      const wantsAll = group.some(({ configurationKeys }) => !configurationKeys?.length);
      const keys = group.flatMap(({ configurationKeys }) => configurationKeys ?? []);
      const configs = (outcome.kind === "ok" ? outcome.value : [])
        .filter(({ name }) => wantsAll || keys.includes(name))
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

function entriesOf({ api, permissions }: RequestContext, resource: Resource): Outcome<readonly ConfigEntry[]> {
  const denial = permissions.check("describe-configs", aclResourceOf(resource));
  if (denial !== undefined) return denied(denial);
  const { resourceType, resourceName } = resource;
  if (resourceType === resourceTypes.topic) {
    const topic = api.viewTopic(resourceName);
    return topic === undefined ? missingTopic(resourceName) : ok(topicEntries(new Map(topic.configTexts)));
  }
  if (resourceType !== resourceTypes.broker) return unsupportedResource;
  // The empty name selects the dynamic cluster-wide defaults.
  if (resourceName === "") return ok([]);
  const nodeId = api.settings["node.id"];
  if (resourceName !== String(nodeId)) return failed("INVALID_REQUEST", `this is broker ${nodeId}; each broker describes only itself`);
  return ok(brokerEntries(api));
}
