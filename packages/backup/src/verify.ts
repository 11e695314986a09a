// Checks that the store has every chunk of a backup, and that each matches its checksum.

import { bytesOf } from "./chunk.ts";
import { chunksOf, type Manifest, type PlacedChunk } from "./manifest.ts";
import { chunkKey, type Repository } from "./repository.ts";
import { Transfer, type TransferOptions } from "./transfer.ts";

type Backup = Pick<Manifest, "clusterId" | "topics">;

export interface BadChunk extends PlacedChunk {
  /** Names the object, and says whether it is missing or corrupt. */
  readonly problem: string;
}

/**
 * Checks that the store has every object that holds a backup's records. It compares only names and
 * sizes, and downloads nothing.
 * @returns a message for each object that is missing or too short.
 */
export async function missingChunks(repository: Repository, backup: Backup, signal: AbortSignal): Promise<string[]> {
  const missing = new Map(
    Array.from(chunksOf(backup.topics), (one) => [chunkKey(backup.clusterId, one.id, one.chunk), one]),
  );
  for await (const { key, size, chunk } of repository.listChunks(backup.clusterId, signal))
    if (size >= chunk.bytes) missing.delete(key);
  return Array.from(missing, ([key, placed]) => `${rangeOf(placed)}: object ${key} is missing or incomplete`);
}

/**
 * Downloads all objects that hold a backup's records, and verifies their checksums.
 * @returns a message for each object that is missing or corrupt.
 * @throws {ClusterError} if the store fails.
 */
export async function verifyBackup(
  repository: Repository,
  backup: Backup,
  options: TransferOptions,
): Promise<string[]> {
  return (await badChunks(repository, backup, options)).map((bad) => `${rangeOf(bad)}: ${bad.problem}`).sort();
}

/**
 * Downloads all objects that hold a backup's records, to find those that are missing or corrupt.
 * @returns the bad objects, in any order.
 * @throws {ClusterError} if the store fails.
 */
export async function badChunks(repository: Repository, backup: Backup, options: TransferOptions): Promise<BadChunk[]> {
  const chunks = [...chunksOf(backup.topics)];
  const transfer = new Transfer(
    repository.ports.clock,
    options,
    "verifying",
    bytesOf(chunks.map(({ chunk }) => chunk)),
  );
  const bad: BadChunk[] = [];
  const check = async (placed: PlacedChunk) => {
    const problem = await repository.checkChunk(backup.clusterId, placed.id, placed.chunk, options.signal);
    if (problem !== undefined) bad.push({ ...placed, problem });
    await transfer.add(placed.chunk.bytes);
  };
  await transfer.each(chunks, check, ({ chunk }) => chunk.bytes);
  return bad;
}

export function rangeOf({ topicName, id, chunk }: PlacedChunk): string {
  return `${topicName}-${id.partition}, offsets ${chunk.baseOffset} to ${chunk.endOffset - 1}`;
}
