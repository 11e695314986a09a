// The schema registry's operations, in no protocol. They follow Confluent's model of subjects, versions and ids.

import { ClusterError } from "@varve/model";

export const schemaFormats = ["AVRO", "PROTOBUF", "JSON"] as const;
export type SchemaFormat = (typeof schemaFormats)[number];

export const compatibilityLevels = [
  "NONE",
  "BACKWARD",
  "BACKWARD_TRANSITIVE",
  "FORWARD",
  "FORWARD_TRANSITIVE",
  "FULL",
  "FULL_TRANSITIVE",
] as const;
export type CompatibilityLevel = (typeof compatibilityLevels)[number];

/**
 * The modes of the schema registry or a subject. READONLY_OVERRIDE is global, and takes precedence over the mode
 * of every subject.
 */
export const registryModes = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"] as const;
export type RegistryMode = (typeof registryModes)[number];

/** Confluent's policies for JSON Schema. LENIENT lets an open object gain properties, or be closed. */
export const compatibilityPolicies = ["STRICT", "LENIENT"] as const;
/**
 * Confluent's compatibility policy for JSON Schema. LENIENT lets an open object gain properties, or
 * be closed.
 */
export type CompatibilityPolicy = (typeof compatibilityPolicies)[number];

/**
 * The values of the setting that says whether the message indexes of a Protobuf record count the entry messages of
 * maps.
 */
export const mapEntryCountings = ["COUNTED", "SKIPPED"] as const;
/** Whether the message indexes of a Protobuf record count the entry messages of maps. */
export type MapEntryCounting = (typeof mapEntryCountings)[number];

export interface SubjectVersion {
  readonly subject: string;
  readonly version: number;
}

export interface SchemaReference extends SubjectVersion {
  /**
   * The name by which the schema refers to the other: an Avro type's full name, a Protobuf import's path, or the
   * address in a JSON Schema's `$ref`.
   */
  readonly name: string;
}

export interface SchemaDefinition {
  readonly format: SchemaFormat;
  /**
   * The schema's source text. In a request, a Protobuf schema may also be a base64
   * FileDescriptorProto. A response always has text.
   */
  readonly text: string;
  /** The other schemas that this schema refers to. In a request, version -1 selects the latest. */
  readonly references: readonly SchemaReference[];
  /** A JSON object with Confluent's `metadata` and `ruleSet`, which are stored for clients to apply. */
  readonly contractJson?: string | undefined;
  /** In a request: Confluent's `normalize`, which changes the message indexes of some Protobuf files. */
  readonly normalize?: boolean | undefined;
}

/** The name and source text of a schema that another schema refers to. */
export interface SchemaDependency {
  readonly name: string;
  readonly text: string;
}

export interface RegisteredSchema extends SchemaDefinition {
  readonly id: number;
}

/**
 * A registered schema with the text of all schemas that it refers to, which is enough to parse it.
 */
export interface ResolvedSchema extends RegisteredSchema {
  /**
   * The schemas that this schema refers to, directly or indirectly. Each appears once, after its
   * own dependencies.
   */
  readonly dependencies: readonly SchemaDependency[];
  /**
   * Whether a Protobuf record's message indexes count the entry types of maps. Taken from the
   * settings of the schema's subjects, unless they disagree.
   */
  readonly protobufMapEntries?: MapEntryCounting | undefined;
}

export interface VersionedSchema extends RegisteredSchema, SubjectVersion {
  readonly isDeleted: boolean;
}

export interface VersionSummary extends SubjectVersion {
  readonly id: number;
  readonly format: SchemaFormat;
  /** Whether the version is soft-deleted. It is then hidden, and its schema stays readable by id. */
  readonly isDeleted: boolean;
}

export interface SubjectSummary {
  readonly subject: string;
  /** The highest version that is not deleted or, if all are, the highest. */
  readonly latest: VersionSummary;
  /** The number of the subject's versions that are not soft-deleted. */
  readonly versions: number;
  /** The subject's compatibility level, or the global level if it has none. */
  readonly compatibility: CompatibilityLevel;
}

export interface Incompatibility {
  /**
   * Confluent's name for the violated compatibility rule, such as
   * READER_FIELD_MISSING_DEFAULT_VALUE.
   */
  readonly rule: string;
  /** The incompatible field, such as "Order.total", or a JSON pointer. */
  readonly path: string;
  readonly message: string;
}

export interface VersionIncompatibility extends Incompatibility {
  /** The registered version that the schema conflicts with. */
  readonly version: number;
  /**
   * "backward" if the new schema cannot read data of the registered version, and "forward" for the
   * reverse.
   */
  readonly direction: "backward" | "forward";
}

