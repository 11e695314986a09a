// Remembers the directory's recent generations, from which the controller recognizes a restored
// copy. A missing entry proves nothing, so the file is never synced and may be lost.

import { type Compression, encodeUtf8, type Generation } from "@varve/model";
import type { Ports } from "@varve/runtime";
import { isTransient } from "../io/disk-errors.ts";
import { replaceFile } from "../io/files.ts";
import { readTextFile } from "../io/text-file.ts";
import { render } from "./checkpoint.ts";

export const generationHistoryFile = "generation-history";
/**
 * How many of the latest broker starts on this data directory are remembered, so that the controller can recognize
 * a restored copy of it. A copy that starts more often than this before it registers is not recognized.
 */
export const generationsMax = 1_000;

type HistoryPorts = Pick<Ports, "compression" | "disk" | "logger">;

/**
 * Reads the ids of the recent broker starts on this data directory, one `Generation` per start.
 * @param checkpointed the generation in the recovery point checkpoint, which every release writes.
 * @returns the known generations, oldest first, ending with `current`.
 */
export async function readGenerations(
  { disk, compression }: HistoryPorts,
  directoryId: string,
  checkpointed: Generation,
  current: Generation,
): Promise<readonly Generation[]> {
  if (checkpointed.number === 0) return [current];
  const text = await readTextFile(disk, generationHistoryFile).catch((error: unknown) => {
    if (isTransient(error)) return undefined;
    throw error;
  });
  const stored = [...(text ?? "").matchAll(/^([0-9]+) ([0-9]+)$/gm)].map((row) => ({
    number: Number(row[1]),
    salt: Number(row[2]),
  }));
  // Checks the checksum, and that the file does not belong to an earlier directory id.
  const isIntact = text === textOf(directoryId, stored, compression);
  const earlier = isIntact ? stored.filter(({ number }) => number < checkpointed.number) : [];
  return [...earlier, checkpointed, current].slice(-generationsMax);
}

/**
 * Writes the ids of the recent broker starts on this data directory, one `Generation` per start. Call only once
 * the last is durably checkpointed. Before that, a crash would let the next process take the same number with
 * another salt.
 */
export async function writeGenerations(
  ports: HistoryPorts,
  directoryId: string,
  generations: readonly Generation[],
): Promise<void> {
  try {
    await replaceFile(
      ports.disk,
      generationHistoryFile,
      encodeUtf8(textOf(directoryId, generations, ports.compression)),
      false,
    );
  } catch (error) {
    if (!isTransient(error)) throw error;
    ports.logger.warn("could not update the generation history", { error });
  }
}

function textOf(directoryId: string, generations: readonly Generation[], compression: Compression): string {
  const lines = generations.map(({ number, salt }) => `${number} ${salt}`);
  return render(1, [directoryId], lines, compression);
}
