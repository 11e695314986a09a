// Checks the names and numbers in a request, and pins its references to ids.

import { SchemaError, type SchemaReference } from "@varve/api";
import { excerpt } from "@varve/gateway";
import { encodeUtf8 } from "@varve/model";
import { schemaLimits } from "@varve/schemas";
import type { Access } from "./access.ts";
import { numberMax, subjectBytesMax } from "./limits.ts";
import type { PinnedReference } from "./store/entries.ts";
import type { RegistryIndex } from "./store/registry-index.ts";

export function checkSubject(subject: string): void {
  const isTooLong = subject.length > subjectBytesMax || encodeUtf8(subject).length > subjectBytesMax;
  if (subject === "" || isTooLong || /[\p{Cc}\p{Cs}]/u.test(subject))
    throw new SchemaError("invalidSubject", `a subject has 1 to ${subjectBytesMax} bytes, and no control characters`);
}

export function isValidNumber(number: number): boolean {
  return Number.isInteger(number) && number >= 1 && number <= numberMax;
}

export function checkVersionNumber(version: number | "latest" | undefined): void {
  if (typeof version === "number" && !isValidNumber(version))
    throw new SchemaError("invalidVersion", `a version is a number from 1 to ${numberMax}, or "latest"`);
}

/**
 * Resolves a schema's references to schema ids.
 * @throws {SchemaError} "invalidSchema" for a version that does not exist. A soft-deleted version counts as
 * existing.
 */
export function pinReferences(
  index: RegistryIndex,
  references: readonly SchemaReference[],
  access: Access,
): PinnedReference[] {
  if (references.length > schemaLimits.referencesMax)
    throw new SchemaError("invalidSchema", `the schema has more than ${schemaLimits.referencesMax} references`);
  const pinned = new Map<string, PinnedReference>();
  for (const { name, subject: written, version: wanted } of references) {
    const subject = index.unqualified(written);
    try {
      checkSubject(subject);
      if (name === "" || name.length > schemaLimits.nameCharactersMax)
        throw new SchemaError("invalidSchema", `a name has 1 to ${schemaLimits.nameCharactersMax} characters`);
      const { version, id } = access.checkVersion(index, subject, wanted === -1 ? "latest" : wanted, true);
      if ((pinned.get(name)?.id ?? id) !== id) throw new SchemaError("invalidSchema", "two schemas have this name");
      pinned.set(name, { name, subject, version, id });
    } catch (error) {
      if (!(error instanceof SchemaError)) throw error;
      throw new SchemaError("invalidSchema", `invalid reference ${excerpt(name)}: ${error.message}`);
    }
  }
  return [...pinned.values()];
}
