// One kind of notes (results, progress or logs) of one queue partition, which can spill to scratch pages.

import type { Note } from "../coordinator/records.ts";
import { bytesOfNumbers, numbersIn } from "../spill/codecs.ts";
import { PageTree } from "../spill/page-tree.ts";
import { pageBytes, type ScratchPages } from "../spill/scratch.ts";
import { type SpillCodec, SpillMap } from "../spill/spill-map.ts";

export interface StoredNote extends Note {
  /** The note's key in the log, unless it is stored under its job's offset; see `NoteSlots`. */
  readonly slot?: number | undefined;
}

/** A note as it is read from disk. */
interface SpilledNote extends StoredNote {
  /** The pages that hold its bytes, if it is large. */
  readonly pageIds: readonly number[];
}

/** The start of an encoded note. Its format follows, and from `bodyAt` its bytes or the ids of their pages. */
type Header = [timeMs: number, slot: number, length: number, bodyAt: number];

const headerBytes = 32;
/** A larger note gets pages of its own, since it would take hundreds of entries in a tree. */
const inlineBytesMax = 768;
const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

/** Notes by their job's offset. Each is either resident or spilled, and the oldest spill first. */
export class NoteMap implements SpillCodec<StoredNote> {
  readonly chunkBytes = 56;
  readonly #notes: SpillMap<StoredNote> = new SpillMap(this);
  readonly #onResident: (note: Note, sign: 1 | -1) => void;
  /** The spilled notes, by `timeMs` and offset. */
  #byTime: PageTree | undefined;

  /** @param onResident is called with a `sign` of 1 when a note enters memory, and of -1 when it leaves. */
  constructor(onResident: (note: Note, sign: 1 | -1) => void) {
    this.#onResident = onResident;
  }

  get size(): number {
    return this.#notes.size;
  }

  has(offset: number): boolean {
    return this.#notes.has(offset);
  }

  /** Returns a note. A spilled one stays spilled. */
  get(offset: number): StoredNote | undefined {
    return this.#notes.peek(offset);
  }

  /** Stores or deletes a job's note, and returns the former one. */
  replace(offset: number, note: StoredNote | null): StoredNote | undefined {
    const former = this.#notes.get(offset);
    // A resident map is in the order of insertion, which must be that of age.
    this.#notes.resident.delete(offset);
    if (former !== undefined) this.#onResident(former, -1);
    if (note === null) return former;
    this.#notes.resident.set(offset, note);
    this.#onResident(note, 1);
    return former;
  }

  /** Yields the notes' offsets and times. The caller may change notes meanwhile, and may miss those that spill. */
  *oldestFirst(): Iterable<readonly [offset: number, timeMs: number]> {
    for (let key = this.#byTime?.ceiling(); key !== undefined; key = this.#byTime!.ceiling(key[0], key[1] + 1))
      yield [key[1], key[0]];
    for (const [offset, { timeMs }] of this.#notes.resident) yield [offset, timeMs];
  }

  spill(pages: ScratchPages): number {
    return this.#notes.spill(pages);
  }

  encode({ timeMs, slot = -1, format, bytes }: StoredNote, pages: ScratchPages): Uint8Array {
    const body = bytes.length <= inlineBytesMax ? bytes : bytesOfNumbers(writePages(bytes, pages));
    const name = encoder.encode(format);
    const bodyAt = headerBytes + name.length;
    const encoded = new Uint8Array(bodyAt + body.length);
    encoded.set(bytesOfNumbers([timeMs, slot, bytes.length, bodyAt]));
    encoded.set(name, headerBytes);
    encoded.set(body, bodyAt);
    return encoded;
  }

  decode(encoded: Uint8Array, _offset: number, pages: ScratchPages): SpilledNote {
    const [timeMs, slot, length, bodyAt] = numbersIn(encoded.subarray(0, headerBytes)) as Header;
    const format = decoder.decode(encoded.subarray(headerBytes, bodyAt)) as Note["format"];
    const body = encoded.subarray(bodyAt);
    const pageIds = length <= inlineBytesMax ? [] : numbersIn(body);
    const bytes = length <= inlineBytesMax ? body : readPages(pageIds, length, pages);
    return { format, timeMs, bytes, slot: slot < 0 ? undefined : slot, pageIds };
  }

  moved(note: StoredNote, sign: 1 | -1, pages: ScratchPages, offset: number): void {
    this.#byTime ??= new PageTree(pages);
    if (sign > 0) this.#byTime.add(note.timeMs, offset);
    else {
      this.#byTime.delete(note.timeMs, offset);
      for (const id of (note as SpilledNote).pageIds) pages.free({ id });
    }
    this.#onResident(note, sign > 0 ? -1 : 1);
  }

  sizeOf({ bytes }: StoredNote): number {
    return bytes.length;
  }
}

function writePages(bytes: Uint8Array, pages: ScratchPages): number[] {
  const ids: number[] = [];
  for (let at = 0; at < bytes.length; at += pageBytes) {
    const page = pages.allocate();
    page.bytes.set(bytes.subarray(at, at + pageBytes));
    ids.push(page.id);
    pages.release();
  }
  return ids;
}

function readPages(ids: readonly number[], length: number, pages: ScratchPages): Uint8Array {
  const bytes = new Uint8Array(length);
  for (const [at, id] of ids.entries()) {
    bytes.set(pages.get(id).bytes.subarray(0, length - at * pageBytes), at * pageBytes);
    pages.release();
  }
  return bytes;
}
