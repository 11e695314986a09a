// The errors of the jobs that wait for their dead letters, within a bound on their total length.

import { deadLetterCauseLengthMax, deadLetterStackLengthMax, decodeJson, encodeJson } from "@varve/model";
import { deadCauseCharactersMax, deadStackCharactersMax } from "../limits.ts";
import { numberCodec } from "../spill/codecs.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpillBlockMap, SpillMap } from "../spill/spill-map.ts";
import type { LetterTarget } from "./dead-letter.ts";

/** Why a job has failed for good. It is kept until the job's dead letter is written. */
export interface JobFailure {
  readonly cause: string;
  /**
   * The stack trace of the handler's error. It is not stored, so a new leader writes the dead letter
   * without it.
   */
  readonly stack?: string | undefined;
  /** The partition chosen for the job's dead letter. Once this is set, the letter may already have been sent. */
  readonly target?: LetterTarget | undefined;
}

const causeNotKept: JobFailure = { cause: "the cause was not kept, because too many dead letters were waiting" };

interface Entry extends JobFailure {
  /** The job's place in the order in which the dead letters are to be written. */
  readonly sequence: number;
}

export class JobFailures {
  readonly #byOffset = new SpillMap<Entry>({ chunkBytes: 48, encode: encodeJson, decode: decodeJson });
  /** The offsets by `Entry.sequence`. */
  readonly #order = new SpillBlockMap(numberCodec);
  #lastSequence = 0;
  #causeCharacters = 0;
  #stackCharacters = 0;

  get size(): number {
    return this.#byOffset.size;
  }

  /** The number of map entries that are in memory. */
  get residentEntries(): number {
    return this.#byOffset.resident.size + this.#order.resident.size;
  }

  get(offset: number): JobFailure | undefined {
    return this.#byOffset.get(offset);
  }

  /** Yields the offsets in the order in which their dead letters are to be written. */
  *offsets(): Iterable<number> {
    for (const sequence of this.#order.keysFrom(0)) yield this.#order.peek(sequence)!;
  }

  add(offset: number, failure: JobFailure = causeNotKept): void {
    const kept = this.#causeCharacters < deadCauseCharactersMax ? failure : causeNotKept;
    const cause = kept.cause.slice(0, deadLetterCauseLengthMax);
    const stack =
      this.#stackCharacters < deadStackCharactersMax ? failure.stack?.slice(0, deadLetterStackLengthMax) : undefined;
    this.#causeCharacters += cause.length;
    this.#stackCharacters += stack?.length ?? 0;
    this.#append(offset, { cause, stack, ...(failure.target && { target: failure.target }) });
  }

  /** @returns whether the job is dead. */
  setTarget(offset: number, target: LetterTarget): boolean {
    const entry = this.#byOffset.get(offset);
    if (entry !== undefined) this.#byOffset.set(offset, { ...entry, target });
    return entry !== undefined;
  }

  /** Moves a job to the end of the order, if it is dead. */
  postpone(offset: number): void {
    const entry = this.#byOffset.get(offset);
    if (entry === undefined) return;
    this.#order.delete(entry.sequence);
    this.#append(offset, entry);
  }

  delete(offset: number): void {
    const { cause, stack = "", sequence } = this.#byOffset.get(offset)!;
    this.#causeCharacters -= cause.length;
    this.#stackCharacters -= stack.length;
    this.#byOffset.delete(offset);
    this.#order.delete(sequence);
  }

  /** Moves a bounded number of entries to disk, and returns their number. */
  spill(pages: ScratchPages): number {
    return this.#byOffset.spill(pages) + this.#order.spill(pages);
  }

  #append(offset: number, failure: JobFailure): void {
    this.#lastSequence += 1;
    this.#byOffset.set(offset, { ...failure, sequence: this.#lastSequence });
    this.#order.set(this.#lastSequence, offset);
  }
}
