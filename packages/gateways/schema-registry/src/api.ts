// The registry's operations for one caller, whose ACLs they apply.

import {
  type CompatibilityRequest,
  type DeleteSchemasRequest,
  type ImportedVersion,
  type RegisterRequest,
  type RegisterResult,
  type RegistrySettingsChange,
  type RegistrySettingsReport,
  type ResolvedSchema,
  type SchemaDefinition,
  SchemaError,
  type SchemaImportApi,
  type SubjectListQuery,
  type SubjectQuery,
  type SubjectSummary,
  type VersionedSchema,
  type VersionIncompatibility,
  type VersionSummary,
} from "@varve/api";
import { type BusCaller, holderOf, type ProtocolContext } from "@varve/gateway";
import type { AclOperation } from "@varve/model";
import { describeIncompatibility, descriptorOf, parseSchema, versionsToCompare } from "@varve/schemas";
import { Access } from "./access.ts";
import { decideDeletion } from "./deletion.ts";
import { numberMax } from "./limits.ts";
import { allVersionsOf, decideMarking, decideRemoval, decideReservation } from "./mirroring.ts";
import {
  comparisonKey,
  decideImport,
  decideRegistration,
  findVersion,
  type Progress,
  type Registered,
} from "./registration.ts";
import { type Registry, registryOf } from "./registry.ts";
import type { Candidate } from "./schema-loader.ts";
import { checkWritable, decideSettings } from "./settings.ts";
import type { VersionEntry } from "./store/entries.ts";
import { latestOf, type RegistryIndex } from "./store/registry-index.ts";
import type { Decision } from "./store/store.ts";
import { checkSubject, checkVersionNumber, isValidNumber, pinReferences } from "./validation.ts";

type Session = Pick<BusCaller["session"], "principal" | "permissions">;
type VersionQuery = SubjectQuery & { readonly version: number | "latest" };

/** Returns the schema registry's API for a session. It works on any broker, even without `registry.listener`. */
export function schemaApiOf(context: ProtocolContext, session: Session): SchemaImportApi {
  return new CallerApi(registryOf(context), session);
}

export class CallerApi implements SchemaImportApi {
  readonly #registry: Registry;
  readonly #access: Access;
  readonly #holder: string;

  constructor(registry: Registry, session: Session) {
    this.#registry = registry;
    this.#access = new Access(session);
    this.#holder = holderOf(session.principal);
  }

