// The registry's state without the schemas' text, indexed for every lookup.

import {
  type Catalog,
  type CatalogUpdate,
  type RegistrySettings,
  type RegistrySettingsReport,
  SchemaError,
  type SubjectVersion,
  type VersionSummary,
} from "@varve/api";
import { decodeEntry, type Importer, type IndexEntry, type SchemaEntry, type VersionEntry } from "./entries.ts";
import { ErasedIds } from "./erased-ids.ts";

class Multimap<Key, Value> {
  readonly #sets = new Map<Key, Set<Value>>();

  keys(): Iterable<Key> {
    return this.#sets.keys();
  }

  get(key: Key): Value[] {
    return [...(this.#sets.get(key) ?? [])];
  }

  toggle(key: Key, value: Value, isPresent: boolean): void {
    const set = this.#sets.get(key) ?? new Set();
    if (isPresent) this.#sets.set(key, set.add(value));
    else if (set.delete(value) && set.size === 0) this.#sets.delete(key);
  }
}

export class RegistryIndex {
  /** The version of the whole registry, which is that of the stored `HeadEntry`; 0 before the first write. */
  revision = 0;
  highestId = 0;
  /**
   * The `promotedEpoch` of the last mirror promotion or restore after which a range of schema ids was skipped. See
   * `putSkipMark`.
   */
  skippedEpoch = 0;
  /** Who set the global mode IMPORT, if that is stored. */
  importer: Importer | undefined;
  readonly erased: ErasedIds = new ErasedIds();
  readonly #catalog: Pick<Catalog, "promotedEpoch">;
  readonly #entries = new Map<string, IndexEntry>();
  readonly #schemas = new Map<number, SchemaEntry>();
  readonly #settings = new Map<string, RegistrySettings>();
  readonly #versionsOfSubject = new Multimap<string, VersionEntry>();
  readonly #versionsOfId = new Multimap<number, VersionEntry>();
  readonly #schemasOfFingerprint = new Multimap<string, SchemaEntry>();
  readonly #referrers = new Multimap<string, SchemaEntry>();

  constructor(catalog: Pick<Catalog, "promotedEpoch">) {
    this.#catalog = catalog;
  }

  /**
   * Whether the global mode IMPORT was inherited by a restored or promoted cluster, and so no longer counts: the
   * mirror that would end it is gone. Such a cluster skips a range of schema ids before it sets that mode itself,
   * so the mode is inherited if that skip has not happened yet.
   */
  get hasLapsedImport(): boolean {
    if (this.#settings.get("")?.mode !== "IMPORT" || this.importer === "operator") return false;
    return this.#catalog.promotedEpoch > this.skippedEpoch;
  }

  /**
   * Applies one change of the registry's stored table to this in-memory index.
   * @returns the entry that it has put, if any.
   */
  apply({ key, entry: stored }: CatalogUpdate): IndexEntry | undefined {
    const before = this.#entries.get(key);
    if (before !== undefined) this.#toggle(before, false);
    this.#entries.delete(key);
    if (stored === undefined) return undefined;
    const entry = decodeEntry(stored.value);
    this.#entries.set(key, entry);
    this.#toggle(entry, true);
    if (entry.kind === "head") [this.revision, this.highestId] = [stored.version, entry.highestId];
    if (entry.kind === "schema") this.skippedEpoch = Math.max(this.skippedEpoch, -entry.id);
    return entry;
  }

  subjects(): Iterable<string> {
    return this.#versionsOfSubject.keys();
  }

  /** A subject's versions, in ascending order. */
  versionsOf(subject: string, includeDeleted = false): VersionEntry[] {
    const versions = this.#versionsOfSubject.get(subject).filter(({ isDeleted }) => includeDeleted || !isDeleted);
    return versions.sort((left, right) => left.version - right.version);
  }

  /**
   * A subject's versions, in ascending order.
   * @throws {SchemaError} if there is none.
   */
  existingVersionsOf(subject: string, includeDeleted = false): VersionEntry[] {
    const versions = this.versionsOf(subject, includeDeleted);
    if (versions.length === 0) throw new SchemaError("subjectNotFound", `Subject '${subject}' not found.`);
    return versions;
  }

  /**
   * Looks up one version of a subject. "latest" is a soft-deleted version only if no other is left.
   * @throws {SchemaError}
   */
  versionOf(subject: string, wanted: number | "latest", includeDeleted = false): VersionEntry {
    const versions = this.existingVersionsOf(subject, includeDeleted);
    const found = wanted === "latest" ? latestOf(versions) : versions.find(({ version }) => version === wanted);
    if (found === undefined) throw new SchemaError("versionNotFound", `Version ${wanted} of '${subject}' not found.`);
    return found;
  }

  findSchema(id: number): SchemaEntry | undefined {
    return this.#schemas.get(id);
  }

  /**
   * Looks up a schema by id.
   * @throws {SchemaError}
   */
  schemaOf(id: number): SchemaEntry {
    const schema = this.#schemas.get(id);
    if (schema === undefined) throw schemaNotFound(id);
    return schema;
  }

  /** The schemas with this fingerprint, ascending by id. An import may give one schema several ids. */
  schemasWith(fingerprint: string): SchemaEntry[] {
    return this.#schemasOfFingerprint.get(fingerprint).sort((left, right) => left.id - right.id);
  }

  usesOf(id: number): VersionEntry[] {
    return this.#versionsOfId.get(id);
  }

  referrersOf({ subject, version }: SubjectVersion): SchemaEntry[] {
    return this.#referrers.get(`${version}/${subject}`);
  }

  summaryOf({ subject, version, id, isDeleted }: VersionEntry): VersionSummary {
    return { subject, version, id, isDeleted, format: this.schemaOf(id).format };
  }

  /**
   * Reports a subject's settings.
   * @param subject undefined for the global settings.
   */
  settingsOf(subject: string | undefined): RegistrySettingsReport {
    const stored = this.#settings.get("") ?? {};
    const global: RegistrySettings = this.hasLapsedImport ? { ...stored, mode: "READWRITE" } : stored;
    const own = subject ? (this.#settings.get(subject) ?? {}) : global;
    return {
      own,
      compatibility: own.compatibility ?? global.compatibility ?? "BACKWARD",
      mode: global.mode === "READONLY_OVERRIDE" ? global.mode : (own.mode ?? global.mode ?? "READWRITE"),
    };
  }

  /** Returns a setting's value for a subject: the subject's own, or else the global one. */
  settingOf<Key extends keyof RegistrySettings>(subject: string | undefined, key: Key): RegistrySettings[Key] {
    return this.#settings.get(subject ?? "")?.[key] ?? this.#settings.get("")?.[key];
  }

  /**
   * The `protobufMapEntries` setting for a schema id. A record names only its id, so the subjects that share a
   * schema must not disagree.
   */
  mapEntriesOf(id: number): RegistrySettings["protobufMapEntries"] {
    const chosen = new Set(
      this.usesOf(id).flatMap(({ subject }) => this.#settings.get(subject)?.protobufMapEntries ?? []),
    );
    return chosen.size > 1 ? undefined : ([...chosen][0] ?? this.settingOf(undefined, "protobufMapEntries"));
  }

  /** Removes Confluent's default context `:.:` from a subject, unless a subject has that very name. */
  unqualified(subject: string): string {
    const isQualified = subject.startsWith(":.:") && this.versionsOf(subject, true).length === 0;
    return isQualified && !this.#settings.has(subject) ? subject.slice(3) : subject;
  }

  #toggle(entry: IndexEntry, isPresent: boolean): void {
    if (entry.kind === "version") {
      this.#versionsOfSubject.toggle(entry.subject, entry, isPresent);
      this.#versionsOfId.toggle(entry.id, entry, isPresent);
    } else if (entry.kind === "settings") {
      if (entry.subject === "") this.importer = isPresent ? entry.importer : undefined;
      if (isPresent) this.#settings.set(entry.subject, entry.settings);
      else this.#settings.delete(entry.subject);
    } else if (entry.kind === "erased") {
      this.erased.toggle(entry, isPresent);
    } else if (entry.kind === "schema" && entry.isRemoved) {
      // A negative id is a skip mark, which must stay as it is.
      if (entry.id > 0) this.erased.toggle(entry, isPresent);
    } else if (entry.kind === "schema") {
      if (isPresent) this.#schemas.set(entry.id, entry);
      else this.#schemas.delete(entry.id);
      this.#schemasOfFingerprint.toggle(entry.fingerprint, entry, isPresent);
      for (const { subject, version } of entry.references)
        this.#referrers.toggle(`${version}/${subject}`, entry, isPresent);
    }
  }
}

/**
 * The version that "latest" stands for.
 * @param versions ascending, and not empty.
 */
export function latestOf(versions: readonly VersionEntry[]): VersionEntry {
  return versions.findLast(({ isDeleted }) => !isDeleted) ?? (versions.at(-1) as VersionEntry);
}

export function schemaNotFound(id: number): SchemaError {
  return new SchemaError("schemaNotFound", `Schema ${id} not found.`);
}
