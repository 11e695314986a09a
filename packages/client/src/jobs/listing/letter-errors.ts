// Groups dead letters by their error.

import type { LetterPosition } from "../dead-letters/redrive.ts";
import type { PeekedJob } from "./peek.ts";

export interface DeadLetterError {
  /**
   * The first line of the error that these dead letters share. If their texts differ, numbers and ids
   * are replaced by "…".
   */
  readonly error: string;
  /** When the newest dead letter with this error was written, in milliseconds since the Unix epoch. */
  readonly lastTimeMs: number;
  /** The positions of the dead letters with this error, in the form that `redrive` and `discard` take. */
  readonly letters: readonly LetterPosition[];
}

export interface DeadLetterErrors {
  /** The distinct errors of the dead letters, the most frequent first. */
  readonly errors: readonly DeadLetterError[];
  /** Whether all dead letters were read. False if there are more than 1,000, or more than 16 MiB. */
  readonly isComplete: boolean;
}

/**
 * Matches the words of an error message that vary between jobs: any with a digit, such as an id, a port
 * or a duration. It captures a status or an error code, which names the failure and so is kept.
 */
const variable =
  /\b((?:HTTP(?:\/[\d.]+)?|status(?:[ _]?code)?|code|responded with)["':= (]{1,4}\d{1,5}\b)|[\w-]{0,40}\d[\w-]*/gi;
const errorLengthMax = 300;

export function groupByError(letters: readonly PeekedJob[]): DeadLetterError[] {
  const errorOf = ({ error = "" }: PeekedJob) => error.slice(0, errorLengthMax).split("\n")[0]!;
  const patternOf = (letter: PeekedJob) => errorOf(letter).replace(variable, (_, code?: string) => code ?? "…");
  const groups = Array.from(Map.groupBy(letters, (letter) => patternOf(letter)).values(), (alike) => {
    const last = alike.reduce((latest, letter) =>
      letter.record.timestamp >= latest.record.timestamp ? letter : latest,
    );
    const positions = alike.map(({ record: { partition, offset } }) => ({ partition, offset }));
    return {
      error: alike.every((letter) => errorOf(letter) === errorOf(last)) ? errorOf(last) : patternOf(last),
      lastTimeMs: last.record.timestamp,
      letters: positions,
    };
  });
  return groups.sort((one, other) => other.letters.length - one.letters.length);
}
