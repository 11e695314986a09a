// Reads the short form by which commands and URLs name a schema.

import type { SchemaById, SchemaBySubject } from "./schema-admin.ts";

/**
 * Parses a schema's short name: `subject` for its latest version, `subject@3`, or `id:7`. `subject@latest` suits a
 * subject with any name.
 */
export function parseSchemaSelector(text: string): SchemaById | SchemaBySubject {
  if (/^id:\d+$/.test(text)) return { id: Number(text.slice(3)) };
  const [, subject = text, version = "latest"] = /^(.+)@(\d+|latest)$/s.exec(text) ?? [];
  return { subject, version: version === "latest" ? version : Number(version) };
}
