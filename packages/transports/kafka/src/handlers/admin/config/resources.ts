// The resources that config requests address.

import { type AclResource, clusterResource, type SettingResource } from "@varve/model";
import { type Failed, failed } from "../shared/errors.ts";

export const resourceTypes = { topic: 2, broker: 4, brokerLogger: 8, clientMetrics: 16, group: 32 } as const;

export interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
}

export const unsupportedResource: Failed = failed(
  "INVALID_REQUEST",
  "only topics, brokers, broker loggers and groups have settings",
);

/** The resource whose ACLs govern the settings. */
export function aclResourceOf({ resourceType, resourceName: name }: Resource): AclResource {
  if (resourceType === resourceTypes.topic) return { type: "topic", name };
  return resourceType === resourceTypes.group ? { type: "group", name } : clusterResource;
}

/** Maps a Kafka broker resource to the scope of a setting. One without a name is Kafka's cluster-wide default. */
export function settingResourceOf(brokerName: string): SettingResource {
  return { type: brokerName === "" ? "cluster" : "broker", name: brokerName };
}

export function resourceKey({ resourceType, resourceName }: Resource): string {
  return `${resourceType} ${resourceName}`;
}
