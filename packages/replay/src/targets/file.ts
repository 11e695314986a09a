// A file as target. A resumed run rewrites the checkpointed step at its recorded position, which
// completes a torn line and doubles none. It never truncates, and it stops if the file has changed.

import { type DiskFile, ignoreMissingFile } from "@varve/runtime";
import { openOrCreate, type ReplayPorts, writeAt } from "../context.ts";
import { ReplayError } from "../error.ts";
import { Hash } from "../hash.ts";
import type { FileTarget } from "../spec.ts";
import { lineSink } from "./json-lines.ts";
import type { Step, Target } from "./target.ts";

/** The state of the target file before a checkpoint's records are written. */
interface FileState {
  readonly size: number;
  /** A hash of the file's last `tailBytes` bytes. */
  readonly tail: number;
}

const tailBytes = 4096;

export function fileTarget(ports: ReplayPorts, target: FileTarget): Target<FileState> {
  const { path, directory, name } = ports.locateFile(target.file);
  return {
    label: `file ${path}`,
    identity: `file ${path}`,

    async isGone() {
      const file = await directory.open(name, "read").catch(ignoreMissingFile);
      await file?.close();
      return file === undefined;
    },

    async plan(_source, saved) {
      const file = await directory.open(name, "write").catch(ignoreMissingFile);
      try {
        const replaces = saved === undefined && file !== undefined && file.size > 0;
        if (replaces && !target.overwrite) throw new ReplayError("exists", `${path} exists and is not empty`);
        if (saved !== undefined && (file === undefined || !(await isUnchanged(file, saved)))) {
          throw new ReplayError("stale", `${path} has changed since the replay last wrote to it`);
        }
        return { guarantee: "exactly once", notes: replaces ? [`${path} will be overwritten.`] : [] };
      } finally {
        await file?.close();
      }
    },

    async open(_source, saved) {
      const file = await openOrCreate(directory, name);
      const write = (lines: Uint8Array, { size }: FileState) => {
        writeAt(file, lines, size);
        return file.sync();
      };
      let size: number;
      let tail: Uint8Array;
      try {
        if (saved === undefined) await file.truncate(0);
        else for (const lines of saved.chunks) writeAt(file, lines, saved.state.size);
        await file.sync();
        size = file.size;
        tail = await readTail(file, size);
        await directory.syncDirectory("");
      } catch (error) {
        await file.close();
        throw error;
      }
      const reserve = (chunks: readonly Uint8Array[]): FileState => {
        const before = { size, tail: new Hash().bytes(tail).value };
        for (const lines of chunks) {
          size += lines.length;
          tail = new Uint8Array([...tail, ...lines.subarray(-tailBytes)]).subarray(-tailBytes);
        }
        return before;
      };
      return lineSink(reserve, write, () => file.close());
    },
  };
}

async function read(file: DiskFile, from: number, until: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(until - from);
  await file.read(bytes, from);
  return bytes;
}

function readTail(file: DiskFile, size: number): Promise<Uint8Array> {
  return read(file, Math.max(0, size - tailBytes), size);
}

async function isUnchanged(
  file: DiskFile,
  { state, chunks: [pending = new Uint8Array()] }: Step<FileState>,
): Promise<boolean> {
  if (file.size < state.size || file.size > state.size + pending.length) return false;
  if (new Hash().bytes(await readTail(file, state.size)).value !== state.tail) return false;
  // After a power failure, pages that never reached the disk read as zeros.
  return (await read(file, state.size, file.size)).every((byte, at) => byte === pending[at] || byte === 0);
}
