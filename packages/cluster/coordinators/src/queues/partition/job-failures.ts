// The errors of the jobs that wait for their dead letters, within a bound on their total length.

import { deadLetterCauseLengthMax, deadLetterStackLengthMax } from "@varve/model";
import { deadCauseCharactersMax, deadStackCharactersMax } from "../limits.ts";
import { bytesOfJson, jsonIn } from "../spill/codecs.ts";
import { SpillMap } from "../spill/spill-map.ts";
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

export class JobFailures {
  readonly byOffset: SpillMap<JobFailure> = new SpillMap<JobFailure>({
    chunkBytes: 48,
    encode: bytesOfJson,
    decode: jsonIn,
  });
  #causeCharacters = 0;
  #stackCharacters = 0;

  add(offset: number, failure: JobFailure = causeNotKept): void {
    const kept = this.#causeCharacters < deadCauseCharactersMax ? failure : causeNotKept;
    const cause = kept.cause.slice(0, deadLetterCauseLengthMax);
    const stack =
      this.#stackCharacters < deadStackCharactersMax ? failure.stack?.slice(0, deadLetterStackLengthMax) : undefined;
    this.#causeCharacters += cause.length;
    this.#stackCharacters += stack?.length ?? 0;
    this.byOffset.set(offset, { cause, stack, ...(failure.target && { target: failure.target }) });
  }

  delete(offset: number): void {
    const { cause, stack = "" } = this.byOffset.get(offset)!;
    this.#causeCharacters -= cause.length;
    this.#stackCharacters -= stack.length;
    this.byOffset.delete(offset);
  }
}
