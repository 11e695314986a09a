// Changes the settings of Kafka's broker, broker logger and group resources.

import type { SettingsChange } from "@varve/api";
import {
  ClusterError,
  parseQueueConfig,
  parseSetting,
  queueConfigTable,
  type SettingResource,
  settingTables,
} from "@varve/model";
import type { RequestContext } from "../../../handler.ts";
import { levelOfLogger, rootLogger } from "./loggers.ts";
import { deletedKeys, editList, isDeletion, isListEdit, type Operation, operations } from "./operations.ts";
import { normalized } from "./parse.ts";
import { settingResourceOf } from "./resources.ts";

export interface ResourceChange {
  readonly resourceName: string;
  readonly configs: readonly Operation[];
  readonly validateOnly: boolean;
  /** Whether settings that the request omits are reset, as AlterConfigs does. */
  readonly replacesAll: boolean;
}

/** Changes a broker's settings. As in Kafka, a bad or read-only setting is INVALID_REQUEST. */
export async function alterBroker(
  { api }: RequestContext,
  { resourceName, configs, validateOnly, replacesAll }: ResourceChange,
  signal: AbortSignal,
): Promise<void> {
  const resource = settingResourceOf(resourceName);
  const table = settingTables[resource.type];
  const current = configs.some(isListEdit) ? await api.describeSettings(resource, signal) : [];
  const set = new Map<string, string>();
  for (const operation of configs.filter((operation) => !isDeletion(operation))) {
    const { name } = operation;
    const property = Object.hasOwn(table, name) ? table[name] : undefined;
    const value =
      operation.configOperation === operations.set || property === undefined
        ? operation.value!
        : editList(property, current.find(({ key }) => key === name)?.value ?? "", operation);
    const parsed = parseSetting(resource.type, name, normalized(property, value));
    if ("problem" in parsed) throw new ClusterError("INVALID_REQUEST", parsed.problem);
    set.set(name, parsed.text);
  }
  const unset = replacesAll ? Object.keys(table).filter((key) => !set.has(key)) : deletedKeys(configs, table);
  await api.alterSettings({ resource, set, unset, validateOnly }, signal);
}

/** Changes a broker logger's level. The root logger's level is the broker's `log.level`. */
export async function alterLogger(
  { api }: RequestContext,
  { resourceName, configs, validateOnly, replacesAll }: ResourceChange,
  signal: AbortSignal,
): Promise<void> {
  if (replacesAll) throw new ClusterError("INVALID_REQUEST", "change a log level with IncrementalAlterConfigs");
  const resource: SettingResource = { type: "broker", name: resourceName };
  if (configs.some(({ name }) => name !== rootLogger))
    throw new ClusterError("INVALID_CONFIG", `the only logger is ${rootLogger}`);
  const set = new Map(plainWrites(configs).map(([, level]) => ["log.level", levelOfLogger(level)]));
  await api.alterSettings(
    { resource, set, unset: configs.some(isDeletion) ? ["log.level"] : [], validateOnly },
    signal,
  );
}

/**
 * Changes a group's settings. The metadata holds those of consumer groups, and the queue coordinator those of
 * share groups.
 */
export async function alterGroup(
  { api, queues }: RequestContext,
  { resourceName, configs, validateOnly, replacesAll }: ResourceChange,
  signal: AbortSignal,
): Promise<void> {
  if (replacesAll) throw new ClusterError("INVALID_REQUEST", "change a group's settings with IncrementalAlterConfigs");
  const isForConsumers = ({ name }: Operation) => Object.hasOwn(settingTables.group, name);
  const forConsumers = configs.filter(isForConsumers);
  const forQueue = configs.filter((operation) => !isForConsumers(operation));
  const change: SettingsChange = {
    resource: { type: "group", name: resourceName },
    set: new Map(plainWrites(forConsumers)),
    unset: deletedKeys(forConsumers, settingTables.group),
    validateOnly,
  };
  const set = new Map(plainWrites(forQueue));
  // Rejects long keys and values before they are forwarded to the coordinator.
  parseQueueConfig(set);
  if (forConsumers.length === 0 || forQueue.length > 0) {
    // A bad setting of either kind must change nothing.
    if (forConsumers.length > 0) await api.alterSettings({ ...change, validateOnly: true }, signal);
    const unset = deletedKeys(forQueue, queueConfigTable);
    await queues.alterQueueConfig({ groupId: resourceName, set, unset, validateOnly, pins: true }, signal);
  }
  if (forConsumers.length > 0) await api.alterSettings(change, signal);
}

/**
 * Converts config operations to plain writes.
 * @throws {ClusterError} INVALID_CONFIG for an operation other than set and delete.
 */
function plainWrites(configs: readonly Operation[]): readonly (readonly [key: string, value: string])[] {
  const written = configs.filter((operation) => !isDeletion(operation));
  const edited = written.find(({ configOperation }) => configOperation !== operations.set);
  if (edited !== undefined) throw new ClusterError("INVALID_CONFIG", `${edited.name} can only be set or deleted`);
  return written.map(({ name, value }) => [name, value!.trim()]);
}