/** The schema registry's settings for one subject, or for all. */
export interface RegistrySettings {
  readonly compatibility?: CompatibilityLevel | undefined;
  readonly mode?: RegistryMode | undefined;
  /**
   * Confluent's `normalize` setting, which is only stored for clients. Varve always compares
   * schemas in normal form.
   */
  readonly normalize?: boolean | undefined;
  /** The policy of compatibility checks. */
  readonly compatibilityPolicy?: CompatibilityPolicy | undefined;
  /** How the entry types of Protobuf maps are counted. */
  readonly protobufMapEntries?: MapEntryCounting | undefined;
}

export interface RegistrySettingsReport {
  /** The settings that are set explicitly in the requested scope, without inherited values. */
  readonly own: RegistrySettings;
  /** The compatibility level in effect, after applying the global setting and the default. */
  readonly compatibility: CompatibilityLevel;
  /** The mode in effect, after applying the global setting and the default. */
  readonly mode: RegistryMode;
}

export interface RegistrySettingsChange {
  /** The subject whose settings change; undefined for the global settings. */
  readonly subject?: string | undefined;
  readonly set: RegistrySettings;
  readonly clear?: readonly (keyof RegistrySettings)[] | undefined;
  /** Whether to allow the mode IMPORT although schemas exist. */
  readonly force?: boolean | undefined;
}

export interface SubjectQuery {
  readonly subject: string;
  readonly includeDeleted?: boolean | undefined;
}

export interface SubjectListQuery {
  readonly prefix?: string | undefined;
  readonly includeDeleted?: boolean | undefined;
}

export interface RegisterRequest {
  readonly subject: string;
  readonly schema: SchemaDefinition;
  /**
   * The id that the schema should get. Mode IMPORT needs it. Other modes accept only the id that the subject
   * already has for this schema.
   */
  readonly id?: number | undefined;
  readonly version?: number | undefined;
}

export interface RegisterResult extends VersionedSchema {
  /** False if the subject already had the schema. */
  readonly isNew: boolean;
}

export interface CompatibilityRequest {
  readonly subject: string;
  readonly schema: SchemaDefinition;
  /** The registered version to check against. Undefined checks as a registration would. */
  readonly version?: number | "latest" | undefined;
}

export interface DeleteSchemasRequest {
  readonly subject: string;
  /** The version to delete. Undefined deletes the whole subject. */
  readonly version?: number | "latest" | undefined;
  /** Whether to delete permanently, which needs a soft delete first. */
  readonly permanent?: boolean | undefined;
}

/**
 * The schema registry. It works on any broker, and sees every change that has resolved on any other. Listings omit
 * subjects that the caller may not describe. Each method throws `SchemaError`, or a plain `ClusterError` for a
 * missing permission or an unavailable catalog.
 */
export interface SchemaApi {
  /** Lists subjects in ascending order. */
  listSubjects(query: SubjectListQuery, signal: AbortSignal): Promise<readonly SubjectSummary[]>;
  /** Lists a subject's versions in ascending order. The result is never empty. */
  listVersions(query: SubjectQuery, signal: AbortSignal): Promise<readonly VersionSummary[]>;
  getSchema(id: number, signal: AbortSignal): Promise<ResolvedSchema>;
  getVersion(
    query: SubjectQuery & { readonly version: number | "latest" },
    signal: AbortSignal,
  ): Promise<VersionedSchema & ResolvedSchema>;
  /** Returns an id that no schema exceeds, or 0 if none was ever registered. Needs no permission. */
  getHighestId(signal: AbortSignal): Promise<number>;
  /** The versions that have this id, including soft-deleted ones. */
  listUses(id: number, signal: AbortSignal): Promise<readonly VersionSummary[]>;
  /** The ids of the schemas that reference a version. */
  listReferrers(
    query: { readonly subject: string; readonly version: number | "latest" },
    signal: AbortSignal,
  ): Promise<readonly number[]>;
  /** Finds the subject's version that equals a schema. */
  lookUp(query: SubjectQuery & { readonly schema: SchemaDefinition }, signal: AbortSignal): Promise<VersionedSchema>;
  /** Registers a schema under a subject, and is safe to repeat. Equal schemas get one id, in any subject. */
  register(request: RegisterRequest, signal: AbortSignal): Promise<RegisterResult>;
  /**
   * Lists a schema's incompatibilities with a subject. The list is empty if it is compatible at the subject's
   * level.
   */
  checkCompatibility(request: CompatibilityRequest, signal: AbortSignal): Promise<readonly VersionIncompatibility[]>;
  /**
   * Deletes a version or a whole subject.
   * @returns the deleted versions.
   */
  delete(request: DeleteSchemasRequest, signal: AbortSignal): Promise<readonly number[]>;
  /**
   * Returns a subject's registry settings.
   * @param subject undefined for the global settings.
   */
  getSettings(subject: string | undefined, signal: AbortSignal): Promise<RegistrySettingsReport>;
  /**
   * Changes the registry settings of a subject, or the global ones.
   * @returns the settings before the change.
   */
  changeSettings(change: RegistrySettingsChange, signal: AbortSignal): Promise<RegistrySettingsReport>;
}

