// Takes valid JSON apart as text. Parsing and printing it would round numbers and reorder keys.

/** Splits JSON into the source text of an array's elements, or of an object's names and values in turn. */
export function partsOf(json: string): readonly string[] {
  const parts: string[] = [];
  let start = 1;
  let depth = 0;
  for (let at = 1; at < json.length - 1; at += 1) {
    const character = json[at];
    if (character === '"') at = closingQuote(json, at);
    else if (character === "{" || character === "[") depth += 1;
    else if (character === "}" || character === "]") depth -= 1;
    else if (depth === 0 && (character === "," || character === ":")) {
      parts.push(json.slice(start, at).trim());
      start = at + 1;
    }
  }
  const last = json.slice(start, -1).trim();
  if (last !== "") parts.push(last);
  return parts;
}

/** Returns a JSON object's members in order, including repeated names. Empty for other JSON. */
export function membersOf(json: string): readonly (readonly [name: string, source: string])[] {
  const parts = json[0] === "{" ? partsOf(json) : [];
  const members: [string, string][] = [];
  for (let at = 0; at < parts.length; at += 2) members.push([unquote(parts[at]!), parts[at + 1]!]);
  return members;
}

export function unquote(jsonString: string): string {
  return jsonString.includes("\\") ? JSON.parse(jsonString) : jsonString.slice(1, -1);
}

/** Removes the white space between the tokens of JSON text. */
export function compact(json: string): string {
  let result = "";
  let start = 0;
  for (let at = 0; at < json.length; at += 1) {
    if (json[at] === '"') at = closingQuote(json, at);
    else if (json.charCodeAt(at) <= 32) {
      result += json.slice(start, at);
      start = at + 1;
    }
  }
  return result + json.slice(start);
}

/** Quotes the start of a piece of input for a message. */
export function excerpt(text: string): string {
  return JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}…` : text);
}

/** Finds the quote that ends a JSON string. Returns the text's length if the string has no end. */
export function closingQuote(text: string, opening: number): number {
  for (let at = text.indexOf('"', opening + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text[at - backslashes - 1] === "\\") backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}
