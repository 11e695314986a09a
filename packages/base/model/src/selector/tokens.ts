// Splits a message selector into tokens.

import { ClusterError } from "../errors.ts";

export type Token =
  /** An operator, or a keyword in upper case. */
  | { readonly kind: "symbol"; readonly text: string }
  | { readonly kind: "name"; readonly text: string }
  | { readonly kind: "literal"; readonly text: string; readonly value: string | bigint | number | boolean };

const keywords = new Set(["AND", "OR", "NOT", "BETWEEN", "LIKE", "ESCAPE", "IN", "IS", "NULL"]);

const tokenPattern = new RegExp(
  [
    String.raw`\s+`,
    "'(?<string>(?:[^']|'')*)'",
    '"(?<quoted>(?:[^"]|"")+)"',
    String.raw`(?<float>(?:\d+\.\d*|\.\d+)(?:e[-+]?\d+)?|\d+e[-+]?\d+|\d+(?=[fd]))[fd]?`,
    String.raw`(?<integer>0x[\da-f]+|\d+)l?`,
    String.raw`(?<word>[\p{L}_$][\p{L}\p{N}_$]*)`,
    "(?<operator><>|!=|<=|>=|[-+*/%=<>(),])",
  ].join("|"),
  "iuy",
);

export function invalidSelector(reason: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", `the selector is invalid: ${reason}`);
}

export function tokensOf(selector: string): Token[] {
  const tokens: Token[] = [];
  for (let at = 0; at < selector.length;) {
    tokenPattern.lastIndex = at;
    const match = tokenPattern.exec(selector);
    if (match === null) throw invalidSelector(`cannot read ${JSON.stringify(selector.slice(at, at + 20))}`);
    const [text] = match;
    const { string, quoted, float, integer, word, operator } = match.groups!;
    at += text.length;
    if (string !== undefined) tokens.push({ kind: "literal", text, value: string.replaceAll("''", "'") });
    else if (quoted !== undefined) tokens.push({ kind: "name", text: quoted.replaceAll('""', '"') });
    else if (float !== undefined) tokens.push({ kind: "literal", text, value: Number(float) });
    else if (integer !== undefined) tokens.push({ kind: "literal", text, value: integerOf(integer) });
    else if (word !== undefined) tokens.push(wordToken(word));
    else if (operator !== undefined) tokens.push({ kind: "symbol", text: operator === "!=" ? "<>" : operator });
  }
  return tokens;
}

/** Parses a selector's integer literal. As in Java, a leading zero means octal. */
function integerOf(digits: string): bigint {
  const value = BigInt(/^0[0-7]+$/.test(digits) ? `0o${digits}` : digits);
  if (value > 2n ** 63n) throw invalidSelector(`${digits.slice(0, 30)} exceeds 64 bits`);
  return value;
}

function wordToken(text: string): Token {
  const upper = text.toUpperCase();
  if (upper === "TRUE" || upper === "FALSE") return { kind: "literal", text, value: upper === "TRUE" };
  return keywords.has(upper) ? { kind: "symbol", text: upper } : { kind: "name", text };
}