/**
 * How many schema ids a promoted mirror skips. Its source may have issued more than were seen, or may go on
 * issuing them.
 */
export const schemaIdMargin = 10_000;

export interface ImportedVersion extends SubjectVersion {
  readonly id: number;
  readonly isDeleted: boolean;
  /**
   * The id of the cluster from which a mirror imported this schema version. Undefined if the version is this
   * cluster's own, or was imported below feature level 7.
   */
  readonly source?: string | undefined;
}

/**
 * The schema registry with the extra calls that a mirror needs. No protocol serves these, and each is safe to
 * repeat.
 */
export interface SchemaImportApi extends SchemaApi {
  /** Lists every schema version, each with the cluster that it was imported from. */
  listImported(signal: AbortSignal): Promise<readonly ImportedVersion[]>;
  /**
   * Registers a schema version with its given id, as in mode IMPORT, even while the mode is READWRITE. A new
   * version records `source` as its cluster of origin.
   */
  importVersion(schema: VersionedSchema, source: string, signal: AbortSignal): Promise<void>;
  /** Deletes the version permanently, if it still has this id and source. */
  removeImported(version: ImportedVersion, signal: AbortSignal): Promise<void>;
  /** Records `source` as the cluster of origin of those versions that have none,. */
  markImported(versions: readonly ImportedVersion[], source: string, signal: AbortSignal): Promise<void>;
  /**
   * Sets the registry's global mode to IMPORT. Unlike a mode that an operator sets, it does not apply in a
   * restored or promoted copy of this cluster.
   */
  beginImport(signal: AbortSignal): Promise<void>;
  /** Makes new schemas get ids above `highestId` from now on. */
  reserveIds(highestId: number, signal: AbortSignal): Promise<void>;
}

/**
 * The schema registry calls that the gRPC service offers. Their errors keep their code and message, but are no
 * `SchemaError`.
 */
export type SchemaServiceApi = Omit<SchemaApi, "listUses" | "listReferrers">;

/** The schema registry's errors, each with Confluent's `error_code`, which starts with its HTTP status. */
export const schemaErrorCodes = {
  subjectNotFound: 40401,
  versionNotFound: 40402,
  schemaNotFound: 40403,
  subjectSoftDeleted: 40404,
  subjectNotSoftDeleted: 40405,
  versionSoftDeleted: 40406,
  versionNotSoftDeleted: 40407,
  levelNotConfigured: 40408,
  modeNotConfigured: 40409,
  incompatible: 409,
  invalidSchema: 42201,
  invalidVersion: 42202,
  invalidLevel: 42203,
  invalidMode: 42204,
  notPermitted: 42205,
  referenced: 42206,
  invalidSubject: 42208,
} as const;
export type SchemaErrorReason = keyof typeof schemaErrorCodes;

/**
 * An error of the schema registry that a retry does not change. Its code is RESOURCE_NOT_FOUND, POLICY_VIOLATION
 * or INVALID_REQUEST.
 */
export class SchemaError extends ClusterError {
  readonly reason: SchemaErrorReason;
  /** How the schema conflicts with registered versions. Not empty if the reason is "incompatible". */
  readonly incompatibilities: readonly VersionIncompatibility[];

  constructor(reason: SchemaErrorReason, message: string, incompatibilities: readonly VersionIncompatibility[] = []) {
    const isMissing = Math.floor(schemaErrorCodes[reason] / 100) === 404;
    const isPolicy = reason === "incompatible" || reason === "notPermitted" || reason === "referenced";
    super(isMissing ? "RESOURCE_NOT_FOUND" : isPolicy ? "POLICY_VIOLATION" : "INVALID_REQUEST", message);
    this.reason = reason;
    this.incompatibilities = incompatibilities;
  }
}

/** Bounds how many permanently deleted schemas the registry keeps a fingerprint of. Tests scale it down. */
export const erasedIdLimits = { idsPerPage: 500, pagesMax: 500 } as const;
