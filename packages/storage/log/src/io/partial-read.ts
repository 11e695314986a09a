// Reads up to the first unreadable block, so that a bad sector does not hide the data around it.

import { DiskError } from "@varve/runtime";

/** The smallest unit that a disk or the page cache loses. */
const blockBytes = 4096;

export interface PartialRead {
  readonly bytes: number;
  /** The disk's error, if the read stopped at an unreadable block. */
  readonly readError: DiskError | undefined;
}

export const nothingRead: PartialRead = { bytes: 0, readError: undefined };

/** Reads from a file at a position, as `DiskFile.read` does, and resolves to the number of bytes read. */
export type Read = (into: Uint8Array, position: number) => Promise<number>;

/** Calls `read`, but returns the bytes before the first unreadable block instead of failing. */
export async function readUntilError(read: Read, into: Uint8Array, position: number): Promise<PartialRead> {
  const whole = await unlessUnreadable(read(into, position));
  if (!(whole instanceof DiskError)) return { bytes: whole, readError: undefined };
  let done = 0;
  while (done < into.length) {
    const wanted = Math.min(into.length - done, blockBytes - ((position + done) % blockBytes));
    const block = await unlessUnreadable(read(into.subarray(done, done + wanted), position + done));
    if (block instanceof DiskError) return { bytes: done, readError: block };
    done += block;
    if (block < wanted) break;
  }
  return { bytes: done, readError: undefined };
}

/** Returns an "unreadable" disk error instead of throwing it. */
export async function unlessUnreadable<Value>(read: Promise<Value>): Promise<Value | DiskError> {
  try {
    return await read;
  } catch (error) {
    if (error instanceof DiskError && error.kind === "unreadable") return error;
    throw error;
  }
}