  listSubjects({ prefix = "", includeDeleted }: SubjectListQuery, signal: AbortSignal): Promise<SubjectSummary[]> {
    return this.#read(signal, (index) =>
      this.#visibleSubjects(index, prefix).flatMap((subject) => {
        const all = index.versionsOf(subject, includeDeleted);
        if (all.length === 0) return [];
        const versions = all.filter(({ isDeleted }) => !isDeleted).length;
        const { compatibility } = index.settingsOf(subject);
        return [{ subject, latest: index.summaryOf(latestOf(all)), versions, compatibility }];
      }),
    );
  }

  /** The versions of all subjects that `listSubjects` returns. */
  listAllVersions({ prefix = "", includeDeleted }: SubjectListQuery, signal: AbortSignal): Promise<VersionSummary[]> {
    return this.#read(signal, (index) =>
      this.#visibleSubjects(index, prefix)
        .flatMap((subject) => index.versionsOf(subject, includeDeleted))
        .map((entry) => index.summaryOf(entry)),
    );
  }

  async listVersions({ subject, includeDeleted }: SubjectQuery, signal: AbortSignal): Promise<VersionSummary[]> {
    this.#check("describe", subject);
    return this.#read(signal, (index) =>
      index.existingVersionsOf(subject, includeDeleted).map((entry) => index.summaryOf(entry)),
    );
  }

  getSchema(id: number, signal: AbortSignal): Promise<ResolvedSchema> {
    return this.#read(signal, (index, limited) => {
      this.#access.checkId(index, id);
      return this.#registry.loader.resolve(index, id, limited);
    });
  }

  getVersion(query: VersionQuery, signal: AbortSignal): Promise<VersionedSchema & ResolvedSchema> {
    return this.#read(signal, (index, limited) => this.#load(index, this.#versionOf(index, query), limited));
  }

  getHighestId(signal: AbortSignal): Promise<number> {
    return this.#read(signal, (index) => index.highestId);
  }

  listUses(id: number, signal: AbortSignal): Promise<VersionSummary[]> {
    return this.#read(signal, (index) => {
      this.#access.checkId(index, index.schemaOf(id).id);
      const uses = index.usesOf(id).filter(({ subject }) => this.#access.mayDescribe(subject));
      uses.sort((a, b) => (a.subject === b.subject ? a.version - b.version : a.subject < b.subject ? -1 : 1));
      return uses.map((entry) => index.summaryOf(entry));
    });
  }

  listReferrers(query: VersionQuery, signal: AbortSignal): Promise<number[]> {
    return this.#read(signal, (index) => {
      const ids = index.referrersOf(this.#versionOf(index, { ...query, includeDeleted: true })).map(({ id }) => id);
      return ids.filter((id) => index.usesOf(id).some(({ isDeleted }) => !isDeleted)).sort((a, b) => a - b);
    });
  }

  async lookUp(
    query: SubjectQuery & { readonly schema: SchemaDefinition },
    signal: AbortSignal,
  ): Promise<VersionedSchema & ResolvedSchema> {
    const { subject, schema, includeDeleted = false } = query;
    this.#check("describe", subject);
    return this.#readToParse(signal, async (index, limited) => {
      index.existingVersionsOf(subject, includeDeleted);
      const candidate = await this.#candidateOf(index, schema, limited);
      let entry = findVersion(index, subject, candidate, includeDeleted);
      // A descriptor spells out the entries of maps, which the .proto file that it was compiled from does not.
      if (entry === undefined && schema.format === "PROTOBUF" && candidate.text !== schema.text) {
        const folded = await this.#candidateOf(index, { ...schema, text: candidate.text, normalize: true }, limited);
        entry = findVersion(index, subject, folded, includeDeleted);
      }
      if (entry === undefined) throw new SchemaError("schemaNotFound", `Schema not found in subject '${subject}'.`);
      return this.#load(index, entry, limited);
    });
  }

  async register(request: RegisterRequest, signal: AbortSignal): Promise<RegisterResult & ResolvedSchema> {
    this.#check("write", request.subject);
    checkNumbers(request);
    return this.#readToParse(signal, async (index, limited) => {
      const candidate = await this.#candidateOf(index, request.schema, limited);
      const register = () => this.#register(request, candidate, limited);
      const { entry, isNew } = await this.#access.audited("registerSchema", request.subject, register);
      return { ...(await this.#load(await this.#registry.store.read(limited), entry, limited)), isNew };
    });
  }

  async checkCompatibility(
    request: CompatibilityRequest,
    signal: AbortSignal,
  ): Promise<readonly VersionIncompatibility[]> {
    const { subject, schema, version } = request;
    this.#check("describe", subject);
    checkVersionNumber(version);
    return this.#readToParse(signal, async (index, limited) => {
      const candidate = await this.#candidateOf(index, schema, limited);
      if (version === undefined && findVersion(index, subject, candidate, false) !== undefined) return [];
      const { compatibility } = index.settingsOf(subject);
      const versions = version === undefined ? index.versionsOf(subject) : [index.versionOf(subject, version)];
      const { loader } = this.#registry;
      await loader.checkNew(index, subject, candidate, limited);
      return loader.compare(index, candidate, compatibility, versionsToCompare(compatibility, versions), limited);
    });
  }

  async delete(request: DeleteSchemasRequest, signal: AbortSignal): Promise<number[]> {
    this.#check("delete", request.subject);
    checkVersionNumber(request.version);
    return this.#change("deleteSchemas", request.subject, signal, async (limited) => {
      const deleted: number[] = [];
      for (;;) {
        const batch = await this.#registry.store.write((index) => decideDeletion(index, request), limited);
        deleted.push(...batch.versions);
        if (!batch.hasMore) return deleted.sort((a, b) => a - b);
      }
    });
  }

  async getSettings(subject: string | undefined, signal: AbortSignal): Promise<RegistrySettingsReport> {
    if (subject !== undefined) this.#check("describe", subject);
    return this.#read(signal, (index) => index.settingsOf(subject));
  }

  async changeSettings(change: RegistrySettingsChange, signal: AbortSignal): Promise<RegistrySettingsReport> {
    if (change.subject !== undefined) this.#check("alter-configs", change.subject);
    if (change.subject === undefined || change.set.mode === "IMPORT") this.#access.checkOperator();
    const { store } = this.#registry;
    return this.#change("changeRegistrySettings", change.subject, signal, (limited) =>
      store.write((index) => decideSettings(index, change, "operator"), limited),
    );
  }

  async listImported(signal: AbortSignal): Promise<readonly ImportedVersion[]> {
    this.#access.checkOperator();
    return this.#read(signal, allVersionsOf);
  }

  async importVersion(schema: VersionedSchema, source: string, signal: AbortSignal): Promise<void> {
    const { subject, version, id } = schema;
    const { store } = this.#registry;
    this.#check("write", subject);
    this.#access.checkOperator();
    checkNumbers(schema);
    const request = { subject, version, source };
    await this.#readToParse(signal, async (before, limited) => {
      const candidate = await this.#candidateOf(before, schema, limited);
      await store.write((index) => {
        const decision = decideImport(index, request, id, candidate);
        if (decision.changes.length > 0) checkWritable(index, subject);
        return decision;
      }, limited);
    });
  }

  removeImported(version: ImportedVersion, signal: AbortSignal): Promise<void> {
    return this.#writeAsOperator((index) => decideRemoval(index, version), signal);
  }

  async markImported(versions: readonly ImportedVersion[], source: string, signal: AbortSignal): Promise<void> {
    for (const version of versions)
      await this.#writeAsOperator((index) => decideMarking(index, version, source), signal);
  }

  async beginImport(signal: AbortSignal): Promise<void> {
    this.#access.checkOperator();
    const { store } = this.#registry;
    const change = { set: { mode: "IMPORT" }, force: true } as const;
    await this.#change("changeRegistrySettings", undefined, signal, (limited) =>
      store.write((index) => decideSettings(index, change, "mirror"), limited),
    );
  }

  reserveIds(highestId: number, signal: AbortSignal): Promise<void> {
    return this.#writeAsOperator(() => decideReservation(highestId), signal);
  }

  /** Removes Confluent's default context `:.:` from a subject, unless a subject has that very name. */
  async unqualified(subject: string, signal: AbortSignal): Promise<string> {
    return subject.startsWith(":.:") ? this.#read(signal, (index) => index.unqualified(subject)) : subject;
  }

  /**
   * Returns the text of a schema that this caller has already read. A Protobuf schema is returned as a base64
   * descriptor.
   */
  serialize(schema: ResolvedSchema, signal: AbortSignal): Promise<string> {
    const { queue } = this.#registry;
    const compute = (): string => {
      const parsed = parseSchema(schema);
      return parsed.format === "PROTOBUF" ? descriptorOf(parsed) : schema.text;
    };
    return this.#registry.withDeadline(signal, (limited) =>
      queue.admit(this.#holder, () => queue.step(compute, limited), limited),
    );
  }

  /**
   * Registers a schema. Slow work happens outside the write, so that it delays no other write and a conflict does
   * not repeat it.
   */
  async #register(request: RegisterRequest, candidate: Candidate, signal: AbortSignal): Promise<Registered> {
    const { store, loader } = this.#registry;
    const progress: Progress = { isValidated: false, compatible: new Set(), inherited: undefined };
    for (;;) {
      const next = await store.write((index) => {
        const decision = decideRegistration(index, request, candidate, progress);
        if (decision.changes.length > 0 && request.id !== undefined) this.#access.checkOperator();
        return { ...decision, result: { ...decision.result, index } };
      }, signal);
      if (next.kind === "registered") return next;
      if (next.kind === "validate") {
        await loader.checkNew(next.index, request.subject, candidate, signal);
        progress.isValidated = true;
      } else if (next.kind === "inherit") {
        const { contractJson } = await store.bodyOf(next.from.id, signal);
        progress.inherited = { contractJson, contractFingerprint: next.from.contractFingerprint };
      } else {
        const found = await loader.compare(next.index, candidate, next.level, next.versions, signal);
        if (found.length > 0) throw incompatible(request.subject, next.level, found);
        for (const version of next.versions) progress.compatible.add(comparisonKey(next.level, version));
      }
    }
  }

  #check(operation: AclOperation, subject: string): void {
    checkSubject(subject);
    this.#access.check(operation, subject);
  }

  #change<Result>(
    action: string,
    subject: string | undefined,
    signal: AbortSignal,
    change: (limited: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    return this.#access.audited(action, subject, () => this.#registry.withDeadline(signal, change));
  }

  async #writeAsOperator<Result>(
    decide: (index: RegistryIndex) => Decision<Result>,
    signal: AbortSignal,
  ): Promise<Result> {
    this.#access.checkOperator();
    return this.#registry.withDeadline(signal, (limited) => this.#registry.store.write(decide, limited));
  }

  #read<Result>(
    signal: AbortSignal,
    use: (index: RegistryIndex, limited: AbortSignal) => Result | Promise<Result>,
  ): Promise<Result> {
    return this.#registry.withDeadline(signal, async (limited) =>
      use(await this.#registry.store.read(limited), limited),
    );
  }

  #readToParse<Result>(
    signal: AbortSignal,
    use: (index: RegistryIndex, limited: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    return this.#read(signal, (index, limited) =>
      this.#registry.queue.admit(this.#holder, () => use(index, limited), limited),
    );
  }

  #visibleSubjects(index: RegistryIndex, prefix: string): string[] {
    return [...index.subjects()].filter((name) => name.startsWith(prefix) && this.#access.mayDescribe(name)).sort();
  }

  #versionOf(index: RegistryIndex, { subject, version, includeDeleted }: VersionQuery): VersionEntry {
    checkSubject(subject);
    checkVersionNumber(version);
    return this.#access.checkVersion(index, subject, version, includeDeleted);
  }

  #candidateOf(index: RegistryIndex, schema: SchemaDefinition, signal: AbortSignal): Promise<Candidate> {
    const references = pinReferences(index, schema.references, this.#access);
    return this.#registry.loader.candidateOf(index, schema, references, signal);
  }

  async #load(
    index: RegistryIndex,
    entry: VersionEntry,
    signal: AbortSignal,
  ): Promise<VersionedSchema & ResolvedSchema> {
    const { subject, version, id, isDeleted } = entry;
    return { subject, version, isDeleted, ...(await this.#registry.loader.resolve(index, id, signal)) };
  }
}

function checkNumbers({ id, version }: Pick<RegisterRequest, "id" | "version">): void {
  checkVersionNumber(version);
  if (id !== undefined && !isValidNumber(id))
    throw new SchemaError("invalidSchema", `an id is a number from 1 to ${numberMax}`);
}

function incompatible(subject: string, level: string, found: readonly VersionIncompatibility[]): SchemaError {
  const details = found.map(describeIncompatibility).join("; ");
  const message = `The schema is incompatible with an earlier schema of '${subject}', whose level is ${level}. ${details}`;
  return new SchemaError("incompatible", message, found);
}
