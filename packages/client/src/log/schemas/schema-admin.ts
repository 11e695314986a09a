// `varve.admin.schemas`: the subjects, versions and compatibility levels of the schema registry.

import type * as api from "@varve/api";
import { ClusterError } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { RecordDecoder } from "./record-decoder.ts";
import { SchemaCache } from "./schema-cache.ts";

export type {
  CompatibilityLevel,
  RegisterResult,
  RegistrySettingsReport,
  ResolvedSchema,
  SchemaFormat,
  SchemaReference,
  SubjectSummary,
  VersionedSchema,
  VersionIncompatibility,
  VersionSummary,
} from "@varve/api";

export interface SchemaInput {
  /** The schema's format. Default "AVRO". */
  readonly format?: api.SchemaFormat | undefined;
  readonly text: string;
  /** The other schemas that this schema refers to. Version -1 selects the latest. */
  readonly references?: readonly api.SchemaReference[] | undefined;
}

export interface SchemaListOptions extends CallOptions {
  /** Whether to include soft-deleted subjects and versions. */
  readonly includeDeleted?: boolean | undefined;
}

export interface SchemaVersionOptions extends CallOptions {
  readonly version?: number | "latest" | undefined;
}

export interface SchemaById {
  readonly id: number;
}

export interface SchemaBySubject {
  readonly subject: string;
  /** The version of the subject's schema. Default "latest". */
  readonly version?: number | "latest" | undefined;
}

type Call<Result> = (schemas: api.SchemaServiceApi, signal: AbortSignal) => Promise<Result>;

const int32Max = 2_147_483_647;

/**
 * Manages the schema registry, as `varve.admin.schemas`. Calls throw RESOURCE_NOT_FOUND for an
 * unknown subject, version or id, and INVALID_REQUEST for an invalid schema.
 */
