// Translates a queue's subject filter into job filters: the group's, and one for what a caller may read.

import {
  ClusterError,
  compileJobFilter,
  type JobFilter,
  type Subject,
  separatorOfTopic,
  textOfSubject,
  translateSubject,
} from "@varve/model";
import type { BusCaller } from "../bus/contract.ts";
import { literalPrefix, matchesFilter, parseFilter, type SubjectFilter } from "../subjects/subject-filter.ts";
import type { QueueSpec } from "./contract.ts";

/**
 * The record keys that a queue's MQTT topic filter can match. Their levels are joined by the separator
 * that the topic uses in its keys, which need not be MQTT's `/`.
 */
interface Keys {
  /**
   * The one key that the MQTT filter spells out in full, such as `a/b` for `a/b` or `a/b/#`. Undefined
   * for `#` and for filters with `+`.
   */
  readonly exact: Subject | undefined;
  /** The prefix of every matching key other than `exact`. Undefined if only `exact` matches. */
  readonly prefix: Subject | undefined;
  /**
   * Whether the queue's MQTT filter matches records without a key. For such a record, the filter is
   * compared with the topic's name instead.
   */
  readonly matchesKeyless: boolean;
}

/**
 * Translates a queue's MQTT topic filter into the JSON of the share group's `share.filter` setting.
 * Returns "" if the queue has no filter.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function groupFilterOf(queue: QueueSpec): string {
  const { topic, filter } = queue;
  if (filter === undefined) return "";
  const parsed = parse(filter);
  const { exact, prefix, matchesKeyless } = keysOf(queue);
  const options: JobFilter[] = matchesKeyless ? [{ exists: false }] : [];
  if (separatorOfTopic(topic) === "/") options.push({ subject: textOfSubject(filter) });
  else if (parsed.levels.includes(null))
    throw new ClusterError("INVALID_CONFIG", `a queue on topic ${topic} cannot have + in its filter`);
  else {
    if (exact !== undefined) options.push({ equals: textOfSubject(exact) });
    if (prefix !== undefined) options.push({ prefix: textOfSubject(prefix) });
  }
  const matching = options.length === 1 ? options[0]! : { any: options };
  // A leading wildcard does not match a subject that starts with `$` (MQTT 5, 4.7.2).
  const text = JSON.stringify(/^[+#]/.test(filter) ? { all: [matching, { not: { prefix: "$" } }] } : matching);
  compileJobFilter(text);
  return text;
}

/**
 * Checks that the caller's ACLs let it read every record key that the queue can deliver. Otherwise the
 * node would lock jobs that it may not deliver.
 *
 * Two kinds of records are skipped instead of failing the check, if the caller may not read them:
 * records without a key, and those with the parent key `a` that the MQTT filter `a/#` also matches.
 * @returns the job filter, as JSON, that skips those records; undefined if none is needed.
 * @throws {ClusterError} TOPIC_AUTHORIZATION_FAILED, which is audited.
 */
export function scopeOf({ session, clientId }: BusCaller, queue: QueueSpec): string | undefined {
  const { permissions } = session;
  const { topic } = queue;
  const { exact, prefix, matchesKeyless } = keysOf(queue);
  const denial =
    prefix === undefined
      ? permissions.checkKey("read", topic, exact, clientId)
      : permissions.checkKeyPrefix("read", topic, prefix, clientId);
  if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
  if (prefix !== undefined && !permissions.allowsKeyPrefix("read", topic, prefix, clientId)) {
    const cause = permissions.checkKey("read", topic, undefined, clientId)?.message ?? "permission denied";
    const keys = prefix === "" ? "every key" : `every key that starts with ${JSON.stringify(textOfSubject(prefix))}`;
    throw new ClusterError("TOPIC_AUTHORIZATION_FAILED", `${cause}; this queue's consumers need it for ${keys}`);
  }
  const all: JobFilter[] = [];
  if (exact !== undefined && !permissions.allowsKey("read", topic, exact, clientId))
    all.push({ not: { equals: textOfSubject(exact) } });
  if (matchesKeyless && !permissions.allowsKey("read", topic, undefined, clientId)) all.push({ exists: true });
  return all.length === 0 ? undefined : JSON.stringify({ all });
}

/** Whether the caller's ACLs let it consume the queue. Unlike `scopeOf`, this does not throw or audit a denial. */
export function mayConsume({ session: { permissions }, clientId }: BusCaller, queue: QueueSpec): boolean {
  const { exact, prefix } = keysOf(queue);
  return prefix === undefined
    ? permissions.allowsKey("read", queue.topic, exact, clientId)
    : permissions.allowsKeyPrefix("read", queue.topic, prefix, clientId);
}

function keysOf({ topic, filter }: QueueSpec): Keys {
  if (filter === undefined) return { exact: undefined, prefix: "", matchesKeyless: true };
  const parsed = parse(filter);
  const separator = separatorOfTopic(topic);
  const start = translateSubject(literalPrefix(parsed, "/"), "/", separator);
  const matchesKeyless = matchesFilter(parsed, translateSubject(topic, separator, "/"), "/");
  if (parsed.levels.length === 0 || parsed.levels.includes(null))
    return { exact: undefined, prefix: start, matchesKeyless };
  return { exact: start, prefix: parsed.rest === "none" ? undefined : start + separator, matchesKeyless };
}

function parse(filter: Subject): SubjectFilter {
  const parsed = parseFilter(filter);
  if (parsed !== undefined) return parsed;
  throw new ClusterError("INVALID_CONFIG", "in a queue's filter, + must be a whole level, and # the whole last level");
}
