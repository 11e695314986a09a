// Checks the `varve.*` headers through which a record could affect keys that its writer may not use.
// Design: docs/decisions/0022-security.md.

import type { RecordField } from "@varve/client";
import {
  type Failure,
  messageHeaders,
  type ProtocolName,
  queueHeaders,
  type Subject,
  subjectOfBytes,
} from "@varve/model";
import type { Permissions } from "@varve/security";
import type { Routes } from "../subjects/routes.ts";

/** A record of a caller that may write only some keys of the topic. */
export interface LimitedWrite {
  readonly permissions: Permissions;
  readonly clientId: string;
  readonly topic: string;
  /** The topic's `retention.ms`, which is negative if retention is unlimited. */
  readonly retentionMs: number;
  /** When the record's retention starts, in Unix milliseconds. */
  readonly writtenMs: number;
}

/** The `varve.*` headers that any writer may set, because they affect only their own record. */
const harmlessHeaders: readonly string[] = [
  messageHeaders.correlationId,
  queueHeaders.expiresAt,
  queueHeaders.keepResult,
];
/** How many leading bytes of a key are compared with ACLs, which is more than any ACL's key prefix has. */
const checkedKeyBytes = 65_536;
const encoder = new TextEncoder();

/**
 * Checks a header from a caller that may write only some keys. A `varve.*` header that is not known to be safe
 * needs write access to the whole topic. A denial is audited.
 */
export function checkHeader(write: LimitedWrite, name: string, value: RecordField): Failure | undefined {
  if (!name.startsWith("varve.") || harmlessHeaders.includes(name)) return undefined;
  const { permissions, clientId, topic, retentionMs, writtenMs } = write;
  const text = subjectOfField(value);
  // A queue skips a job whose id it has seen, whatever the key.
  if (name === queueHeaders.jobId)
    return explain(permissions.checkKey("write", topic, text, clientId), "a job id of that name");
  let needing = `the header ${JSON.stringify(name.slice(0, 64))}`;
  if (name === queueHeaders.priority) {
    if (Number(text) <= 0) return undefined;
    needing = "a priority above 0";
  } else if (name === queueHeaders.deliverAt) {
    // A longer delay makes retention wait for the records of all keys.
    if (retentionMs < 0 || Number(text) - writtenMs < retentionMs) return undefined;
    needing = "a delay beyond its retention.ms";
  }
  return explain(permissions.check("write", { type: "topic", name: topic }), needing);
}

/**
 * Checks that the requester may read its reply subject, or could write it itself, since a responder writes there
 * with its own rights. A denial is audited.
 */
export function checkReplySubject(
  permissions: Permissions,
  clientId: string,
  { topic, key }: ReturnType<Routes["route"]>,
): Failure | undefined {
  if (permissions.allowsKey("write", topic, key, clientId)) return undefined;
  return explain(permissions.checkKey("read", topic, key, clientId), "a reply subject");
}

/** Returns the protocol whose subject separator is used in the topic's record keys. */
export function protocolOfTopic(topic: string): ProtocolName {
  return topic === "nats" || topic === "redis" || topic === "amqp" ? topic : "mqtt";
}

/** Converts a key or a header's value to a subject for an ACL check, truncated to the length that an ACL can match. */
export function subjectOfField(field: RecordField | undefined): Subject | undefined {
  if (field === undefined || field === null) return undefined;
  const start = typeof field === "string" ? encoder.encode(field.slice(0, checkedKeyBytes)) : field;
  return subjectOfBytes(start.subarray(0, checkedKeyBytes));
}

function explain(denial: Failure | undefined, needing: string): Failure | undefined {
  return denial && { ...denial, message: `${denial.message}, which ${needing} needs` };
}
