// Decides a registration from the index, without I/O.

import { type CompatibilityLevel, type RegisterRequest, SchemaError } from "@varve/api";
import { versionsToCompare } from "@varve/schemas";
import { numberMax, versionsPerSubjectMax } from "./limits.ts";
import type { Candidate } from "./schema-loader.ts";
import { checkWritable } from "./settings.ts";
import { put, putBody, type SchemaEntry, type VersionEntry } from "./store/entries.ts";
import type { RegistryIndex } from "./store/registry-index.ts";
import type { Decision } from "./store/store.ts";

export interface Registered {
  readonly kind: "registered";
  readonly entry: VersionEntry;
  readonly isNew: boolean;
}

/**
 * Slow work, such as a compatibility check, that a schema's registration needs first. It is done outside the
 * write, and the registration is then tried again.
 */
export type Prerequisite =
  | { readonly kind: "validate" }
  | { readonly kind: "compare"; readonly level: CompatibilityLevel; readonly versions: readonly VersionEntry[] }
  /**
   * The schema must first take the metadata and rules of the subject's latest version (`from`), because it has
   * none. Confluent's registry does the same.
   */
  | { readonly kind: "inherit"; readonly from: SchemaEntry };

/**
 * The results of the checks made so far on a schema that is being registered. Ids never change their meaning, so
 * the results stay valid across retries.
 */
export interface Progress {
  isValidated: boolean;
  /** The versions that the schema was found compatible with, by `comparisonKey`. */
  readonly compatible: Set<string>;
  inherited: Pick<Candidate, "contractJson" | "contractFingerprint"> | undefined;
}

export function comparisonKey(level: CompatibilityLevel, { id }: VersionEntry): string {
  return `${level} ${id}`;
}

/**
 * Finds the subject's highest version that has this schema. A candidate without metadata and rules matches a
 * version with any.
 */
export function findVersion(
  index: RegistryIndex,
  subject: string,
  candidate: Candidate,
  includeDeleted: boolean,
): VersionEntry | undefined {
  const matches = index.versionsOf(subject, includeDeleted).filter(({ id }) => {
    const { fingerprint, contractFingerprint } = index.schemaOf(id);
    return fingerprint === candidate.fingerprint && [contractFingerprint, ""].includes(candidate.contractFingerprint);
  });
  return matches.findLast(({ isDeleted }) => !isDeleted) ?? matches.at(-1);
}

export function decideRegistration(
  index: RegistryIndex,
  request: RegisterRequest,
  candidate: Candidate,
  progress: Progress,
): Decision<Registered | Prerequisite> {
  const { subject } = request;
  const { mode, compatibility: level } = index.settingsOf(subject);
  if (mode === "IMPORT" && request.id !== undefined)
    return decideImport(index, { subject, version: request.version }, request.id, candidate);
  const existing = findVersion(index, subject, candidate, false);
  const isAsRequested = (request.id ?? existing?.id) === existing?.id;
  if (existing !== undefined && isAsRequested && (request.version ?? existing.version) === existing.version)
    return unchanged(existing);
  checkWritable(index, subject);
  if (mode === "IMPORT")
    throw notPermitted(
      `Subject '${subject}' is in import mode, so a new schema needs an id. If no mirror or import is running, send {"mode":"READWRITE"} to PUT /mode on registry.listener.`,
    );
  if (request.id !== undefined) throw notPermitted(`Subject '${subject}' is not in import mode, so ids are assigned.`);
  const version = nextVersion(index, subject);
  if ((request.version ?? version) !== version)
    throw new SchemaError("invalidSchema", `The next version of '${subject}' is ${version}.`);
  checkReferences(index, candidate, false);

  if (!progress.isValidated) return { result: { kind: "validate" }, changes: [] };
  const live = index.versionsOf(subject);
  const versions = versionsToCompare(level, live).filter((it) => !progress.compatible.has(comparisonKey(level, it)));
  if (versions.length > 0) return { result: { kind: "compare", level, versions }, changes: [] };
  const latest = live.map(({ id }) => index.schemaOf(id)).at(-1);
  let complete = candidate;
  if (candidate.contractFingerprint === "" && latest !== undefined && latest.contractFingerprint !== "") {
    if (progress.inherited?.contractFingerprint !== latest.contractFingerprint)
      return { result: { kind: "inherit", from: latest }, changes: [] };
    complete = { ...candidate, ...progress.inherited };
  }
  const id = index.schemasWith(complete.fingerprint).find((it) => isSame(it, complete))?.id ?? index.highestId + 1;
  if (id > numberMax) throw notPermitted("No schema id is left.");
  return add(index, { kind: "version", subject, version, id, isDeleted: false }, complete);
}

