// Flags of the `varve schema` commands.

import { type CompatibilityLevel, compatibilityLevels, type MapEntryCounting, mapEntryCountings } from "@varve/api";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";

export type SchemaFlags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags;

export const deletedFlags = {
  deleted: { kind: "switch", about: "Include soft-deleted subjects and versions" },
} as const;

export const fileFlags = {
  type: {
    kind: "choice",
    choices: ["avro", "protobuf", "json"],
    about: "The schema's format; by default the file's name or content decides",
  },
  reference: {
    kind: "text",
    short: "r",
    value: "name=subject[@version]",
    many: true,
    about: "The subject behind an Avro type's full name, a Protobuf import or a $ref; may be repeated",
  },
} as const;

export const removeFlags = {
  permanent: { kind: "switch", about: "Erase what is already soft-deleted; its records can no longer be decoded" },
} as const;

export const levelFlags = {
  set: {
    kind: "choice",
    choices: [...compatibilityLevels, "default"] as readonly (CompatibilityLevel | "default")[],
    about: "Change the level; default returns to the global one, or to BACKWARD",
  },
} as const;

export const mapEntriesFlags = {
  set: {
    kind: "choice",
    choices: [...mapEntryCountings, "default"] as readonly (MapEntryCounting | "default")[],
    about:
      "SKIPPED suits Confluent's JavaScript client, COUNTED the others; default returns to the global choice, or to none",
  },
} as const;
