// One kind of notes (results, progress or logs) of one queue partition, which can spill to scratch pages.

import { decodeUtf8 } from "@varve/model";
import type { Note } from "../coordinator/records.ts";
import { bytesOfNumbers, numbersIn } from "../spill/codecs.ts";
import { PageTree } from "../spill/page-tree.ts";
import { pageBytes, type ScratchPages } from "../spill/scratch.ts";
import { type SpillCodec, SpillMap } from "../spill/spill-map.ts";
import type { SlotSet } from "./slot-set.ts";

export interface StoredNote extends Note {
  /** The note's key in the log, unless it is stored under its job's offset; see `NoteSlots`. */
  readonly slot?: number | undefined;
}

/** A large note as it is read from disk. Its bytes stay in their pages, since deleting the note does not need them. */
interface PagedNote extends Omit<StoredNote, "bytes"> {
  readonly length: number;
  readonly pageIds: readonly number[];
  readonly pages: ScratchPages;
}

type HeldNote = StoredNote | PagedNote;

/** The start of an encoded note. Its format follows, and from `bodyAt` its bytes or the ids of their pages. */
type Header = [timeMs: number, slot: number, length: number, bodyAt: number];

const headerBytes = 32;
/** A larger note gets pages of its own, since it would take hundreds of entries in a tree. */
const inlineBytesMax = 768;
const encoder = new TextEncoder();
/** The buffer in which each note is encoded. Allocating one would cost more than storing a small note. */
let output = new Uint8Array(1_024);

/** Notes by their job's offset. Each is either resident or spilled, and the oldest spill first. */
export class NoteMap implements SpillCodec<HeldNote> {
  readonly chunkBytes = 56;
  readonly #notes: SpillMap<HeldNote> = new SpillMap(this);
  readonly #onResident: (length: number, sign: 1 | -1) => void;
  readonly #hidden: SlotSet;
  /** The spilled notes, by `timeMs` and offset. */
  #byTime: PageTree | undefined;

  /**
   * @param onResident gets a note's length, and a `sign` of 1 when the note enters memory or -1 when it leaves.
   * @param hidden the slots that are still being loaded. `has` and `get` ignore their notes, which may be superseded.
   */
  constructor(onResident: (length: number, sign: 1 | -1) => void, hidden: SlotSet) {
    this.#hidden = hidden;
    this.#onResident = onResident;
  }

  get size(): number {
    return this.#notes.size;
  }

  has(offset: number): boolean {
    return this.#notes.has(offset) && !(this.#hidden.size > 0 && this.#hidden.has(this.slotOf(offset)));
  }

  /** Returns a note. A spilled one stays spilled. */
  get(offset: number): StoredNote | undefined {
    const note = this.#notes.peek(offset);
    if (this.#hidden.has(note?.slot)) return undefined;
    if (note === undefined || "bytes" in note) return note;
    return { format: note.format, timeMs: note.timeMs, slot: note.slot, bytes: readPages(note) };
  }

  /** Returns a note's slot, without reading its bytes. */
  slotOf(offset: number): number | undefined {
    return this.#notes.peek(offset)?.slot;
  }

  /** Stores or deletes a job's note, and returns the length of the former one. */
  replace(offset: number, note: StoredNote | null): number | undefined {
    const former = this.#notes.get(offset);
    const formerLength = former && this.sizeOf(former);
    // A resident map is in the order of insertion, which must be that of age.
    this.#notes.resident.delete(offset);
    if (formerLength !== undefined) this.#onResident(formerLength, -1);
    if (note === null) return formerLength;
    this.#notes.resident.set(offset, note);
    this.#onResident(note.bytes.length, 1);
    return formerLength;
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

  /** Only `replace` makes a `PagedNote` resident, and deletes it at once. */
  encode({ timeMs, slot = -1, format, bytes }: StoredNote, pages: ScratchPages): Uint8Array {
    const body = bytes.length <= inlineBytesMax ? bytes : bytesOfNumbers(writePages(bytes, pages));
    const lengthMax = headerBytes + 3 * format.length + body.length;
    if (output.length < lengthMax) output = new Uint8Array(lengthMax);
    const bodyAt = headerBytes + encoder.encodeInto(format, output.subarray(headerBytes)).written;
    output.set(bytesOfNumbers([timeMs, slot, bytes.length, bodyAt]));
    output.set(body, bodyAt);
    return output.subarray(0, bodyAt + body.length);
  }

  decode(encoded: Uint8Array, _offset: number, pages: ScratchPages): HeldNote {
    const [timeMs, slot, length, bodyAt] = numbersIn(encoded.subarray(0, headerBytes)) as Header;
    const format = decodeUtf8(encoded.subarray(headerBytes, bodyAt)) as Note["format"];
    const body = encoded.subarray(bodyAt);
    const ownSlot = slot < 0 ? undefined : slot;
    if (length <= inlineBytesMax) return { format, timeMs, bytes: body, slot: ownSlot };
    return { format, timeMs, slot: ownSlot, length, pageIds: numbersIn(body), pages };
  }

  moved(note: HeldNote, sign: 1 | -1, pages: ScratchPages, offset: number): void {
    this.#byTime ??= new PageTree(pages);
    if (sign > 0) this.#byTime.add(note.timeMs, offset);
    else {
      this.#byTime.delete(note.timeMs, offset);
      if ("pageIds" in note) for (const id of note.pageIds) pages.free({ id });
    }
    this.#onResident(this.sizeOf(note), sign > 0 ? -1 : 1);
  }

  sizeOf(note: HeldNote): number {
    return "bytes" in note ? note.bytes.length : note.length;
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

function readPages({ pageIds, length, pages }: PagedNote): Uint8Array {
  const bytes = new Uint8Array(length);
  for (const [at, id] of pageIds.entries()) {
    bytes.set(pages.get(id).bytes.subarray(0, length - at * pageBytes), at * pageBytes);
    pages.release();
  }
  return bytes;
}
