// Parses JSON without rounding 64-bit integers.

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"?|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/g;
const firstPlaceholder = 2 ** 53;

/**
 * Parses JSON without rounding. An integer beyond the safe range becomes a bigint. Node 20 gives a reviver no
 * source text, so every such number is set aside first and replaced by a placeholder from that range.
 * @param convert replaces each object and array.
 * @param staysNumber selects the large integers that become numbers all the same.
 * @throws {SyntaxError}
 */
export function parseJsonExactly(
  text: string,
  convert?: (object: object) => unknown,
  staysNumber?: (digits: string) => boolean,
): unknown {
  if (convert === undefined && !mayHaveLargeInteger(text)) return JSON.parse(text);
  const largeNumbers = new Map<unknown, bigint | number>();
  const replaced = text.replace(stringOrNumber, (token) => {
    if (token.startsWith('"') || Math.abs(Number(token)) < firstPlaceholder) return token;
    const placeholder = firstPlaceholder + 2 * largeNumbers.size;
    largeNumbers.set(placeholder, /^-?\d+$/.test(token) && !staysNumber?.(token) ? BigInt(token) : Number(token));
    return ` ${placeholder} `;
  });
  return JSON.parse(replaced, (_key, value: unknown) => {
    if (typeof value === "number") return largeNumbers.get(value) ?? value;
    return convert !== undefined && typeof value === "object" && value !== null ? convert(value) : value;
  });
}

/**
 * Whether JSON text may hold an integer beyond the safe range. A fast search for long runs of digits comes first;
 * a second rules out those in fractions and in most strings.
 */
function mayHaveLargeInteger(text: string): boolean {
  return hasDigitRun(text, 16) && /(?:^|[\s:,[])-?\d{16}/.test(text);
}

/**
 * Whether the text has `length` consecutive digits. It checks each window from its end, so most characters are
 * never read.
 */
function hasDigitRun(text: string, length: number): boolean {
  for (let start = 0; start + length <= text.length;) {
    let at = start + length - 1;
    while (at >= start && isDigit(text.charCodeAt(at))) at -= 1;
    if (at < start) return true;
    start = at + 1;
  }
  return false;
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}
