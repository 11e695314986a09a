// The rows of the Schemas service. See table.ts.

import {
  compatibilityLevels,
  compatibilityPolicies,
  mapEntryCountings,
  type RegistrySettings,
  type RegistrySettingsReport,
  registryModes,
  type SchemaDefinition,
  type SchemaServiceApi,
  schemaFormats,
  type VersionedSchema,
} from "@varve/api";
import { schemaMethods } from "@varve/proto";
import { required } from "../admin/values.ts";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type * as values from "./value-types.gen.ts";
import type { SchemaService } from "./value-types.gen.ts";
import { oneOf } from "./values/security.ts";

const settingNames = ["compatibility", "mode", "normalize", "compatibilityPolicy", "protobufMapEntries"] as const;
/** The most references that a schema message may list. The registry's own limit is lower. */
const bounds = { references: 1_024 };

const report = {
  decode: (message: values.RegistrySettingsReport): RegistrySettingsReport => ({
    ...message,
    own: toSettings(message.own),
  }),
  encode: (result: RegistrySettingsReport) => result,
};

export const schemaOperations: Operations<SchemaServiceApi> = defineOperations<SchemaServiceApi, SchemaService>(
  rpcsOf(schemaMethods),
  {
    listSubjects: {
      route: "any",
      request: ["*"],
      result: {
        decode: ({ subjects }) => subjects.map((one) => ({ ...one, latest: required(one.latest, "latest") })),
        encode: (subjects) => ({ subjects }),
      },
    },
    listVersions: { route: "any", request: ["*"], result: "versions" },
    getSchema: {
      route: "any",
      request: ["id"],
      result: {
        decode: ({ definition, protobufMapEntries, ...rest }) => ({
          ...rest,
          ...toDefinition(definition),
          ...toCounting(protobufMapEntries),
        }),
        encode: (schema) => ({ ...schema, definition: schema }),
      },
    },
    getVersion: {
      route: "any",
      request: {
        decode: (query) => [{ ...query, version: query.version || "latest" }],
        encode: withVersionNumber,
      },
      result: {
        decode: ({ schema, dependencies, protobufMapEntries }) => ({
          ...toVersioned(schema),
          dependencies,
          ...toCounting(protobufMapEntries),
        }),
        encode: (schema) => ({
          schema: fromVersioned(schema),
          dependencies: schema.dependencies,
          protobufMapEntries: schema.protobufMapEntries,
        }),
      },
    },
    getHighestId: { route: "any", request: [], result: "id" },
    lookUp: {
      route: "any",
      request: { decode: (query) => [withDefinition(query)], encode: (query) => query },
      bounds,
      result: { decode: toVersioned, encode: fromVersioned },
    },
    register: {
      route: "any",
      request: { decode: (request) => [withDefinition(request)], encode: (request) => request },
      bounds,
      result: {
        decode: ({ schema, isNew }) => ({ ...toVersioned(schema), isNew }),
        encode: (result) => ({ schema: fromVersioned(result), isNew: result.isNew }),
      },
    },
    checkCompatibility: {
      route: "any",
      request: { decode: (request) => [withLatest(withDefinition(request))], encode: withVersionNumber },
      bounds,
      result: "incompatibilities",
    },
    delete: {
      route: "any",
      request: { decode: (request) => [withLatest(request)], encode: withVersionNumber },
      result: "versions",
    },
    getSettings: { route: "any", request: ["subject"], result: report },
    changeSettings: {
      route: "any",
      request: {
        decode: ({ set, clear, ...rest }) => [
          { ...rest, set: toSettings(set), clear: clear.map((name) => oneOf(settingNames, name, "clear")) },
        ],
        encode: (change) => change,
      },
      bounds: { clear: settingNames.length },
      result: report,
    },
  },
);

function toDefinition(message: values.SchemaDefinition | undefined): SchemaDefinition {
  const definition = required(message, "schema");
  return { ...definition, format: oneOf(schemaFormats, definition.format, "format") };
}

function withDefinition<Request extends { readonly schema: values.SchemaDefinition | undefined }>(request: Request) {
  return { ...request, schema: toDefinition(request.schema) };
}

function withLatest<Request extends { readonly version: number | undefined }>({ version, ...rest }: Request) {
  return { ...rest, version: version === 0 ? ("latest" as const) : version };
}

function withVersionNumber<Request extends { readonly version?: number | "latest" | undefined }>(request: Request) {
  const version: number | "latest" | undefined = request.version;
  return { ...request, version: version === "latest" ? 0 : version };
}

function toVersioned(message: values.VersionedSchema | undefined): VersionedSchema {
  const { definition, ...rest } = required(message, "schema");
  return { ...rest, ...toDefinition(definition) };
}

function fromVersioned(schema: VersionedSchema): values.VersionedSchemaInput {
  return { ...schema, definition: schema };
}

function toCounting(given: string | undefined): Pick<RegistrySettings, "protobufMapEntries"> {
  return given === undefined ? {} : { protobufMapEntries: oneOf(mapEntryCountings, given, "protobufMapEntries") };
}

function toSettings(message: values.RegistrySettings | undefined): RegistrySettings {
  const { compatibility, mode, normalize, compatibilityPolicy: policy, protobufMapEntries } = message ?? {};
  return {
    ...(compatibility !== undefined && { compatibility: oneOf(compatibilityLevels, compatibility, "compatibility") }),
    ...(mode !== undefined && { mode: oneOf(registryModes, mode, "mode") }),
    ...(normalize !== undefined && { normalize }),
    ...(policy !== undefined && { compatibilityPolicy: oneOf(compatibilityPolicies, policy, "compatibilityPolicy") }),
    ...toCounting(protobufMapEntries),
  };
}
