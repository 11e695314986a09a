// Builds the responses of a produce stream.

import { resultsPerResponseMax } from "../limits.ts";
import type { ProduceAnswer } from "./produce-codec.ts";

/** Splits responses into messages of bounded size. Yields at least one, to carry credit. */
export function* splitResponses(
  answers: readonly ProduceAnswer[],
): Generator<{ readonly answers: readonly ProduceAnswer[]; readonly isLast: boolean }> {
  let begin = 0;
  let results = 0;
  for (let index = 0; index < answers.length; index += 1) {
    const count = answers[index]!.results.length;
    if (results + count > resultsPerResponseMax && index > begin) {
      yield { answers: answers.slice(begin, index), isLast: false };
      begin = index;
      results = 0;
    }
    results += count;
  }
  yield { answers: begin === 0 ? answers : answers.slice(begin), isLast: true };
}
