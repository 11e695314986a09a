// Decides the changes that only a mirror makes, from the index and without I/O.

import type { ImportedVersion, SchemaImportApi } from "@varve/api";
import { checkUnreferenced, purge } from "./deletion.ts";
import { numberMax } from "./limits.ts";
import { checkWritable } from "./settings.ts";
import { put, type VersionEntry } from "./store/entries.ts";
import type { RegistryIndex } from "./store/registry-index.ts";
import type { Decision } from "./store/store.ts";

export function allVersionsOf(index: RegistryIndex): VersionEntry[] {
  return [...index.subjects()].flatMap((subject) => index.versionsOf(subject, true));
}

/** Plans the write that reserves schema ids for a mirror. See {@link SchemaImportApi.reserveIds}. */
export function decideReservation(highestId: number): Decision<void> {
  return { result: undefined, changes: [], id: Math.min(highestId, numberMax) };
}

/** Plans the write that removes an imported version. See {@link SchemaImportApi.removeImported}. */
export function decideRemoval(index: RegistryIndex, { subject, version, id, source }: ImportedVersion): Decision<void> {
  const found = index
    .versionsOf(subject, true)
    .filter((entry) => entry.version === version && entry.id === id && entry.source === source);
  if (found.length === 0) return { result: undefined, changes: [] };
  checkWritable(index, subject);
  checkUnreferenced(index, found, true);
  return { result: undefined, changes: purge(index, found) };
}

/** Plans the write that marks one version as imported. See {@link SchemaImportApi.markImported}. */
export function decideMarking(
  index: RegistryIndex,
  { subject, version, id }: ImportedVersion,
  source: string,
): Decision<void> {
  const found = index
    .versionsOf(subject, true)
    .filter((entry) => entry.version === version && entry.id === id && entry.source === undefined);
  return { result: undefined, changes: found.map((entry) => put({ ...entry, source })) };
}
