// The settings that change at run time (KIP-226): those of the server's table with `restart: false`,
// and those of groups. The metadata holds their values.

import { ClusterError } from "../errors.ts";
import { validateGroupId } from "../groups.ts";
import { groupConfigTable } from "./group-config.ts";
import { parseValue, printValue, type Table } from "./property.ts";
import { type ServerConfig, type ServerConfigKey, serverConfigTable } from "./server-config.ts";
import { throttleConfigTable } from "./throttle-config.ts";
import { coarseDurations, defaultKeyOfTopicKey } from "./topic-defaults.ts";
import { withUnit } from "./units.ts";

export const dynamicConfigKeys: readonly ServerConfigKey[] = (
  Object.keys(serverConfigTable) as ServerConfigKey[]
).filter((key) => !serverConfigTable[key].restart);

/** The run-time settings that may differ between brokers. The others have one value per cluster. */
export const perBrokerConfigKeys: readonly ServerConfigKey[] = [
  "log.level",
  "auto.create.topics.enable",
  ...(Object.keys(throttleConfigTable) as (keyof typeof throttleConfigTable)[]),
];

/**
 * The cluster, broker or group to which dynamic settings apply. `name` is empty, a broker id in
 * decimal, or a group id, respectively.
 */
export interface SettingResource {
  readonly type: "cluster" | "broker" | "group";
  readonly name: string;
}

const tableOf = (keys: readonly ServerConfigKey[]): Table =>
  Object.fromEntries(keys.map((key) => [key, serverConfigTable[key]]));

/** The settings that each type of resource accepts. */
export const settingTables: Readonly<Record<SettingResource["type"], Table>> = {
  cluster: tableOf(dynamicConfigKeys),
  broker: tableOf(perBrokerConfigKeys),
  group: groupConfigTable,
};

/** The most characters in a run-time setting's value. A metadata record holds no more. */
const valueLengthMax = 4096;

/**
 * Checks that the resource is a valid cluster, broker or group to which settings can apply.
 * @throws {ClusterError} INVALID_REQUEST, INVALID_GROUP_ID
 */
export function checkSettingResource({ type, name }: SettingResource): void {
  const invalid = (problem: string) => new ClusterError("INVALID_REQUEST", problem);
  if (!Object.hasOwn(settingTables, type))
    throw invalid(`the resource type must be cluster, broker or group, not ${quote(type)}`);
  if (type === "cluster" && name !== "") throw invalid(`the cluster resource has no name, not ${quote(name)}`);
  if (type === "broker" && !(/^(0|[1-9]\d*)$/.test(name) && Number(name) < 2 ** 31))
    throw invalid(`${quote(name)} is not a broker id`);
  if (type === "group") validateGroupId(name);
}

/** Explains why a cluster, broker or group cannot have the setting `key`; undefined if it can. */
export function settingKeyProblem(type: SettingResource["type"], key: string): string | undefined {
  if (Object.hasOwn(settingTables[type], key)) return undefined;
  if (type === "group") return `${quote(key)} is not a group setting`;
  if (Object.hasOwn(settingTables.cluster, key))
    return `${key} has one value for the whole cluster, so set it without a broker`;
  const inMs = coarseDurations.find((duration) => duration.key === key)?.msKey;
  if (inMs !== undefined) return `${key} works only in the settings file; set ${inMs}`;
  if (Object.hasOwn(serverConfigTable, key))
    return `${key} needs a restart; change it in each node's settings file, flags or environment`;
  const forTopics = defaultKeyOfTopicKey.get(key);
  if (forTopics !== undefined) return `${key} is a topic setting; its cluster-wide default is ${forTopics}`;
  return `${quote(key)} is not a setting that changes at run time; \`varve cluster config\` lists them`;
}

/**
 * Validates a run-time setting of a cluster, broker or group.
 * @returns the value in its stored form ("64MiB" becomes "67108864"), or why it is invalid.
 */
export function parseSetting(
  type: SettingResource["type"],
  key: string,
  text: string,
): { text: string } | { problem: string } {
  const problem = settingKeyProblem(type, key);
  if (problem !== undefined) return { problem };
  if (text.length > valueLengthMax)
    return { problem: `${key} has ${text.length} characters, the limit is ${valueLengthMax}` };
  const parsed = parseValue(key, settingTables[type][key]!, text);
  return "problem" in parsed ? parsed : { text: printValue(parsed.value) };
}

/** A cluster or broker setting's stored value as a user would write it: "259200000" becomes "3d". */
export function readableSetting(key: string, text: string): string {
  const type = settingTables.cluster[key]?.type;
  if (type === "list") return text || '""';
  if (text === String(Number.MAX_SAFE_INTEGER)) return "unlimited";
  if (type !== "ms" && type !== "bytes") return text;
  return text === "-1" ? "unlimited" : withUnit(type, Number(text));
}

/** Returns the run-time settings that a node's config file changes from their built-in defaults. */
export function fileSettings(file: ServerConfig): ReadonlyMap<string, string> {
  return new Map(
    dynamicConfigKeys
      .map((key) => [key, printValue(file[key])] as const)
      .filter(([key, text]) => text !== printValue(serverConfigTable[key].default)),
  );
}

function quote(text: string): string {
  return JSON.stringify(text.slice(0, 100));
}
