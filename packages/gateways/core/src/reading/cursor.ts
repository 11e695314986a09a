// A position in some partitions of a topic, and its text form, which is safe in a URL.

import { ClusterError } from "@varve/model";

export interface Cursor {
  /** The first characters of the topic id, which tell a recreated topic from the old one. */
  readonly topicTag: string;
  /** "newer" reads from the offsets on. "older" reads the records before them. */
  readonly direction: "newer" | "older";
  /** Partitions that are added later are read too, from their start. */
  readonly isWholeTopic: boolean;
  /** By partition, ascending. */
  readonly offsets: ReadonlyMap<number, number>;
}

export const topicTagLength = 6;

/**
 * As in `npQk3fZa.1c..0`: direction, all or some partitions, tag, and each partition's offset in
 * base 36, if it is read.
 */
export function encodeCursor({ topicTag, direction, isWholeTopic, offsets }: Cursor): string {
  const parts: string[] = [];
  for (const [partition, offset] of offsets) parts[partition] = offset.toString(36);
  return `${direction[0]}${isWholeTopic ? "a" : "p"}${topicTag}.${parts.join(".")}`;
}

/** @throws {ClusterError} INVALID_REQUEST */
export function decodeCursor(text: string): Cursor {
  const [head = "", ...parts] = text.split(".");
  const offsets = new Map(
    parts.flatMap((part, partition) => (part === "" ? [] : [[partition, Number.parseInt(part, 36)] as const])),
  );
  if (!/^[no][ap][\w-]{6}$/.test(head) || offsets.size === 0 || !parts.every((part) => /^[\da-z]{0,10}$/.test(part))) {
    throw new ClusterError(
      "INVALID_REQUEST",
      "the cursor is malformed; pass it on exactly as the previous response gave it",
    );
  }
  return {
    topicTag: head.slice(2),
    direction: head[0] === "n" ? "newer" : "older",
    isWholeTopic: head[1] === "a",
    offsets,
  };
}
