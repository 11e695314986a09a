// The entries of `temporaryQueuesTable`. This is a stored format: docs/formats/temporary-queues.md.

import type { CatalogEntry } from "@varve/api";

/** An identity is JSON, and so has no NUL. */
export const registryKeys = {
  /** Holds a `QueueEntry`. */
  queue: (identity: string): string => `queue\0${identity}`,
  /** Keeps the queue. Holds the claim's `keepMs`. */
  claim: (identity: string, claimId: string): string => `claim\0${identity}\0${claimId}`,
  /** Counts the group against its creator. */
  created: (holder: string, groupId: string): string => `created\0${holder}\0${groupId}`,
  /** The group is yet to be deleted. */
  removed: (groupId: string): string => `removed\0${groupId}`,
} as const;

export interface QueueEntry {
  /** New for each creation, so that a late deletion cannot hit a successor. */
  readonly groupId: string;
  readonly holder: string;
  /** Until the group's start is fixed. A group that is missing later has lost its position. */
  readonly isStarting?: true | undefined;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();
export const noValue: Uint8Array = new Uint8Array(0);

export function encodeQueue(queue: QueueEntry): Uint8Array {
  return encoder.encode(JSON.stringify(queue));
}

export function decodeQueue({ value }: CatalogEntry): QueueEntry {
  return JSON.parse(decoder.decode(value)) as QueueEntry;
}

export function encodeKeepMs(keepMs: number): Uint8Array {
  return encoder.encode(String(keepMs));
}

export function decodeKeepMs({ value }: CatalogEntry): number {
  return Number(decoder.decode(value));
}

export function expiryOf(sinceMs: number, keepMs: number): number | undefined {
  return Number.isSafeInteger(Math.ceil(sinceMs + keepMs)) ? Math.ceil(sinceMs + keepMs) : undefined;
}
