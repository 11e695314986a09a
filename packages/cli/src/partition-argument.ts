// A partition, a node and a list of nodes as people write them.

import { UsageError } from "./command.ts";

/** @throws {UsageError} */
export function partitionOf(text: string): number {
  if (/^\d+$/.test(text) && Number(text) < 2 ** 31) return Number(text);
  throw new UsageError([`a partition is a number from 0 on, not "${text}"`]);
}

/** The partitions of `-p 0,1 -p 2`, or undefined for all. @throws {UsageError} */
export function partitionsOf(lists: readonly string[]): readonly number[] | undefined {
  if (lists.length === 0) return undefined;
  return [...new Set(lists.flatMap((list) => list.split(",")).map((text) => partitionOf(text.trim())))];
}

/** @throws {UsageError} */
export function nodeOf(text: string): number {
  if (/^\d{1,10}$/.test(text)) return Number(text);
  throw new UsageError([`a node is named by its number, as in 2, not "${text}"`]);
}

/** `1,2,3`. @throws {UsageError} */
export function nodesOf(text: string): readonly number[] {
  const parts = text.split(",").map((part) => part.trim());
  if (parts.every((part) => /^\d{1,10}$/.test(part)) && new Set(parts).size === parts.length) return parts.map(Number);
  throw new UsageError([`--to names each node once by its number, as in 1,2,3, not "${text}"`]);
}
