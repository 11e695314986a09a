// Changes the settings of the cluster, a broker or a group.

import type { SettingsChange } from "@varve/api";
import { hasNode, type MetadataImage, type SettingRecord, settingsOf } from "@varve/metadata";
import {
  ClusterError,
  checkSettingResource,
  groupConfigOf,
  groupConfigProblem,
  parseSetting,
  type SettingResource,
  settingKeyProblem,
} from "@varve/model";
import { configuredGroupsMax, listedProblemsMax } from "../limits.ts";
import type { Decision } from "./decision.ts";
import { withPartitionChanges } from "./default-change.ts";

/**
 * Changes the settings of the cluster, a broker or a group.
 * @throws {ClusterError} as `SettingsChanges.alterSettings`.
 */
export function alterSettings(image: MetadataImage, change: SettingsChange): Decision<void> {
  const { resource } = change;
  checkSettingResource(resource);
  const texts = parseChange(change);
  if (change.set.size > 0) checkResource(image, resource);
  const stored = settingsOf(image, resource.type, resource.name);
  const conflict = resource.type === "group" && groupConfigProblem(groupConfigOf(new Map([...stored, ...texts])));
  if (conflict) throw new ClusterError("INVALID_CONFIG", conflict);
  const records: SettingRecord[] = [];
  for (const [key, value] of texts) {
    if (stored.get(key) !== value && !change.validateOnly)
      records.push({ kind: "setting", resourceType: resource.type, resourceName: resource.name, key, value });
  }
  return { records: withPartitionChanges(image, records), response: undefined };
}

/** Parses a change of settings into each value's stored form, with undefined for an unset key. */
function parseChange({ resource: { type }, set, unset }: SettingsChange): ReadonlyMap<string, string | undefined> {
  const texts = new Map<string, string | undefined>();
  const problems: string[] = [];
  for (const [key, text] of set) {
    const parsed = parseSetting(type, key, text);
    if ("problem" in parsed) problems.push(parsed.problem);
    else texts.set(key, parsed.text);
  }
  for (const key of unset) {
    const problem = settingKeyProblem(type, key) ?? (set.has(key) ? `${key} is both set and unset` : undefined);
    if (problem === undefined) texts.set(key, undefined);
    else problems.push(problem);
  }
  if (problems.length === 0) return texts;
  const rest = problems.splice(listedProblemsMax).length;
  throw new ClusterError("INVALID_CONFIG", problems.join("; ") + (rest > 0 ? `; and ${rest} more` : ""));
}

function checkResource(image: MetadataImage, { type, name }: SettingResource): void {
  if (type === "broker" && !hasNode(image, Number(name)))
    throw new ClusterError("BROKER_ID_NOT_REGISTERED", `no broker ${name} is registered`);
  const groups = image.settings.group;
  if (type === "group" && groups.size >= configuredGroupsMax && !groups.has(name))
    throw new ClusterError("POLICY_VIOLATION", `${configuredGroupsMax} groups have settings, which is the limit`);
}
