// Audits a change under its caller's name. The brokers see only the node's client.

import { type ErrorCode, toFailure } from "@varve/model";
import type { BusCaller } from "../bus/contract.ts";
import type { NamedHost } from "./host.ts";
import { deadLetterTopicOf, type StoredEntry } from "./stored-entry.ts";

export interface AuditedChange {
  readonly verb: "create" | "alter" | "delete" | "purge" | "reset";
  readonly name: string;
  readonly entry: StoredEntry;
}

/** Awaits a change of a named queue or topic, and writes one audit record with its outcome. */
export async function audited<Result>(
  { gateway }: NamedHost,
  { session }: BusCaller,
  { verb, name, entry }: AuditedChange,
  work: Promise<Result>,
): Promise<Result> {
  const { topic, group } = entry;
  const deadLetters = group && deadLetterTopicOf(group.settings);
  const parts = [`topic ${topic}`, group && `group ${group.id}`, deadLetters && `dead letters to ${deadLetters}`];
  const target = `${name}: ${parts.filter((part) => part !== undefined).join(", ")}`;
  const action = `${verb}-${group === undefined ? "topic" : "queue"}`;
  // Not the session's own permissions: a protocol replaces those when it has checked the access itself.
  const audit = (result: "ok" | ErrorCode) =>
    gateway.permissionsOf(session.principal).auditChange(action, target, result);
  try {
    const result = await work;
    audit("ok");
    return result;
  } catch (error) {
    audit(toFailure(error).code);
    throw error;
  }
}
