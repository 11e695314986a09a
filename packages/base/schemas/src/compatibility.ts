// Compares two schemas of any format, and says what each compatibility level demands.

import type { CompatibilityLevel, Incompatibility, VersionIncompatibility } from "@varve/api";
import { compareAvro } from "./avro/compatibility.ts";
import { compareJsonSchemas } from "./json/compatibility.ts";
import { compareProtobuf } from "./protobuf/compatibility.ts";
import type { ParsedSchema } from "./schema.ts";

/**
 * Checks that one schema can read the data of another.
 * @param isLenient applies Confluent's compatibility policy LENIENT, which concerns JSON Schema only.
 * @returns why `reader` cannot read data that was written with `writer`; nothing if it can.
 * @throws {SchemaError} "invalidSchema" if the comparison exceeds `schemaLimits`.
 */
export function compareSchemas(
  reader: ParsedSchema,
  writer: ParsedSchema,
  isLenient = false,
): readonly Incompatibility[] {
  if (reader.format === "AVRO" && writer.format === "AVRO") return compareAvro(reader.type, writer.type);
  if (reader.format === "PROTOBUF" && writer.format === "PROTOBUF") return compareProtobuf(reader, writer);
  if (reader.format === "JSON" && writer.format === "JSON") return compareJsonSchemas(reader, writer, isLenient);
  const message = `${reader.format} cannot read ${writer.format}`;
  return [{ rule: "SCHEMA_TYPE_CHANGED", path: "schemaType", message }];
}

/**
 * Returns the registered versions that a new schema must be compatible with at this level, the latest first.
 * @param versions in ascending order.
 */
export function versionsToCompare<Version>(level: CompatibilityLevel, versions: readonly Version[]): Version[] {
  if (level === "NONE") return [];
  return level.endsWith("_TRANSITIVE") ? versions.toReversed() : versions.slice(-1);
}

/** Compares a new schema with one registered version, in the directions that the level demands. */
export function checkEvolution(
  level: CompatibilityLevel,
  candidate: ParsedSchema,
  registered: ParsedSchema,
  version: number,
  isLenient = false,
): VersionIncompatibility[] {
  const backward = /^(BACKWARD|FULL)/.test(level) ? compareSchemas(candidate, registered, isLenient) : [];
  const forward = /^(FORWARD|FULL)/.test(level) ? compareSchemas(registered, candidate, isLenient) : [];
  return [
    ...backward.map((found) => ({ ...found, version, direction: "backward" as const })),
    ...forward.map((found) => ({ ...found, version, direction: "forward" as const })),
  ];
}

export function describeIncompatibility({ rule, path, message, version, direction }: VersionIncompatibility): string {
  const roles =
    direction === "backward" ? `the new schema reads version ${version}` : `version ${version} reads the new schema`;
  return `${path}: ${message} (${rule}, when ${roles})`;
}
