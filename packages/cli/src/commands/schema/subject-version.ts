// Splits an argument that names a whole subject, or one of its versions.

import { parseSchemaSelector } from "@varve/client/tooling";

export function parseSubjectVersion(text: string): { readonly subject: string; readonly version?: number | "latest" } {
  const selector = parseSchemaSelector(text);
  if ("id" in selector || selector.subject === text) return { subject: text };
  return { subject: selector.subject, version: selector.version ?? "latest" };
}
