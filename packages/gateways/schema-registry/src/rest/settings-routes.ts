// The routes under /config and /mode. Without a subject they act on the global settings.

import {
  type CompatibilityLevel,
  compatibilityPolicies,
  type MapEntryCounting,
  type RegistryMode,
  type RegistrySettingsReport,
  SchemaError,
} from "@varve/api";
import { RestError } from "@varve/listener";
import { configKeys } from "../settings.ts";
import { unlessEmpty } from "./request.ts";
import type { Call, Routes } from "./route.ts";

/**
 * The unsupported settings that are rejected, because ignoring one would silently drop a rule, such as the
 * encryption of a field.
 */
const unsupported = [
  "alias",
  "compatibilityGroup",
  "defaultMetadata",
  "overrideMetadata",
  "defaultRuleSet",
  "overrideRuleSet",
];

export const settingsRoutes: Routes = {
  "GET /config": getConfig,
  "GET /config/*": getConfig,
  "PUT /config": putConfig,
  "PUT /config/*": putConfig,
  "DELETE /config": deleteConfig,
  "DELETE /config/*": deleteConfig,
  "GET /mode": getMode,
  "GET /mode/*": getMode,
  "PUT /mode": putMode,
  "PUT /mode/*": putMode,
  "DELETE /mode": deleteMode,
  "DELETE /mode/*": deleteMode,
};

async function getConfig({ api, request, signal }: Call, subject?: string): Promise<object> {
  const report = await api.getSettings(subject, signal);
  if (subject !== undefined && !hasConfig(report) && !request.flag("defaultToGlobal"))
    throw new SchemaError("levelNotConfigured", `Subject '${subject}' has no compatibility level of its own.`);
  return configJson(report);
}

async function putConfig({ api, request: { json }, signal, warn }: Call, subject?: string): Promise<object> {
  const rejected = unsupported.find((key) => (typeof json[key] === "string" ? json[key] : unlessEmpty(json[key])));
  if (rejected !== undefined) throw new RestError(422, `The setting ${rejected} is not supported.`);
  const level = json.compatibility || json.compatibilityLevel || undefined;
  const set = {
    compatibility: level === undefined ? undefined : (upperCase(level) as CompatibilityLevel),
    normalize: typeof json.normalize === "boolean" ? json.normalize : undefined,
    compatibilityPolicy: compatibilityPolicies.find((policy) => policy === upperCase(json.compatibilityPolicy)),
    protobufMapEntries: json.protobufMapEntries ? (upperCase(json.protobufMapEntries) as MapEntryCounting) : undefined,
  };
  await api.changeSettings({ subject, set }, signal);
  const applied = Object.entries(set).flatMap(([key, value]) => (value === undefined ? [] : key));
  const known = new Set([...applied, ...unsupported, "compatibilityLevel"]);
  const ignored = Object.keys(json).filter((key) => json[key] && !known.has(key));
  if (ignored.length > 0) warn(ignored);
  return set;
}

async function deleteConfig({ api, signal }: Call, subject?: string): Promise<object> {
  const report = await api.changeSettings({ subject, set: {}, clear: configKeys }, signal);
  if (subject !== undefined && !hasConfig(report)) throw nothingToDelete(subject);
  return configJson(report);
}

function hasConfig({ own }: RegistrySettingsReport): boolean {
  return configKeys.some((key) => own[key] !== undefined);
}

function configJson({ own, compatibility }: RegistrySettingsReport): object {
  const { normalize, compatibilityPolicy, protobufMapEntries } = own;
  return { compatibilityLevel: compatibility, normalize, compatibilityPolicy, protobufMapEntries };
}

async function getMode({ api, request, signal }: Call, subject?: string): Promise<object> {
  const { own, mode } = await api.getSettings(subject, signal);
  if (subject !== undefined && own.mode === undefined && !request.flag("defaultToGlobal"))
    throw new SchemaError("modeNotConfigured", `Subject '${subject}' has no mode of its own.`);
  return { mode };
}

async function putMode({ api, request, signal }: Call, subject?: string): Promise<object> {
  const set = { mode: upperCase(request.json.mode) as RegistryMode };
  await api.changeSettings({ subject, set, force: request.flag("force") }, signal);
  return set;
}

async function deleteMode({ api, signal }: Call, subject?: string): Promise<object> {
  const { own, mode } = await api.changeSettings({ subject, set: {}, clear: ["mode"] }, signal);
  if (subject !== undefined && own.mode === undefined) throw nothingToDelete(subject);
  return { mode: own.mode ?? mode };
}

/** Converts a setting's value to upper case. Anything but a string becomes a value that the API rejects. */
function upperCase(value: unknown): string {
  return typeof value === "string" ? value.toUpperCase() : "";
}

function nothingToDelete(subject: string): SchemaError {
  return new SchemaError("subjectNotFound", `Subject '${subject}' has no such setting of its own.`);
}
