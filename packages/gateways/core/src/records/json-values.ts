// Bounds the cost of `JSON.parse`, which grows with the number of values and cannot be done in steps.

import { closingQuote } from "@varve/record";

/** Whether JSON text has more than `valuesMax` values, judged by the commas and opening brackets outside of strings. */
export function hasTooManyJsonValues(text: string, valuesMax: number): boolean {
  let values = 0;
  for (let at = 0; at < text.length && values <= valuesMax; at += 1) {
    const character = text[at];
    if (character === '"') at = closingQuote(text, at);
    else if (character === "," || character === "[" || character === "{") values += 1;
  }
  return values > valuesMax;
}
