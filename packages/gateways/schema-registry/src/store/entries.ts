// The registry's entries in the catalog. Format: docs/formats/schemas.md.

import type { CatalogChange, CatalogTable, RegistrySettings, SchemaFormat, SchemaReference } from "@varve/api";
import { decodeJson, decodeUtf8, encodeJson, encodeUtf8 } from "@varve/model";

export const schemasTable: CatalogTable = {
  name: "schemas",
  shardBy: "table",
  entriesMax: 250_000,
  bytesMax: 268_435_456,
};

/** The key prefix of the registry's stored entries that every node which serves the registry keeps in memory. */
export const indexPrefix = "i/";
export const headKey = "i/head";

/**
 * The stored entry that every write to the registry replaces, so that its version is the version of the whole
 * registry.
 */
export interface HeadEntry {
  readonly kind: "head";
  readonly highestId: number;
}

/**
 * A schema reference together with the id of the version that it names. A referenced version cannot be deleted
 * permanently.
 */
export interface PinnedReference extends SchemaReference {
  readonly id: number;
}

export interface SchemaEntry {
  readonly kind: "schema";
  readonly id: number;
  readonly format: SchemaFormat;
  /** A hash of the schema's format, normal form and references. */
  readonly fingerprint: string;
  /** A hash of the schema's metadata and rules; empty if there are none. */
  readonly contractFingerprint: string;
  readonly references: readonly PinnedReference[];
  /**
   * Whether the schema was permanently deleted: no version has its id any more, and its text is gone. The entry
   * stays until `ErasedIds` merges it into a compact page of deleted ids.
   */
  readonly isRemoved: boolean;
}

/**
 * A stored page of the ids of permanently deleted schemas, each with the start of its fingerprints. It keeps an
 * import from giving such an id to another schema. From feature level 8.
 */
export interface ErasedPageEntry {
  readonly kind: "erased";
  /**
   * The page's position in a fixed ring of pages, which is also its key. A later page at the same position
   * replaces it.
   */
  readonly slot: number;
  /** The number of pages of erased schema ids that were written before this one. */
  readonly sequence: number;
  readonly lowestId: number;
  readonly highestId: number;
  /** The highest id in any page that has been replaced, or 0. */
  readonly forgottenId: number;
  readonly lines: string;
}

export interface VersionEntry {
  readonly kind: "version";
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  readonly isDeleted: boolean;
  /** The id of the cluster that a mirror imported the version from. */
  readonly source?: string | undefined;
}

export type Importer = "operator" | "mirror";

export interface SettingsEntry {
  readonly kind: "settings";
  /** The subject that these settings belong to; empty for the global settings. */
  readonly subject: string;
  readonly settings: RegistrySettings;
  /** Who set the global mode IMPORT. An entry from below feature level 7 lacks it. */
  readonly importer?: Importer | undefined;
}

export type IndexEntry = HeadEntry | SchemaEntry | ErasedPageEntry | VersionEntry | SettingsEntry;

export interface SchemaBody {
  readonly text: string;
  readonly contractJson: string | undefined;
}

function keyOf(entry: IndexEntry): string {
  switch (entry.kind) {
    case "head":
      return headKey;
    case "schema":
      return `i/schema/${entry.id}`;
    case "erased":
      return `i/erased/${entry.slot}`;
    case "version":
      return `i/version/${entry.version}/${entry.subject}`;
    case "settings":
      return `i/settings/${entry.subject}`;
  }
}

export function bodyKeyOf(id: number): string {
  return `body/${id}`;
}

export function put(entry: IndexEntry): CatalogChange {
  return { kind: "put", key: keyOf(entry), value: encodeJson(entry) };
}

/**
 * Builds the write that records that a range of schema ids was skipped after a mirror's promotion or a restore
 * (`promotedEpoch`). It is stored as a removed schema with a negative id, which every release keeps and never
 * serves.
 */
export function putSkipMark(promotedEpoch: number): CatalogChange {
  const empty = { format: "AVRO", fingerprint: "", contractFingerprint: "", references: [] } as const;
  return put({ kind: "schema", id: -promotedEpoch, ...empty, isRemoved: true });
}

export function remove(entry: IndexEntry): CatalogChange {
  return { kind: "delete", key: keyOf(entry) };
}

export function decodeEntry(value: Uint8Array): IndexEntry {
  return decodeJson<IndexEntry>(value);
}

/**
 * Builds the write of a schema's text. The text is not wrapped in JSON, whose escapes could take it past the size
 * of a write.
 */
export function putBody(id: number, { text, contractJson = "" }: SchemaBody): CatalogChange {
  return { kind: "put", key: bodyKeyOf(id), value: encodeUtf8(`${contractJson}\n${text}`) };
}

export function decodeBody(value: Uint8Array): SchemaBody {
  const stored = decodeUtf8(value);
  const end = stored.indexOf("\n");
  return { contractJson: stored.slice(0, end) || undefined, text: stored.slice(end + 1) };
}
