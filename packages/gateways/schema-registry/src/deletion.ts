// Decides soft and permanent deletes from the index, without I/O.

import { type CatalogChange, type DeleteSchemasRequest, SchemaError } from "@varve/api";
import { deletionsPerWriteMax } from "./limits.ts";
import { checkWritable } from "./settings.ts";
import { bodyKeyOf, put, remove, type VersionEntry } from "./store/entries.ts";
import type { RegistryIndex } from "./store/registry-index.ts";
import type { Decision } from "./store/store.ts";

export interface Deleted {
  readonly versions: readonly number[];
  /** Whether the subject has more versions than one write can delete. */
  readonly hasMore: boolean;
}

export function decideDeletion(index: RegistryIndex, request: DeleteSchemasRequest): Decision<Deleted> {
  const { subject, version, permanent = false } = request;
  checkWritable(index, subject);
  const all = version === undefined ? versionsOfSubject(index, request) : [oneVersion(index, request, version)];
  checkUnreferenced(index, all, permanent);
  // Between writes, the latest version stays the latest, and no version outlives an earlier one that it references.
  const batch = permanent ? all.slice(-deletionsPerWriteMax) : all.slice(0, deletionsPerWriteMax);
  const hasMore = batch.length < all.length;
  if (hasMore && permanent) checkUnreferenced(index, batch, permanent);
  const changes = permanent ? purge(index, batch) : batch.map((entry) => put({ ...entry, isDeleted: true }));
  // As in Confluent's registry, a subject's settings end with it.
  if (version === undefined && !hasMore) changes.push(remove({ kind: "settings", subject, settings: {} }));
  return { result: { versions: batch.map((entry) => entry.version), hasMore }, changes };
}

function versionsOfSubject(index: RegistryIndex, { subject, permanent }: DeleteSchemasRequest): VersionEntry[] {
  const all = index.existingVersionsOf(subject, true);
  const live = all.filter(({ isDeleted }) => !isDeleted);
  if (permanent === true && live.length > 0)
    throw new SchemaError("subjectNotSoftDeleted", `Subject '${subject}' must be soft-deleted first.`);
  if (permanent !== true && live.length === 0)
    throw new SchemaError(
      "subjectSoftDeleted",
      `Subject '${subject}' is soft-deleted. Set permanent=true to remove it.`,
    );
  return permanent === true ? all : live;
}

function oneVersion(
  index: RegistryIndex,
  { subject, permanent = false }: DeleteSchemasRequest,
  version: number | "latest",
): VersionEntry {
  const highest = index.existingVersionsOf(subject, true).at(-1) as VersionEntry;
  const entry = permanent && version === "latest" ? highest : index.versionOf(subject, version, true);
  const name = `Version ${entry.version} of '${subject}'`;
  if (permanent && !entry.isDeleted)
    throw new SchemaError("versionNotSoftDeleted", `${name} must be soft-deleted first.`);
  if (!permanent && entry.isDeleted)
    throw new SchemaError("versionSoftDeleted", `${name} is soft-deleted. Set permanent=true to remove it.`);
  return entry;
}

/**
 * Rejects the deletion of versions that other schemas reference. A soft-deleted schema counts, since it stays
 * readable by id.
 */
export function checkUnreferenced(index: RegistryIndex, versions: readonly VersionEntry[], permanent: boolean): void {
  const leaving = new Set(versions);
  const stays = (use: VersionEntry): boolean => !leaving.has(use) && (permanent || !use.isDeleted);
  for (const entry of versions) {
    const referrer = index.referrersOf(entry).find(({ id }) => index.usesOf(id).some(stays));
    if (referrer !== undefined)
      throw new SchemaError(
        "referenced",
        `Schema ${referrer.id} references version ${entry.version} of '${entry.subject}'.`,
      );
  }
}

export function purge(index: RegistryIndex, versions: readonly VersionEntry[]): CatalogChange[] {
  const leaving = new Set(versions);
  const changes = versions.map(remove);
  for (const id of new Set(versions.map((entry) => entry.id))) {
    if (!index.usesOf(id).every((use) => leaving.has(use))) continue;
    changes.push(put({ ...index.schemaOf(id), references: [], isRemoved: true }), {
      kind: "delete",
      key: bodyKeyOf(id),
    });
  }
  return changes;
}
