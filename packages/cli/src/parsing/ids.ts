// Parses partition numbers and node ids.

import { UsageError } from "../definition/command.ts";

/**
 * Parses a partition number.
 * @throws {UsageError}
 */
export function parsePartition(text: string): number {
  if (/^\d+$/.test(text) && Number(text) < 2 ** 31) return Number(text);
  throw new UsageError([`a partition must be a non-negative integer, not "${text}"`]);
}

/**
 * Parses the partition lists of `-p 0,1 -p 2`. Undefined, which means all, if there are none.
 * @throws {UsageError}
 */
export function parsePartitions(lists: readonly string[]): readonly number[] | undefined {
  if (lists.length === 0) return undefined;
  return [...new Set(lists.flatMap((list) => list.split(",")).map((text) => parsePartition(text.trim())))];
}

/**
 * Parses a node id.
 * @throws {UsageError}
 */
export function parseNodeId(text: string): number {
  if (/^\d{1,10}$/.test(text)) return Number(text);
  throw new UsageError([`a node id must be a number, as in 2, not "${text}"`]);
}

/**
 * Parses a list of distinct node ids, such as `1,2,3`.
 * @throws {UsageError}
 */
export function parseNodeIds(text: string): readonly number[] {
  const parts = text.split(",").map((part) => part.trim());
  if (parts.every((part) => /^\d{1,10}$/.test(part)) && new Set(parts).size === parts.length) return parts.map(Number);
  throw new UsageError([`--to must list distinct node ids, as in 1,2,3, not "${text}"`]);
}
