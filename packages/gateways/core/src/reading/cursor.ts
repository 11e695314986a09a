// A position in some partitions of a topic, and its text form, which is safe in a URL.

import { ClusterError } from "@varve/model";

export interface Cursor {
  /** The first characters of the topic id, which tell a recreated topic from the old one. */
  readonly topicTag: string;
  /** The direction of the read: "newer" reads from the offsets on, and "older" reads the records before them. */
  readonly direction: "newer" | "older";
  /** Whether the cursor covers all partitions, so that partitions added later are read too, from their start. */
  readonly isWholeTopic: boolean;
  /** The cursor's offset in each partition, in ascending order of partitions. */
  readonly offsets: ReadonlyMap<number, number>;
  /**
   * For each partition, the latest leader epoch in the log that was read, or an upper bound of it. Undefined in a
   * cursor from below feature level 7.
   */
  readonly epochs?: readonly number[] | undefined;
  /** The start of the time range that the read began with. It applies to each page whose end is a time too. */
  readonly fromMs?: number | undefined;
}

export const topicTagLength = 6;

/**
 * Encodes a cursor's distinct leader epochs, as in `_2_0`. If there are several, `-` and each read partition's
 * index among them follow. Partitions share few epochs, so this keeps a large cursor within a request header.
 * @param offsets has holes for the partitions that are not read.
 */
export function encodeEpochs(epochs: Cursor["epochs"], offsets: readonly unknown[]): string {
  if (epochs === undefined) return "";
  const distinct = new Map<number, number>();
  const indexes: number[] = [];
  let text = "";
  for (let partition = 0; partition < offsets.length; partition += 1) {
    if (offsets[partition] === undefined) continue;
    const epoch = epochs[partition] ?? 0;
    if (!distinct.has(epoch)) {
      distinct.set(epoch, distinct.size);
      text += `_${epoch.toString(36)}`;
    }
    indexes.push(distinct.get(epoch)!);
  }
  const width = indexWidth(distinct.size);
  return width === 0 ? text : `${text}-${indexes.map((index) => index.toString(36).padStart(width, "0")).join("")}`;
}

/**
 * Parses the leader epochs in a cursor's text.
 * @throws {ClusterError} INVALID_REQUEST
 */
function decodeEpochs(text: string, partitions: readonly number[]): Cursor["epochs"] {
  if (text === "") return undefined;
  const [list = "", indexes = ""] = text.split("-");
  const distinct = list.split("_").slice(1);
  const width = indexWidth(distinct.length);
  if (indexes.length !== width * partitions.length) throw malformed();
  const epochs: number[] = [];
  for (const [at, partition] of partitions.entries()) {
    const epoch = distinct[Number.parseInt(indexes.slice(at * width, (at + 1) * width) || "0", 36)];
    if (epoch === undefined) throw malformed();
    epochs[partition] = Number.parseInt(epoch, 36);
  }
  return epochs;
}

function indexWidth(epochCount: number): number {
  return epochCount <= 1 ? 0 : (epochCount - 1).toString(36).length;
}

/**
 * Encodes a cursor as text such as `npQk3fZa_2_0-01.1c..0`: direction, all or some partitions, topic tag, epochs,
 * and the offset in base 36 of each partition that is read. A `~` and `fromMs` may follow.
 */
export function encodeCursor({ topicTag, direction, isWholeTopic, offsets, epochs, fromMs }: Cursor): string {
  const parts: string[] = [];
  for (const [partition, offset] of offsets) parts[partition] = offset.toString(36);
  const time = fromMs === undefined ? "" : `~${fromMs.toString(36)}`;
  return `${direction[0]}${isWholeTopic ? "a" : "p"}${topicTag}${encodeEpochs(epochs, parts)}.${parts.join(".")}${time}`;
}

/**
 * Parses a cursor that a client has sent back.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function decodeCursor(text: string): Cursor {
  const time = /~(-?[\da-z]{1,10})$/.exec(text);
  const [head = "", ...parts] = text.slice(0, time?.index).split(".");
  const offsets = new Map(
    parts.flatMap((part, partition) => (part === "" ? [] : [[partition, Number.parseInt(part, 36)] as const])),
  );
  const tagEnd = 2 + topicTagLength;
  const isHeadValid = /^[no][ap][\w-]{6}(_[\da-z]{1,6})*(-[\da-z]+)?$/.test(head);
  if (!isHeadValid || offsets.size === 0 || !parts.every((part) => /^[\da-z]{0,10}$/.test(part))) throw malformed();
  return {
    topicTag: head.slice(2, tagEnd),
    direction: head[0] === "n" ? "newer" : "older",
    isWholeTopic: head[1] === "a",
    offsets,
    epochs: decodeEpochs(head.slice(tagEnd), [...offsets.keys()]),
    ...(time && { fromMs: Number.parseInt(time[1]!, 36) }),
  };
}

function malformed(): ClusterError {
  return new ClusterError(
    "INVALID_REQUEST",
    "the cursor is malformed; pass it on exactly as the previous response gave it",
  );
}
