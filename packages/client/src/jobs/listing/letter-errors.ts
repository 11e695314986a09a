// Groups dead letters by their error.

import type { LetterPosition } from "../dead-letters/redrive.ts";
import type { PeekedJob } from "./peek.ts";

export interface DeadLetterError {
  /** Where the letters differ in a number or an id, it has "…". */
  readonly error: string;
  readonly lastTimeMs: number;
  /** As `redrive` and `discard` take them. */
  readonly letters: readonly LetterPosition[];
}

export interface DeadLetterErrors {
  /** The most frequent first. */
  readonly errors: readonly DeadLetterError[];
  /** False if there are more dead letters than one page holds. */
  readonly isComplete: boolean;
}

/** A word with a digit, such as an id, a port or a duration. */
const variable = /[\w-]{0,40}\d[\w-]*/g;
const errorLengthMax = 300;

export function groupByError(letters: readonly PeekedJob[]): DeadLetterError[] {
  const errorOf = ({ error = "" }: PeekedJob) => error.slice(0, errorLengthMax).split("\n")[0]!;
  const patternOf = (letter: PeekedJob) => errorOf(letter).replace(variable, "…");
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
