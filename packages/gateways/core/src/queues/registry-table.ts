// The entries of `temporaryQueuesTable`. This is a stored format: docs/formats/named-queues.md.

import type { CatalogEntry } from "@varve/api";
import { decodeJson, decodeUtf8 } from "@varve/model";

/**
 * Builds the keys under which temporary queues are registered in the cluster's key-value store. NUL
 * separates a key's parts. `identity` is the JSON text that identifies a queue, and so contains no
 * NUL.
 */
export const registryKeys = {
  /** The key of a temporary queue's own entry, whose value is a `QueueEntry`. */
  queue: (identity: string): string => `queue\0${identity}`,
  /**
   * The key by which one consumer or session keeps a temporary queue from being deleted. Its value says
   * for how many milliseconds the queue is kept after that consumer has gone.
   */
  claim: (identity: string, claimId: string): string => `claim\0${identity}\0${claimId}`,
  /** The key that counts a temporary queue against the limit of the user who created it. */
  created: (holder: string, groupId: string): string => `created\0${holder}\0${groupId}`,
  /** The key that marks a deleted queue's share group as still to be deleted. */
  removed: (groupId: string): string => `removed\0${groupId}`,
} as const;

export interface QueueEntry {
  /** The id of the queue's share group. New for each creation, so that a late deletion cannot hit a successor. */
  readonly groupId: string;
  readonly holder: string;
  /**
   * Set from a temporary queue's creation until its share group has stored its start offsets. It tells
   * a group that does not exist yet from one that was deleted. A deleted group is recreated at the
   * topic's earliest record, so that it skips no job.
   */
  readonly isStarting?: true | undefined;
}

const encoder = new TextEncoder();
export const noValue: Uint8Array = new Uint8Array(0);

export function encodeQueue(queue: QueueEntry): Uint8Array {
  return encoder.encode(JSON.stringify(queue));
}

export function decodeQueue({ value }: CatalogEntry): QueueEntry {
  return decodeJson<QueueEntry>(value);
}

export function encodeKeepMs(keepMs: number): Uint8Array {
  return encoder.encode(String(keepMs));
}

export function decodeKeepMs({ value }: CatalogEntry): number {
  return Number(decodeUtf8(value));
}

export function expiryOf(sinceMs: number, keepMs: number): number | undefined {
  return Number.isSafeInteger(Math.ceil(sinceMs + keepMs)) ? Math.ceil(sinceMs + keepMs) : undefined;
}
