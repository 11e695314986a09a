// A subscription's position in each of its topics, and the text from which any node can resume it.

import { ClusterError } from "@varve/model";
import { type Cursor, decodeCursor, encodeEpochs, topicTagLength } from "../reading/cursor.ts";
import { streamCursorLengthMax, subscriptionTopicsMax } from "./limits.ts";
import type { TopicSelector } from "./selector.ts";

export interface TopicPosition {
  readonly name: string;
  /** The first characters of the topic id, which tell a recreated topic from the old one. */
  readonly topicTag: string;
  /** Whether all partitions are read, so that partitions added later are read too, from offset 0. */
  readonly isWholeTopic: boolean;
  /** The next offset by partition, with holes for partitions that are not read. */
  readonly offsets: (number | undefined)[];
  /** For each partition, the latest leader epoch in the log that was read. See `Cursor.epochs`. */
  epochs?: Cursor["epochs"];
}

/** The cursor of a pattern that matches no topic yet. With it, topics that appear later are read from their start. */
const noTopics = "none";
const offsetDigitsMax = 10;

/**
 * Encodes a subscription's cursor, as in `audit:naQk3fZa_0.0,orders:naX81bQe_2_0-01.1c.2f`. A subscription to one
 * named topic has the same cursor as a page of records.
 */
export function encodeStreamCursor(selector: TopicSelector, positions: readonly TopicPosition[]): string {
  return encodeTopics(selector, positions) || noTopics;
}

/**
 * Returns a function that encodes a subscription's cursor for any offset in one partition, without encoding the
 * other partitions again.
 */
export function cursorTemplate(
  selector: TopicSelector,
  positions: readonly TopicPosition[],
  moving: TopicPosition,
  partition: number,
): (offset: number) => string {
  const [before, after] = encodeTopics(selector, positions, moving, partition).split("?");
  return (offset) => before + offset.toString(36) + after;
}

function encodeTopics(
  selector: TopicSelector,
  positions: readonly TopicPosition[],
  moving?: TopicPosition,
  partition?: number,
): string {
  return positions.map((one) => encodeTopic(selector, one, one === moving ? partition : undefined)).join(",");
}

function encodeTopic(
  { onlyName }: TopicSelector,
  { name, topicTag, isWholeTopic, offsets, epochs }: TopicPosition,
  marked?: number,
): string {
  let text = `${onlyName === undefined ? `${name}:` : ""}n${isWholeTopic ? "a" : "p"}${topicTag}`;
  text += encodeEpochs(epochs, offsets);
  for (let partition = 0; partition < offsets.length; partition += 1) {
    text += partition === marked ? ".?" : `.${offsets[partition]?.toString(36) ?? ""}`;
  }
  return text;
}

/**
 * Parses a subscription's cursor into a position per topic.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function decodeStreamCursor(selector: TopicSelector, text: string): readonly TopicPosition[] {
  // The limit leaves out the epochs, which never take more characters than it allows for the offsets.
  if (text.length > 2 * streamCursorLengthMax) throw invalid("is too long");
  const positions = (text === noTopics ? [] : text.split(",")).map((part): TopicPosition => {
    const colon = part.indexOf(":");
    const { topicTag, isWholeTopic, direction, offsets, epochs } = decodeCursor(part.slice(colon + 1));
    const name = colon < 0 ? selector.onlyName : part.slice(0, colon);
    if (name === undefined || !/^[\w.-]+$/.test(name) || !selector.selects(name)) throw invalid("is for other topics");
    if (direction === "older") throw invalid("leads to older records; use a page's `cursor`, not its `previous`");
    return { name, topicTag, isWholeTopic, offsets: offsetsOf(offsets), epochs };
  });
  const names = new Set(positions.map(({ name }) => name));
  if (names.size < positions.length || !selector.names.every((name) => names.has(name)))
    throw invalid("is for other topics");
  return positions;
}

export function offsetsOf(byPartition: Iterable<readonly [partition: number, offset: number]>): (number | undefined)[] {
  const offsets: (number | undefined)[] = [];
  for (const [partition, offset] of byPartition) offsets[partition] = offset;
  return offsets;
}

/**
 * Checks that the cursor's offsets will always fit in a request header, however far they advance.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function checkCursorSize(topics: readonly TopicPosition[]): void {
  let [partitions, length] = [0, 0];
  for (const { name, offsets } of topics) {
    const read = offsets.reduce((count: number) => count + 1, 0);
    partitions += read;
    length += `${name}:na,`.length + topicTagLength + offsets.length + read * offsetDigitsMax;
  }
  if (topics.length <= subscriptionTopicsMax && length <= streamCursorLengthMax) return;
  const limit = `${subscriptionTopicsMax} topics and about 2,000 partitions`;
  throw new ClusterError(
    "INVALID_REQUEST",
    `the subscription has ${topics.length} topics and ${partitions} partitions; the limit is ${limit}`,
  );
}

function invalid(problem: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", `the cursor ${problem}`);
}
