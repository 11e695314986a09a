// The operations of IncrementalAlterConfigs (KIP-339).

import { ClusterError, type Property } from "@varve/model";
import type { Setting } from "./parse.ts";

export const operations = { set: 0, delete: 1, append: 2, subtract: 3 } as const;

export interface Operation extends Setting {
  readonly configOperation: number;
}

export function isDeletion({ configOperation }: Operation): boolean {
  return configOperation === operations.delete;
}

export function isListEdit({ configOperation }: Operation): boolean {
  return configOperation === operations.append || configOperation === operations.subtract;
}

/** The keys that a request deletes. A key that `table` lacks cannot be set, so deleting it does nothing. */
export function deletedKeys(configs: readonly Operation[], table: object): readonly string[] {
  return configs
    .filter((operation) => isDeletion(operation) && Object.hasOwn(table, operation.name))
    .map(({ name }) => name);
}

/**
 * Applies an APPEND or SUBTRACT operation to a list setting, and returns the new list.
 * @throws {ClusterError} INVALID_CONFIG if the setting is not a list.
 */
export function editList(property: Property | undefined, current: string, operation: Operation): string {
  const { name, value, configOperation } = operation;
  if (property?.type !== "list")
    throw new ClusterError("INVALID_CONFIG", `cannot append to or subtract from ${name}: it is not a list`);
  const items = new Set(listItems(current));
  for (const item of listItems(value ?? "")) {
    if (configOperation === operations.append) items.add(item);
    else items.delete(item);
  }
  return [...items].join(",");
}

function listItems(text: string): readonly string[] {
  return text
    .split(",")
    .map((item) => item.trim())
    .filter((item) => item !== "");
}
