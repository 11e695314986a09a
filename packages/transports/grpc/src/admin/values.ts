// Converts and validates values shared by several messages: ids, offsets and outcomes.

import type { Outcome } from "@varve/api";
import {
  ClusterError,
  errorName,
  errorTable,
  type Failure,
  type Offset,
  type TopicId,
  uuidFromText,
  uuidToText,
} from "@varve/model";
import type { contract } from "@varve/proto";
import { entriesMax } from "../limits.ts";

const idLength = 16;

export function invalidRequest(message: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", message);
}

/** Converts a UUID's bytes to its text. */
export function toUuid(bytes: Uint8Array, field: string): string {
  if (bytes.length !== idLength) throw invalidRequest(`${field} has ${bytes.length} bytes, an id has ${idLength}`);
  return uuidToText(bytes);
}

export function toTopicId(bytes: Uint8Array, field: string): TopicId {
  return toUuid(bytes, field) as TopicId;
}

export function fromTopicId(topicId: TopicId): Uint8Array {
  return uuidFromText(topicId);
}

export function toOffset(value: number, field: string): Offset {
  if (!Number.isSafeInteger(value) || value < 0) throw invalidRequest(`${field} is not in [0, 2^53)`);
  return value as Offset;
}

export function toSafeInteger(value: number, field: string): number {
  if (!Number.isSafeInteger(value)) throw invalidRequest(`${field} is not within ±2^53`);
  return value;
}

/**
 * Validates an integer field.
 * @throws {ClusterError} INVALID_REQUEST unless `value` is a safe integer of at least `min`.
 */
export function atLeast(min: number, value: number, field: string): number {
  if (!Number.isSafeInteger(value) || value < min)
    throw invalidRequest(`${field} must be an integer in [${min}, 2^53), not ${value}`);
  return value;
}

export function required<T>(value: T | undefined, field: string): T {
  if (value === undefined) throw invalidRequest(`${field} is required`);
  return value;
}

/** Converts the value of each outcome that has one. */
export function mapOutcomes<From, To>(
  outcomes: readonly Outcome<From>[],
  convert: (value: From) => To,
): readonly Outcome<To>[] {
  return outcomes.map((outcome) =>
    outcome.kind === "failed" ? outcome : { kind: "ok", value: convert(outcome.value) },
  );
}

/**
 * Checks the length of a repeated field.
 * @throws {ClusterError} INVALID_REQUEST if there are more than `max` items.
 */
export function bounded<T>(items: readonly T[], field: string, max: number = entriesMax): readonly T[] {
  if (items.length > max) throw invalidRequest(`${field} has ${items.length} elements, the limit is ${max}`);
  return items;
}

/**
 * Checks that a response has one result per item of its request.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function onePerItem<Result>(items: readonly unknown[], results: readonly Result[]): readonly Result[] {
  if (results.length !== items.length)
    throw invalidRequest(`the response has ${results.length} results for ${items.length} items`);
  return results;
}

/** Converts a failure to the `error` field of an item in a response. */
export function fromFailure(failure: Failure): contract.ErrorInput {
  return { code: errorTable[failure.code].code, message: failure.message };
}

export function toFailure(error: contract.Error): Failure {
  return { code: errorName(error.code), message: error.message };
}

/** Converts an outcome to a response item: its error, or `message(value)`. */
export function fromOutcome<T, Message extends object>(
  outcome: Outcome<T>,
  message: (value: T) => Message,
): Message | { readonly error: contract.ErrorInput } {
  return outcome.kind === "failed" ? { error: fromFailure(outcome.failure) } : message(outcome.value);
}

export function toOutcome<T, Message extends { readonly error?: contract.Error | null | undefined }>(
  message: Message,
  value: (message: Message) => T,
): Outcome<T> {
  const { error } = message;
  if (error !== null && error !== undefined && error.code !== 0) return { kind: "failed", failure: toFailure(error) };
  return { kind: "ok", value: value(message) };
}
