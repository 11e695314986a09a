// Derives a flag from each server setting. The server's config loader validates the values.

import { type Property, printValue, serverConfigTable } from "@varve/model";
import type { Flag } from "./flags.ts";

const placeholders = {
  boolean: "true|false",
  text: "text",
  list: "a,b",
  bytes: "size",
  ms: "duration",
  count: "n",
  ratio: "n",
} as const;

/** Keyed by flag name, such as `node-id`. */
export const serverSettingFlags: Readonly<Record<string, Flag & { readonly setting: string }>> = Object.fromEntries(
  Object.entries(serverConfigTable).map(([key, property]) => [
    key.replaceAll(".", "-"),
    { setting: key, ...flagOf(property) },
  ]),
);

function flagOf(property: Property): Flag {
  const about = property.about.replace(/\.$/, "");
  // A switch could not turn off a setting that is on by default.
  if (property.type === "boolean" && !property.default) return { kind: "switch", about };
  const value = property.type === "choice" ? property.choices.join("|") : placeholders[property.type];
  const defaultValue = printValue(property.default);
  return { kind: "text", value, about, ...(defaultValue === "" ? {} : { default: defaultValue }) };
}
