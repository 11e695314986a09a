// The common flow of AlterConfigs and IncrementalAlterConfigs.

import type { ConfigChange } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { RequestContext } from "../../../handler.ts";
import { adminTimeoutMsMax } from "../../../limits.ts";
import { earlyDenial } from "../../permissions.ts";
import { singly } from "../shared/batches.ts";
import { changeTopics } from "../shared/change-topics.ts";
import type { ErrorFields } from "../shared/errors.ts";
import { boundedName } from "../shared/topic-names.ts";
import { checkSettingCount, type Setting } from "./parse.ts";
import { aclResourceOf, type Resource, resourceKey, resourceTypes, unsupportedResource } from "./resources.ts";

type Edit = Pick<ConfigChange, "set" | "unset">;

export interface Alteration<Item> {
  isDeletion(setting: Item): boolean;
  toEdit(settings: readonly Item[], topicName: string, signal: AbortSignal): Edit | Promise<Edit>;
  /** Absent if the API cannot change a share group. */
  toGroupEdit?(settings: readonly Item[]): Edit;
}

export interface AlterRequest<Item> {
  readonly resources: readonly (Resource & { readonly configs: readonly Item[] })[];
  readonly validateOnly: boolean;
}

export async function alterResources<Item extends Setting>(
  context: RequestContext,
  { resources, validateOnly }: AlterRequest<Item>,
  { isDeletion, toEdit, toGroupEdit }: Alteration<Item>,
): Promise<{ readonly responses: readonly (Resource & ErrorFields)[] }> {
  async function alter(
    { resourceType, resourceName, configs }: (typeof resources)[number],
    signal: AbortSignal,
  ): Promise<void> {
    const written = configs.filter((setting) => !isDeletion(setting));
    checkSettings(configs, written);
    if (resourceType === resourceTypes.broker) return rejectBrokerWrites(written);
    if (resourceType === resourceTypes.group) {
      if (toGroupEdit === undefined)
        throw new ClusterError("INVALID_REQUEST", "change a group's settings with IncrementalAlterConfigs");
      return context.queues.alterQueueConfig({ groupId: resourceName, validateOnly, ...toGroupEdit(configs) }, signal);
    }
    if (resourceType !== resourceTypes.topic)
      throw new ClusterError("INVALID_REQUEST", unsupportedResource.failure.message);
    const topicName = boundedName(resourceName);
    await context.api.alterConfigs({ topicName, validateOnly, ...(await toEdit(configs, topicName, signal)) }, signal);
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

function checkSettings(all: readonly Setting[], written: readonly Setting[]): void {
  checkSettingCount(all);
  if (new Set(all.map(({ name }) => name)).size < all.length)
    throw new ClusterError("INVALID_REQUEST", "the request names a setting twice");
  const missing = written.find(({ value }) => value === null);
  if (missing !== undefined) throw new ClusterError("INVALID_REQUEST", `${missing.name} must not be null`);
}

/** Deletions succeed, as there is nothing to delete. `kafka-reassign-partitions --verify` sends some. */
function rejectBrokerWrites([first]: readonly Setting[]): void {
  if (first === undefined) return;
  const reason = first.name.endsWith(".throttled.rate")
    ? "replication cannot be throttled; reassign without a throttle"
    : "broker settings are read-only; change a topic setting, or restart the broker with a new configuration";
  throw new ClusterError("INVALID_REQUEST", `cannot set ${first.name}: ${reason}`);
}