export function decideImport(
  index: RegistryIndex,
  { subject, version: wanted, source }: Pick<RegisterRequest, "subject" | "version"> & Pick<VersionEntry, "source">,
  id: number,
  candidate: Candidate,
): Decision<Registered> {
  const schema = index.findSchema(id);
  if (schema === undefined ? index.erased.mayHaveNamedAnother(id, candidate) : !isSame(schema, candidate))
    throw notPermitted(`Id ${id} ${schema === undefined ? "belonged" : "belongs"} to another schema.`);
  const versions = index.versionsOf(subject, true);
  const existing = versions.findLast((entry) => (wanted === undefined ? entry.id === id : entry.version === wanted));
  if (existing !== undefined && existing.id !== id)
    throw notPermitted(`Version ${wanted} of '${subject}' already has id ${existing.id}.`);
  if (existing?.isDeleted === false) return unchanged(existing);
  checkReferences(index, candidate, true);
  const version = existing?.version ?? wanted ?? nextVersion(index, subject);
  const entry = existing ?? ({ kind: "version", subject, version, id, source } as const);
  return add(index, { ...entry, isDeleted: false }, candidate);
}

function add(index: RegistryIndex, entry: VersionEntry, candidate: Candidate): Decision<Registered> {
  const { id, subject, version } = entry;
  if (index.versionsOf(subject, true).length >= versionsPerSubjectMax || version > numberMax)
    throw notPermitted(
      `Subject '${subject}' has too many versions, with a limit of ${versionsPerSubjectMax}; delete some permanently.`,
    );
  const changes = [put(entry)];
  if (index.findSchema(id) === undefined) {
    const { format, fingerprint, contractFingerprint, references } = candidate;
    const schema: SchemaEntry = {
      kind: "schema",
      id,
      format,
      fingerprint,
      contractFingerprint,
      references,
      isRemoved: false,
    };
    changes.push(put(schema), putBody(id, candidate));
  }
  return { result: { kind: "registered", entry, isNew: true }, changes, id };
}

/** Checks that a new schema's references still exist, since one may have been deleted after it was parsed. */
function checkReferences(index: RegistryIndex, { references }: Candidate, includeDeleted: boolean): void {
  for (const { subject, version, id } of references) {
    if (!index.versionsOf(subject, includeDeleted).some((entry) => entry.version === version && entry.id === id))
      throw new SchemaError("invalidSchema", `The referenced version ${version} of '${subject}' is deleted.`);
  }
}

function nextVersion(index: RegistryIndex, subject: string): number {
  return (index.versionsOf(subject, true).at(-1)?.version ?? 0) + 1;
}

function isSame(schema: SchemaEntry, candidate: Candidate): boolean {
  return schema.fingerprint === candidate.fingerprint && schema.contractFingerprint === candidate.contractFingerprint;
}

function unchanged(entry: VersionEntry): Decision<Registered> {
  return { result: { kind: "registered", entry, isNew: false }, changes: [] };
}

function notPermitted(message: string): SchemaError {
  return new SchemaError("notPermitted", message);
}
