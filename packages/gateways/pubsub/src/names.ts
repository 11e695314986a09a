// Resource names, such as projects/shop/topics/orders, and the checks of fields that several resources have.

import { invalidArgument, quoted } from "./errors.ts";
import { retentionMsMax, retentionMsMin } from "./limits.ts";

export type Collection = "topics" | "subscriptions" | "snapshots" | "schemas";

export interface ResourceName {
  readonly project: string;
  readonly id: string;
}

export type Labels = Readonly<Record<string, string>>;

/** The topic name that a subscription or a snapshot shows once its topic has been deleted. */
export const deletedTopicName = "_deleted-topic_";

const projectPattern = /^projects\/[!-.0-~]{1,255}$/;
const namePattern = /^projects\/([!-.0-~]{1,255})\/([a-z]+)\/(.*)$/s;
const idPattern = /^(?!goog)[A-Za-z][\w.~+%-]{2,254}$/;
const labelKeyPattern = /^[\p{Ll}\p{Lo}][\p{Ll}\p{Lo}\p{N}_-]{0,62}$/u;
const labelValuePattern = /^[\p{Ll}\p{Lo}\p{N}_-]{0,63}$/u;

/**
 * Parses a resource name such as `projects/p/topics/t`.
 * @throws {StatusError} INVALID_ARGUMENT
 */
export function parseName(name: string, collection: Collection): ResourceName {
  const [, project, found, id = ""] = namePattern.exec(name) ?? [];
  if (project === undefined || found !== collection)
    throw invalidArgument(`${quoted(name)} is not a name of the form projects/PROJECT/${collection}/ID`);
  if (!idPattern.test(id)) {
    const rule = "has 3 to 255 letters, digits and -_.~+%, starts with a letter, and does not start with goog";
    throw invalidArgument(`${quoted(id)} is not a valid id; an id ${rule}`);
  }
  return { project, id };
}

/**
 * Returns the name of the share group behind a subscription or a snapshot. No id starts with `-`, so the two kinds
 * differ.
 */
export function groupNameOf(name: string, collection: "subscriptions" | "snapshots"): string {
  const { project, id } = parseName(name, collection);
  return collection === "snapshots" ? `${project}.-snapshot.${id}` : `${project}.${id}`;
}

/**
 * Returns the prefix that the names of a project's topics, subscriptions or other resources (`collection`) have in
 * common.
 */
export function collectionPrefix(project: string, collection: Collection): string {
  if (!projectPattern.test(project))
    throw invalidArgument(`${quoted(project)} is not a name of the form projects/PROJECT`);
  return `${project}/${collection}/`;
}

export function parseLabels(labels: ReadonlyMap<string, string>): Labels {
  for (const [key, value] of labels) {
    if (labelKeyPattern.test(key) && labelValuePattern.test(value)) continue;
    const rule = "have at most 63 lowercase letters, digits, - and _, and a key starts with a letter";
    throw invalidArgument(`the label ${quoted(key)} is invalid; keys and values ${rule}`);
  }
  return Object.fromEntries(labels);
}

export function labelMap(labels: Labels): ReadonlyMap<string, string> {
  return new Map(Object.entries(labels));
}

export function requireRange(field: string, value: number, min: number, max: number): number {
  if (value < min || value > max) throw invalidArgument(`${field} must be from ${min} to ${max}, not ${value}`);
  return value;
}

/**
 * Checks that a duration is within a range.
 * @returns it in whole milliseconds.
 */
export function requireDuration(field: string, ms: number, minMs: number, maxMs: number): number {
  requireRange(`${field} in seconds`, ms / 1_000, minMs / 1_000, maxMs / 1_000);
  return Math.ceil(ms);
}

export function parseRetention(ms: number): number {
  return requireDuration("message_retention_duration", ms, retentionMsMin, retentionMsMax);
}

/**
 * Copies the fields that an update's mask names, such as `labels` or `retry_policy.minimum_backoff`.
 * @param mutable the top-level fields that may change.
 */
export function applyMask<Message extends object>(
  current: Message,
  update: Message,
  mask: { readonly paths: readonly string[] } | undefined,
  mutable: readonly (keyof Message)[],
): Message {
  if (mask === undefined || mask.paths.length === 0) throw invalidArgument("update_mask must name a field");
  const merged = { ...current } as Record<string, unknown>;
  for (const path of mask.paths) {
    const [field = "", part, ...deeper] = path.replace(/_([a-z])/g, (_, next: string) => next.toUpperCase()).split(".");
    const invalid = () => invalidArgument(`update_mask names ${quoted(path)}, which is unknown or cannot be changed`);
    if (!mutable.includes(field as keyof Message) || deeper.length > 0) throw invalid();
    const value = (update as Record<string, unknown>)[field];
    if (part === undefined) merged[field] = value;
    else if (typeof value !== "object" || value === null || !Object.hasOwn(value, part)) throw invalid();
    else merged[field] = { ...(merged[field] ?? value), [part]: (value as Record<string, unknown>)[part] };
  }
  return merged as Message;
}
