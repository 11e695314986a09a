// Bounds the cost of `JSON.parse`, which grows with the number of values and cannot be done in steps.

/** Whether JSON text has more than `valuesMax` values, judged by the commas and opening brackets outside of strings. */
export function hasTooManyJsonValues(text: string, valuesMax: number): boolean {
  let values = 0;
  for (let at = 0; at < text.length && values <= valuesMax; at += 1) {
    const character = text[at];
    if (character === '"') at = closingQuoteOf(text, at);
    else if (character === "," || character === "[" || character === "{") values += 1;
  }
  return values > valuesMax;
}

/**
 * Finds the quote that ends a JSON string.
 * @returns the text's length if the string has no end.
 */
function closingQuoteOf(text: string, opening: number): number {
  for (let at = text.indexOf('"', opening + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text[at - backslashes - 1] === "\\") backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}
