// Stores manifests in the catalog: a head per partition, and its segments in pages.
// Layout: docs/formats/tiered-manifest.md.

import {
  type CatalogApi,
  type CatalogChange,
  type CatalogEntry,
  type CatalogTable,
  catalogKeySeparator,
} from "@varve/api";
import { ClusterError, decodeJson, encodeJson, type Offset, type PartitionId, type TopicId } from "@varve/model";
import type { RemoteSegment } from "./contract.ts";
import type { Manifest } from "./manifest.ts";

export const manifestTable: CatalogTable = {
  name: "remote-manifests",
  shardBy: "key",
  entriesMax: 250_000,
  bytesMax: 268_435_456,
};

const formatVersion = 1;
const pageSegments = 64;
/** The most remote segments that one write may add to or remove from a partition's stored list of them. */
export const changedSegmentsMax = 4_096;
const changedPagesMax = changedSegmentsMax / pageSegments;

export type ManifestHead = Omit<Manifest, "segments">;
type SegmentRow = [
  base: Offset,
  end: Offset,
  uploadId: string,
  bytes: number,
  maxTimeMs: number,
  uploadedMs: number,
  writtenMs?: number,
];

export function topicPrefix(topicId: TopicId): string {
  return `${topicId}${catalogKeySeparator}`;
}

export function headKey({ topicId, partition }: PartitionId): string {
  return `${topicPrefix(topicId)}${partition}/head`;
}

export function decodeHead(entry: CatalogEntry): ManifestHead {
  return decode(entry) as ManifestHead;
}

/**
 * Returns the conditional write to the cluster's key-value store (the catalog) that stores a manifest's head:
 * everything about a partition's remote segments but the segments themselves.
 * @param version of the stored head; 0 if there is none.
 */
export function headChange(id: PartitionId, head: ManifestHead, version: number): CatalogChange {
  const { leaderEpoch, originOffset, adoptedEnd, startOffset, endOffset, epochs, firstIndex } = head;
  const value = encode({ leaderEpoch, originOffset, adoptedEnd, startOffset, endOffset, epochs, firstIndex });
  return { kind: "put", key: headKey(id), value, ifVersion: version };
}

/**
 * Returns the key-value writes that turn one stored list of remote segments into another. The list is stored in
 * pages of 64 segments, and segments are only ever added at the end and removed at the start.
 */
export function pageChanges(id: PartitionId, before: Manifest, after: Manifest): CatalogChange[] {
  const endOf = ({ firstIndex, segments }: Manifest) => firstIndex + segments.length;
  const pages = new Set([...pagesOf(before.firstIndex, after.firstIndex), ...pagesOf(endOf(before), endOf(after))]);
  return [...pages].map((page): CatalogChange => {
    const key = `${pagePrefix(id)}${String(page).padStart(12, "0")}`;
    const at = page * pageSegments - after.firstIndex;
    const segments = after.segments.slice(Math.max(0, at), Math.max(0, at + pageSegments));
    return segments.length === 0 ? { kind: "delete", key } : { kind: "put", key, value: encode(segments.map(rowOf)) };
  });
}

/**
 * Returns the key-value writes that store a partition's whole list of remote segments where there is none. The
 * main entry (the head) comes last, so no reader sees a partial list.
 */
export async function creationWrites(
  catalog: CatalogApi,
  id: PartitionId,
  manifest: Manifest,
  signal: AbortSignal,
): Promise<CatalogChange[][]> {
  const pages = pageChanges(id, { ...manifest, segments: [] }, manifest);
  const keys = new Set(pages.map(({ key }) => key));
  // An interrupted call may have left pages.
  for await (const { key } of storedPages(catalog, id, signal)) if (!keys.has(key)) pages.push({ kind: "delete", key });
  const writes: CatalogChange[][] = [];
  while (pages.length > changedPagesMax)
    writes.push([{ kind: "check", key: headKey(id), ifVersion: 0 }, ...pages.splice(0, changedPagesMax)]);
  return [...writes, [headChange(id, manifest, 0), ...pages]];
}

/**
 * Reads a partition's list of remote segments from the cluster's key-value store (the catalog). Only the leader,
 * having fenced other writers, is sure to get one version of the list.
 */
export async function readSegments(
  catalog: CatalogApi,
  id: PartitionId,
  signal: AbortSignal,
): Promise<RemoteSegment[]> {
  const segments: RemoteSegment[] = [];
  for await (const page of storedPages(catalog, id, signal))
    segments.push(...(decode(page) as SegmentRow[]).map(segmentOf));
  return segments;
}

async function* storedPages(catalog: CatalogApi, id: PartitionId, signal: AbortSignal): AsyncGenerator<CatalogEntry> {
  for (let after: string | undefined; ;) {
    const { entries, more } = await catalog.list(manifestTable, { prefix: pagePrefix(id), after, limit: 64 }, signal);
    yield* entries;
    if (!more) return;
    after = entries.at(-1)!.key;
  }
}

function pagePrefix({ topicId, partition }: PartitionId): string {
  return `${topicPrefix(topicId)}${partition}/page/`;
}

function* pagesOf(fromIndex: number, belowIndex: number): Iterable<number> {
  if (fromIndex === belowIndex) return;
  for (let page = Math.floor(fromIndex / pageSegments); page * pageSegments < belowIndex; page++) yield page;
}

function rowOf(segment: RemoteSegment): SegmentRow {
  const { baseOffset, endOffset, uploadId, bytes, maxTimestampMs, uploadedAtMs, writtenMs } = segment;
  const row = [baseOffset, endOffset, uploadId, bytes, maxTimestampMs, uploadedAtMs] as const;
  return writtenMs === undefined ? [...row] : [...row, writtenMs];
}

function segmentOf(row: SegmentRow): RemoteSegment {
  const [baseOffset, endOffset, uploadId, bytes, maxTimestampMs, uploadedAtMs, writtenMs] = row;
  const segment = { baseOffset, endOffset, uploadId, bytes, maxTimestampMs, uploadedAtMs };
  return writtenMs === undefined ? segment : { ...segment, writtenMs };
}

function encode(value: unknown): Uint8Array {
  return encodeJson([formatVersion, value]);
}

function decode({ key, value }: CatalogEntry): unknown {
  const [version, content] = decodeJson<[number, unknown]>(value);
  if (version === formatVersion) return content;
  throw new ClusterError("UNSUPPORTED_VERSION", `the manifest entry ${JSON.stringify(key)} has format ${version}`);
}
