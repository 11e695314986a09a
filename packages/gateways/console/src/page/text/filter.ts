// Tells a CEL filter from plain text, and turns plain text into a filter.

const variable = String.raw`(?:key|value|text|keyText|valueText|headers|partition|offset|timestamp)\b`;
/**
 * Recognizes a typed filter as CEL: it has a variable with a field, an index or an operator, or as an argument or
 * a right operand.
 */
const celSigns = new RegExp(
  String.raw`(?:^|[\s(!&|])${variable}\s*(?:\.[a-zA-Z?]|\[|[=!]=|[<>%]|\sin\s|[-+*/].*(?:[=!]=|[<>]=?\s))|(?:\w\(|[=!]=|[<>]=?\s|\sin\s)\s*${variable}`,
);

/**
 * Returns the plain text that a typed record filter searches for, without enclosing quotes. Undefined if the
 * filter is CEL, or nothing was typed.
 */
export function plainTextOf(typed: string): string | undefined {
  const quoted = /^"([^"]+)"$/.exec(typed)?.[1];
  return quoted ?? (typed === "" || celSigns.test(typed) ? undefined : typed);
}

/**
 * Converts a typed filter to CEL. Plain text matches anywhere in the key or the value, as their schemas decode them,
 * ignoring the case of ASCII letters.
 */
export function celOf(typed: string): string {
  const text = plainTextOf(typed);
  if (text === undefined) return typed;
  const literal = JSON.stringify(text.replace(/[A-Z]/g, (letter) => letter.toLowerCase()));
  return `keyText.lowerAscii().contains(${literal}) || valueText.lowerAscii().contains(${literal})`;
}
