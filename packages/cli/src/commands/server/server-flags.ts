// The flags of `varve server`: its own, and one for each setting. The server's config loader validates those.

import { type Property, printValue, serverConfigTable } from "@varve/model";
import type { Flag, FlagTable } from "../../definition/flags.ts";

export const serverFlags = {
  config: {
    kind: "text",
    short: "c",
    value: "file",
    isPath: true,
    about: "A YAML or JSON file of settings, with keys such as node.id",
  },
  pretty: {
    kind: "switch",
    about: "Write readable log lines instead of JSON, even if standard error is not a terminal",
  },
  "ready-url-file": {
    kind: "text",
    value: "file",
    isPath: true,
    about:
      "Write the URL of /readyz to this file once the node has started, for a health check that cannot see its settings",
  },
} as const;
serverFlags satisfies FlagTable;

const placeholders = {
  boolean: "true|false",
  text: "text",
  list: "a,b",
  bytes: "size",
  ms: "duration",
  count: "n",
  ratio: "n",
} as const;

/** A flag of `varve server` for each server setting, keyed by flag name, such as `node-id`. */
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