export class SchemaAdmin {
  /** Decodes records with the schemas that this client may read, and caches them. */
  readonly decoder: RecordDecoder;
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
    this.decoder = new RecordDecoder(new SchemaCache(context.ports.clock), this);
  }

  /** The subjects that the caller may describe, by name. */
  async list(
    options: SchemaListOptions & { readonly prefix?: string | undefined } = {},
  ): Promise<readonly api.SubjectSummary[]> {
    const { prefix, includeDeleted, signal } = options;
    return this.#call(
      "listing subjects",
      (api, within) => api.listSubjects({ prefix, includeDeleted }, within),
      signal,
    );
  }

  /** Lists a subject's versions, oldest first. */
  async versions(subject: string, options: SchemaListOptions = {}): Promise<readonly api.VersionSummary[]> {
    const query = { subject, includeDeleted: options.includeDeleted };
    return this.#call(
      `listing the versions of ${subject}`,
      (api, within) => api.listVersions(query, within),
      options.signal,
    );
  }

  /** A schema, with the text of all that it references. */
  get(query: SchemaBySubject, options?: SchemaListOptions): Promise<api.ResolvedSchema & api.VersionedSchema>;
  get(query: SchemaById | SchemaBySubject, options?: SchemaListOptions): Promise<api.ResolvedSchema>;
  async get(query: SchemaById | SchemaBySubject, options: SchemaListOptions = {}): Promise<api.ResolvedSchema> {
    const { includeDeleted, signal } = options;
    if ("id" in query) {
      const id = checkNumber("id", query.id);
      return this.#call(`fetching schema ${id}`, (api, within) => api.getSchema(id, within), signal);
    }
    const request = { subject: query.subject, version: checkVersion(query.version) ?? "latest", includeDeleted };
    return this.#call(`fetching subject ${query.subject}`, (api, within) => api.getVersion(request, within), signal);
  }

  /** Returns an upper bound on the ids of all registered schemas. */
  async highestId({ signal }: CallOptions = {}): Promise<number> {
    return this.#call("looking up schemas", (api, within) => api.getHighestId(within), signal);
  }

  /** Finds the version under which a subject has registered this schema. */
  async find(subject: string, schema: SchemaInput, { signal }: CallOptions = {}): Promise<api.VersionedSchema> {
    const query = { subject, schema: toDefinition(schema) };
    return this.#call(`searching subject ${subject}`, (api, within) => api.lookUp(query, within), signal);
  }

  /**
   * Adds a version, unless the subject has the schema already.
   * @throws {ClusterError} POLICY_VIOLATION if it is incompatible; `check` lists the reasons.
   */
  async register(subject: string, schema: SchemaInput, { signal }: CallOptions = {}): Promise<api.RegisterResult> {
    const request = { subject, schema: toDefinition(schema) };
    return this.#call(`registering in subject ${subject}`, (api, within) => api.register(request, within), signal);
  }

  /**
   * Checks a schema's compatibility with `version`, or by default as `register` would.
   * @returns the incompatibilities; empty if there are none.
   */
  async check(
    subject: string,
    schema: SchemaInput,
    { version, signal }: SchemaVersionOptions = {},
  ): Promise<readonly api.VersionIncompatibility[]> {
    const request = { subject, schema: toDefinition(schema), version: checkVersion(version) };
    return this.#call(`checking subject ${subject}`, (api, within) => api.checkCompatibility(request, within), signal);
  }

  /**
   * Soft-deletes one version, or by default all. Records stay readable until a `permanent` delete follows.
   * @returns the deleted versions.
   * @throws {ChangeError} since it is sent only once.
   */
  async delete(
    subject: string,
    { version, permanent, signal }: SchemaVersionOptions & { readonly permanent?: boolean | undefined } = {},
  ): Promise<readonly number[]> {
    const request = { subject, version: checkVersion(version), permanent };
    return this.#context.brokers.change(
      `deleting from subject ${subject}`,
      ({ schemas }, within) => schemas.delete(request, within),
      signal,
    );
  }

  /**
   * Returns a subject's compatibility level, mode and other settings.
   * @param subject undefined for the global settings.
   */
  async settings(subject?: string, { signal }: CallOptions = {}): Promise<api.RegistrySettingsReport> {
    return this.#call("reading the registry's settings", (api, within) => api.getSettings(subject, within), signal);
  }

  /**
   * Sets a subject's compatibility level, or the global level if `subject` is undefined.
   * @param level null returns to the global level, or to BACKWARD.
   */
  async setCompatibility(
    subject: string | undefined,
    level: api.CompatibilityLevel | null,
    { signal }: CallOptions = {},
  ): Promise<void> {
    const change: api.RegistrySettingsChange =
      level === null ? { subject, set: {}, clear: ["compatibility"] } : { subject, set: { compatibility: level } };
    await this.#call("setting a compatibility level", (api, within) => api.changeSettings(change, within), signal);
  }

  /**
   * Sets whether a subject's Protobuf serializers count the implicit map entry types in the message indexes that
   * start each record. Decoding needs this to pick the right nested message.
   * @param counting null resets the subject to the global setting, or unsets the global setting.
   */
  async setProtobufMapEntries(
    subject: string | undefined,
    counting: api.MapEntryCounting | null,
    { signal }: CallOptions = {},
  ): Promise<void> {
    const change: api.RegistrySettingsChange =
      counting === null
        ? { subject, set: {}, clear: ["protobufMapEntries"] }
        : { subject, set: { protobufMapEntries: counting } };
    await this.#call("setting protobufMapEntries", (api, within) => api.changeSettings(change, within), signal);
  }

  #call<Result>(what: string, call: Call<Result>, signal: AbortSignal | undefined): Promise<Result> {
    return this.#context.brokers.lookUp(what, ({ schemas }, within) => call(schemas, within), signal);
  }
}

function toDefinition({ format = "AVRO", text, references = [] }: SchemaInput): api.SchemaDefinition {
  if (typeof text !== "string") throw new ClusterError("INVALID_REQUEST", "a schema needs its text, as a string");
  return { format, text, references };
}

/**
 * Checks that a schema id or version is in range. The wire format would wrap a larger number around to another
 * schema's.
 */
function checkNumber(name: string, value: number): number {
  if (Number.isInteger(value) && value >= 1 && value <= int32Max) return value;
  throw new ClusterError("INVALID_REQUEST", `${name} must be a whole number from 1 to ${int32Max}`);
}

function checkVersion(version: number | "latest" | undefined): number | "latest" | undefined {
  return version === undefined || version === "latest" ? version : checkNumber("version", version);
}
