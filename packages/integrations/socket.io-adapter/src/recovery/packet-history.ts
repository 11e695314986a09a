// The log's latest recoverable broadcasts, indexed by room, so that a recovery costs only its own packets.

import type { Room } from "socket.io-adapter";
import type { Audience } from "../messages.ts";

export interface StoredPacket extends Audience {
  readonly offset: number;
  /**
   * The encoded broadcast. Undefined for a lost broadcast or a command such as a disconnect; a socket that it
   * concerns cannot be recovered across it.
   */
  readonly value: Uint8Array | undefined;
  /** For a `socketsLeave` command, the rooms that were left. It concerns only the sockets in them. */
  readonly left?: readonly Room[] | undefined;
}

interface Entry extends StoredPacket {
  readonly atMs: number;
  readonly keys: readonly string[];
  /**
   * For each of the packet's index keys (its rooms, or its namespace), the offset of the previous packet with that
   * key.
   */
  readonly previous: readonly number[];
  newer: Entry | undefined;
}

const entryOverheadBytes = 512;

export class PacketHistory {
  /** The offset from which the history has every packet. */
  floor = 0;
  readonly #bytesMax: number;
  readonly #entries = new Map<number, Entry>();
  /** The offset of the last packet for each room or whole namespace. */
  readonly #latest = new Map<string, number>();
  #oldest: Entry | undefined;
  #newest: Entry | undefined;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  startAt(offset: number): void {
    this.expire(Infinity);
    this.floor = offset;
  }

  add(namespace: string, { rooms, except, offset, value, left }: StoredPacket, atMs: number): void {
    const keys = rooms.length === 0 ? [keyOf(namespace)] : [...new Set(rooms.map((room) => keyOf(namespace, room)))];
    const previous = keys.map((key) => this.#latest.get(key) ?? -1);
    const entry: Entry = { rooms, except, offset, value, left, atMs, keys, previous, newer: undefined };
    for (const key of keys) this.#latest.set(key, offset);
    this.#entries.set(offset, entry);
    if (this.#oldest === undefined) this.#oldest = entry;
    else this.#newest!.newer = entry;
    this.#newest = entry;
    this.#bytes += sizeOf(entry);
    while (this.#bytes > this.#bytesMax) this.#dropOldest();
  }

  expire(beforeMs: number): void {
    while (this.#oldest !== undefined && this.#oldest.atMs < beforeMs) this.#dropOldest();
  }

  /**
   * Returns the packets from offset `from` on for a socket in these rooms, in log order. Undefined if one may be
   * missing.
   */
  since(from: number, namespace: string, rooms: readonly Room[]): readonly StoredPacket[] | undefined {
    if (from < this.floor) return undefined;
    const joined = new Set(rooms);
    const found = new Set<Entry>();
    for (const key of [keyOf(namespace), ...rooms.map((room) => keyOf(namespace, room))]) {
      for (let offset = this.#latest.get(key) ?? -1; offset >= from;) {
        const entry = this.#entries.get(offset)!;
        if (addresses(entry, joined) && (entry.left?.some((room) => joined.has(room)) ?? true)) {
          if (entry.value === undefined) return undefined;
          found.add(entry);
        }
        offset = entry.previous[entry.keys.indexOf(key)]!;
      }
    }
    return [...found].sort((one, other) => one.offset - other.offset);
  }

  #dropOldest(): void {
    const entry = this.#oldest!;
    this.#oldest = entry.newer;
    this.#entries.delete(entry.offset);
    for (const key of entry.keys) if (this.#latest.get(key) === entry.offset) this.#latest.delete(key);
    this.#bytes -= sizeOf(entry);
    this.floor = entry.offset + 1;
  }
}

export function addresses({ rooms, except }: Audience, joined: ReadonlySet<Room>): boolean {
  return (rooms.length === 0 || rooms.some((room) => joined.has(room))) && !except.some((room) => joined.has(room));
}

function keyOf(...namespaceAndRoom: [string] | [string, Room]): string {
  return JSON.stringify(namespaceAndRoom);
}

function sizeOf({ value, keys, except, left = [] }: Entry): number {
  return entryOverheadBytes + (value?.length ?? 0) + 128 * (keys.length + except.length + left.length);
}
