// Decides changes of compatibility levels and modes from the index, without I/O.

import {
  compatibilityLevels,
  mapEntryCountings,
  type RegistrySettings,
  type RegistrySettingsChange,
  type RegistrySettingsReport,
  registryModes,
  SchemaError,
} from "@varve/api";
import { type Importer, put, remove, type SettingsEntry } from "./store/entries.ts";
import type { RegistryIndex } from "./store/registry-index.ts";
import type { Decision } from "./store/store.ts";

/** The settings under Confluent's `/config`. */
export const configKeys: readonly (keyof RegistrySettings)[] = [
  "compatibility",
  "normalize",
  "compatibilityPolicy",
  "protobufMapEntries",
];

/**
 * Throws if the registry's mode forbids changes to a subject.
 * @param subject undefined for the global settings.
 */
export function checkWritable(index: RegistryIndex, subject: string | undefined): void {
  if (index.settingsOf(subject).mode.startsWith("READONLY"))
    throw new SchemaError("notPermitted", `${describe(subject)} is in read-only mode.`);
}

export function decideSettings(
  index: RegistryIndex,
  { subject, set, clear = [], force = false }: RegistrySettingsChange,
  caller: Importer,
): Decision<RegistrySettingsReport> {
  if (set.compatibility !== undefined && !compatibilityLevels.includes(set.compatibility))
    throw new SchemaError("invalidLevel", `The compatibility level must be one of ${compatibilityLevels.join(", ")}.`);
  const modes = registryModes.filter((mode) => subject === undefined || mode !== "READONLY_OVERRIDE");
  if (set.mode !== undefined && !modes.includes(set.mode))
    throw new SchemaError("invalidMode", `The mode must be one of ${modes.join(", ")}.`);
  if (set.protobufMapEntries !== undefined && !mapEntryCountings.includes(set.protobufMapEntries))
    throw new SchemaError("invalidLevel", `protobufMapEntries must be one of ${mapEntryCountings.join(", ")}.`);
  const before = index.settingsOf(subject);
  const after = <Key extends keyof RegistrySettings>(key: Key): RegistrySettings[Key] =>
    set[key] ?? (clear.includes(key) ? undefined : before.own[key]);
  const settings: RegistrySettings = Object.fromEntries(
    [...configKeys, "mode" as const].map((key) => [key, after(key)]),
  );
  const changesConfig = configKeys.some((key) => settings[key] !== before.own[key]);
  if (!changesConfig && settings.mode === before.own.mode) return { result: before, changes: [] };
  if (changesConfig) checkWritable(index, subject);
  if (set.mode === "IMPORT" && before.mode !== "IMPORT" && !force) {
    const subjects = subject === undefined ? [...index.subjects()] : [subject];
    if (subjects.some((name) => index.versionsOf(name).length > 0))
      throw new SchemaError("notPermitted", `${describe(subject)} has schemas. Set force=true to import beside them.`);
  }
  const isImporting = subject === undefined && settings.mode === "IMPORT";
  const beginsImport = isImporting && before.mode !== "IMPORT";
  const importer = beginsImport ? caller : index.importer;
  const entry: SettingsEntry = {
    kind: "settings",
    subject: subject ?? "",
    settings,
    ...(isImporting && { importer }),
  };
  const isEmpty = Object.values(settings).every((value) => value === undefined);
  return { result: before, changes: [isEmpty ? remove(entry) : put(entry)], beginsImport };
}

function describe(subject: string | undefined): string {
  return subject === undefined ? "The registry" : `Subject '${subject}'`;
}
