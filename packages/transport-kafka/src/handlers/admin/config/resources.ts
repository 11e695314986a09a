// The resources that config requests address.

import { type Failed, failed } from "../shared/errors.ts";

export const resourceTypes = { topic: 2, broker: 4, brokerLogger: 8, clientMetrics: 16, group: 32 } as const;

export interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
}

export const unsupportedResource: Failed = failed("INVALID_REQUEST", "only topics and brokers have settings");

export function resourceKey({ resourceType, resourceName }: Resource): string {
  return `${resourceType} ${resourceName}`;
}
