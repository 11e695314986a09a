// Two slot files record the store's last synced batch, because LevelDB silently drops corrupt
// WAL batches. Writes alternate, so a torn write leaves one slot intact. See recovery.ts.
//
//   byte  0  magic "VSLT"
//         4  CRC-32C of bytes 8 to 63
//         8  version, 2
//        12  node that this one voted for in the term, plus one; 0 for none
//        16  number of the last synced batch
//        24  term
//        32  commit index
//        40  index of the last entry that this node acknowledged
//        48  term of that entry
//        56  zeros up to byte 64
//
// Integers are big-endian; those at 8 and 12 have 32 bits, the others 64. The slot of batch n is
// the file slot-<n mod 2>.

import { ClusterError, type Compression, type NodeId, readUint64, writeUint64 } from "@varve/model";
import type { LogEnd } from "@varve/raft";
import { type Disk, type DiskFile, ignoreMissingFile, type Ports } from "@varve/runtime";

export const slotByteLength = 64;
const magic = 0x56534c54;
const version = 2;

/**
 * The Raft state as of one synced write batch of the store. A small file beside the store (a slot file) holds it,
 * so that recovery notices if LevelDB has lost that batch.
 */
export interface Slot {
  readonly batch: number;
  readonly term: number;
  readonly vote: NodeId | undefined;
  readonly commitIndex: number;
  /** The end of the Raft log that this node has acknowledged. This copy survives if the store is corrupt. */
  readonly end: LogEnd;
}

export function encodeSlot(slot: Slot, compression: Pick<Compression, "crc32c">): Uint8Array {
  const bytes = new Uint8Array(slotByteLength);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, magic);
  view.setUint32(8, version);
  view.setUint32(12, slot.vote === undefined ? 0 : slot.vote + 1);
  writeUint64(bytes, 16, slot.batch);
  writeUint64(bytes, 24, slot.term);
  writeUint64(bytes, 32, slot.commitIndex);
  writeUint64(bytes, 40, slot.end.index);
  writeUint64(bytes, 48, slot.end.term);
  view.setUint32(4, compression.crc32c(bytes.subarray(8)));
  return bytes;
}

/**
 * Decodes a slot file, which records the Raft state as of the store's last synced write.
 * @returns undefined for a torn, unwritten or corrupt file.
 * @throws {ClusterError} UNSUPPORTED_VERSION for an unknown format, which may hold a vote and cannot be ignored.
 */
export function decodeSlot(bytes: Uint8Array, compression: Pick<Compression, "crc32c">): Slot | undefined {
  if (bytes.length !== slotByteLength) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint32(0) !== magic || view.getUint32(4) !== compression.crc32c(bytes.subarray(8))) return undefined;
  const found = view.getUint32(8);
  if (found !== version) {
    const what = `a slot of the metadata log has format ${found}, which this version does not know: start the version that wrote it`;
    throw new ClusterError("UNSUPPORTED_VERSION", what);
  }
  const vote = view.getUint32(12);
  return {
    batch: readUint64(bytes, 16),
    term: readUint64(bytes, 24),
    vote: vote === 0 ? undefined : vote - 1,
    commitIndex: readUint64(bytes, 32),
    end: { index: readUint64(bytes, 40), term: readUint64(bytes, 48) },
  };
}

export type SlotPorts = Pick<Ports, "disk" | "compression">;

/** The two open slot files, which take turns recording the Raft store's last synced batch. */
export class SlotPair {
  /** The newest valid record of the Raft store's last synced batch in the two slot files, if any. */
  readonly newest: Slot | undefined;
  /**
   * Whether both slot files are valid and at most one write batch apart, which proves that no record of a later
   * batch was lost.
   */
  readonly isComplete: boolean;
  private readonly directory: string;
  private readonly disk: Disk;
  private readonly compression: Pick<Compression, "crc32c">;
  private readonly files: (DiskFile | undefined)[];

  private constructor(
    { disk, compression }: SlotPorts,
    directory: string,
    files: (DiskFile | undefined)[],
    slots: readonly (Slot | undefined)[],
  ) {
    this.disk = disk;
    this.compression = compression;
    this.directory = directory;
    this.files = files;
    const [newest, older] = slots.filter((slot) => slot !== undefined).sort((one, other) => other.batch - one.batch);
    this.newest = newest;
    this.isComplete = newest !== undefined && older !== undefined && newest.batch <= older.batch + 1;
  }

  /**
   * Opens and reads the two files that record the Raft store's last synced batch. It rewrites and syncs the newer
   * one, since a crashed process may have left it only in the page cache.
   */
  static async open(ports: SlotPorts, directory: string): Promise<SlotPair> {
    const files: (DiskFile | undefined)[] = [];
    const slots: (Slot | undefined)[] = [];
    try {
      for (const number of [0, 1]) {
        const file = await ports.disk.open(slotPath(directory, number), "write").catch(ignoreMissingFile);
        files.push(file);
        const bytes = new Uint8Array(slotByteLength);
        const length = (await file?.read(bytes, 0)) ?? 0;
        slots.push(decodeSlot(bytes.subarray(0, length), ports.compression));
      }
    } catch (error) {
      for (const file of files) await file?.close();
      throw error;
    }
    const pair = new SlotPair(ports, directory, files, slots);
    if (pair.newest !== undefined) await pair.writeTo(slots.indexOf(pair.newest), pair.newest);
    return pair;
  }

  /**
   * Writes the initial Raft state to both files that record the store's last synced batch, for a new store. The
   * caller must sync the directory.
   */
  async create(slot: Slot): Promise<void> {
    await Promise.all([this.writeTo(0, slot), this.writeTo(1, slot)]);
  }

  /** Durably zeroes both files that record the Raft store's last synced batch, so that they hold no Raft state. */
  async erase(): Promise<void> {
    for (const file of this.files) {
      file?.writeSync(new Uint8Array(slotByteLength), 0);
      await file?.sync();
    }
  }

  /**
   * Durably records the Raft state as of a synced batch in one of the two slot files.
   * @throws {DiskError} after which the quorum member must stop.
   */
  async write(slot: Slot): Promise<void> {
    const number = slot.batch % 2;
    const isMissing = this.files[number] === undefined;
    await this.writeTo(number, slot);
    if (isMissing) await this.disk.syncDirectory(this.directory);
  }

  async close(): Promise<void> {
    for (const file of this.files) await file?.close();
  }

  private async writeTo(number: number, slot: Slot): Promise<void> {
    const file = this.files[number] ?? (await this.disk.open(slotPath(this.directory, number), "create"));
    this.files[number] = file;
    file.writeSync(encodeSlot(slot, this.compression), 0);
    await file.sync();
  }
}

export function slotPath(directory: string, number: number): string {
  return `${directory}/slot-${number}`;
}
