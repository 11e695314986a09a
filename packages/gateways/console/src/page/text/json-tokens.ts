// Indents JSON without converting its values, so that large numbers and repeated names stay as written.

export interface JsonToken {
  readonly kind: "name" | "string" | "literal" | "sign";
  readonly text: string;
}

const tokenPattern = /"[^"\\]*(?:\\.[^"\\]*)*"(\s*:)?|\{\s*\}|\[\s*\]|[{}[\],]|[^\s{}[\],]+/g;
/**
 * The deepest indentation of JSON. Deeper levels are not indented further, which keeps the output linear in the
 * input.
 */
const indentLevelsMax = 20;

/**
 * Splits JSON text into indented tokens for highlighting.
 * @returns undefined if the text is not JSON.
 */
export function indentJson(text: string): readonly JsonToken[] | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let depth = 0;
  const newLine = (change: number) => {
    depth += change;
    return `\n${"  ".repeat(Math.min(depth, indentLevelsMax))}`;
  };
  return Array.from(text.matchAll(tokenPattern), ([token, colon]): JsonToken => {
    if (colon !== undefined) return { kind: "name", text: `${token.slice(0, -colon.length)}: ` };
    if (token[0] === '"') return { kind: "string", text: token };
    if (token === "{" || token === "[") return { kind: "sign", text: token + newLine(1) };
    if (token === "}" || token === "]") return { kind: "sign", text: newLine(-1) + token };
    if (token === ",") return { kind: "sign", text: token + newLine(0) };
    return /^[{[]/.test(token) ? { kind: "sign", text: token.replace(/\s/g, "") } : { kind: "literal", text: token };
  });
}
