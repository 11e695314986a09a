// A backup's manifest: its metadata, and the chunks of each partition. Layout: docs/formats/backup.md.

import type { ExportedTopic, LogExtent } from "@varve/api";
import type { Compression, Offset, PartitionId, TopicId } from "@varve/model";
import { isObjectKey } from "@varve/runtime";
import { EnvelopeReader, EnvelopeWriter } from "@varve/tiered";
import { type Chunk, nameOf, parseChunk } from "./chunk.ts";

export interface BackedUpPartition extends LogExtent {
  /**
   * The objects in the backup store that hold the partition's records, in offset order. The first may
   * start below `startOffset`.
   */
  readonly chunks: readonly Chunk[];
}

export interface BackedUpTopic extends Omit<ExportedTopic, "leaders"> {
  readonly partitions: readonly BackedUpPartition[];
}

export interface Manifest {
  readonly id: string;
  readonly clusterId: string;
  /** Tells apart installations of a cluster that have the same `clusterId`. */
  readonly installationId: string;
  readonly featureLevel: number;
  /** When the backup's end offsets were chosen, in Unix milliseconds. */
  readonly timeMs: number;
  readonly nextProducerId: number;
  /** The cluster-wide settings, as encoded metadata records. */
  readonly clusterSettings: readonly Uint8Array[];
  /** The users, ACLs, quotas and group settings, as encoded metadata records. */
  readonly records: readonly Uint8Array[];
  readonly topics: readonly BackedUpTopic[];
  /** For a partial backup: the pattern that chose its topics, and the topics that were left out. */
  readonly partial?: { readonly pattern: string; readonly omittedTopics: readonly string[] } | undefined;
}

/** The first four bytes of a manifest: "VRVB" in ASCII. */
const magic = 0x5652_5642;
/**
 * The manifest version of a partial backup. A release that knows only version 1 rejects it, and so
 * cannot mistake it for a whole backup.
 */
const partialVersion = 2;

export function encodeManifest(manifest: Manifest, compression: Compression): Uint8Array {
  const { partial } = manifest;
  const writer = new EnvelopeWriter(magic, partial === undefined ? 1 : partialVersion);
  const texts = (list: readonly string[]) => writer.array(list, (text) => writer.text(text));
  writer.text(manifest.id);
  writer.text(manifest.clusterId);
  writer.text(manifest.installationId);
  for (const value of [manifest.featureLevel, manifest.timeMs, manifest.nextProducerId]) writer.signed(value);
  for (const records of [manifest.clusterSettings, manifest.records]) writer.array(records, (one) => writer.bytes(one));
  writer.array(manifest.topics, ({ topicId, name, config, inherited, replicationFactor, partitions }) => {
    writer.text(topicId);
    writer.text(name);
    for (const map of [config, inherited]) {
      writer.array([...map], (pair) => {
        for (const text of pair) writer.text(text);
      });
    }
    writer.signed(replicationFactor);
    writer.array(partitions, ({ startOffset, endOffset, leaderEpoch, chunks }) => {
      for (const value of [startOffset, endOffset, leaderEpoch]) writer.signed(value);
      texts(chunks.map(nameOf));
    });
  });
  if (partial !== undefined) {
    writer.text(partial.pattern);
    texts(partial.omittedTopics);
  }
  if (manifest.topics.some(({ growths }) => growths))
    for (const { growths = [] } of manifest.topics) writer.growths(growths);
  return writer.finish(compression);
}

/** Parses the manifest that is stored under `key`. @throws {ClusterError} CORRUPT_MESSAGE */
export function decodeManifest(key: string, bytes: Uint8Array, compression: Compression): Manifest {
  const reader = new EnvelopeReader(key, bytes, magic, compression, partialVersion);
  const map = () => new Map(reader.array(() => [reader.text(), reader.text()] as const));
  const records = () => reader.array(() => new Uint8Array(reader.bytes()));
  const id = () => {
    const text = reader.text();
    if (!isObjectKey(text) || text.includes("/")) throw reader.error("it has a malformed id");
    return text;
  };
  const manifest: Manifest = {
    id: id(),
    clusterId: id(),
    installationId: reader.text(),
    featureLevel: reader.natural(),
    timeMs: reader.natural(),
    nextProducerId: reader.natural(),
    clusterSettings: records(),
    records: records(),
    topics: reader.array(() => ({
      topicId: id() as TopicId,
      name: reader.text(),
      config: map(),
      inherited: map(),
      replicationFactor: reader.natural(),
      partitions: reader.array(() => readPartition(reader)),
    })),
    partial:
      reader.version === partialVersion
        ? { pattern: reader.text(), omittedTopics: reader.array(() => reader.text()) }
        : undefined,
  };
  if (reader.remaining === 0) return manifest;
  const withGrowths = (topic: BackedUpTopic) => {
    const growths = reader.growths();
    return growths.length === 0 ? topic : { ...topic, growths };
  };
  return { ...manifest, topics: manifest.topics.map(withGrowths) };
}

function readPartition(reader: EnvelopeReader): BackedUpPartition {
  const extent = {
    startOffset: reader.natural<Offset>(),
    endOffset: reader.natural<Offset>(),
    leaderEpoch: reader.natural(),
  };
  let end: number | undefined;
  const chunks = reader.array(() => {
    const chunk = parseChunk(reader.text());
    if (chunk === undefined || chunk.baseOffset !== (end ?? Math.min(chunk.baseOffset, extent.startOffset)))
      throw reader.error("a partition lacks a chunk");
    end = chunk.endOffset;
    return chunk;
  });
  if ((end ?? extent.startOffset) !== extent.endOffset) throw reader.error("a partition lacks its last chunk");
  return { ...extent, chunks };
}

export interface PlacedChunk {
  readonly topicName: string;
  readonly id: PartitionId;
  readonly chunk: Chunk;
}

export function* chunksOf(topics: readonly BackedUpTopic[]): Generator<PlacedChunk> {
  for (const { name: topicName, topicId, partitions } of topics) {
    for (const [partition, { chunks }] of partitions.entries())
      for (const chunk of chunks) yield { topicName, id: { topicId, partition }, chunk };
  }
}
