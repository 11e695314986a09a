// What sidecars and manifests share: a magic number, a version, and a checksum at the end.

import {
  ByteReader,
  ByteWriter,
  type Compression,
  decodeUtf8,
  encodeUtf8,
  type Growth,
  type Offset,
  readUint32,
  writeInt32,
} from "@varve/model";
import { crc32c } from "@varve/record";
import { RemoteObjectError } from "../contract.ts";

/**
 * The largest size of a sidecar (a remote segment's index and state) or a manifest (a partition's list of remote
 * segments), which are read whole.
 */
export const envelopeBytesMax = 134_217_728;
const checksumBytes = 4;

export function corruptObject(key: string, problem: string): RemoteObjectError {
  return new RemoteObjectError(`object ${key} is corrupt: ${problem}`);
}

export class EnvelopeWriter extends ByteWriter {
  constructor(magic: number, version = 1) {
    super();
    this.int32(magic);
    this.int16(version);
  }

  /** Writes any safe integer, including a negative one. */
  signed(value: number): void {
    this.int64(BigInt(Math.trunc(value)));
  }

  bytes(bytes: Uint8Array): void {
    this.int32(bytes.length);
    this.raw(bytes);
  }

  text(text: string): void {
    this.bytes(encodeUtf8(text));
  }

  array<Item>(items: readonly Item[], write: (item: Item) => void): void {
    this.int32(items.length);
    for (const item of items) write(item);
  }

  growths(growths: readonly Growth[]): void {
    this.array(growths, ({ points }) => this.array(points, (point) => this.signed(point)));
  }

  finish(compression: Compression): Uint8Array {
    this.int32(0);
    const bytes = this.toBytes();
    if (bytes.length > envelopeBytesMax) throw new RangeError(`${bytes.length} bytes are too many to be read back`);
    const end = bytes.length - checksumBytes;
    writeInt32(bytes, end, crc32c(bytes, 0, end, compression) | 0);
    return bytes;
  }
}

/**
 * Reads the fields of one of tiered storage's metadata objects, after checking its checksum, magic number and
 * version. Every method throws a `RemoteObjectError` that names the object.
 */
export class EnvelopeReader extends ByteReader {
  readonly version: number;
  readonly #key: string;

  constructor(key: string, bytes: Uint8Array, magic: number, compression: Compression, versionMax = 1) {
    const end = Math.max(0, bytes.length - checksumBytes);
    super(bytes.subarray(0, end));
    this.#key = key;
    if (end === 0 || readUint32(bytes, end) !== crc32c(bytes, 0, end, compression))
      throw this.error("its checksum does not match");
    if (this.uint32() !== magic) throw this.error("it is another kind of object");
    this.version = this.int16();
    if (this.version >= 1 && this.version <= versionMax) return;
    const known = versionMax === 1 ? "1" : `1 to ${versionMax}`;
    throw new RemoteObjectError(`object ${key} has format ${this.version}, but this release reads only ${known}`);
  }

  override error(problem: string): RemoteObjectError {
    return corruptObject(this.#key, problem);
  }

  /** Reads a non-negative integer, such as an offset, size or id. */
  natural<Value extends number = number>(): Value {
    const value = this.int64();
    if (value < 0 || !Number.isSafeInteger(value)) throw this.error(`${value} is out of range`);
    return value as Value;
  }

  bytes(): Uint8Array {
    return this.view(this.uint32());
  }

  text(): string {
    return decodeUtf8(this.bytes());
  }

  array<Item>(read: () => Item): Item[] {
    const items: Item[] = [];
    for (let left = this.uint32(); left > 0; left--) items.push(read());
    return items;
  }

  growths(): Growth[] {
    return this.array(() => ({ points: this.array(() => this.natural<Offset>()) }));
  }
}
