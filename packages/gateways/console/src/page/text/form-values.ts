// Parses the text of form fields.

/** Parses lines of `name=value`, and trims both. @throws if a line has no name. */
export function pairsOf(text: string): [string, string][] {
  return headersOf(text).map(([name, value]) => [name, value.trim()]);
}

/** Like `pairsOf`, but a value keeps its white space, since it is a record's data. */
export function headersOf(text: string): [string, string][] {
  const lines = text.split("\n").filter((line) => line.trim() !== "");
  return lines.map((line) => {
    const at = line.indexOf("=");
    if (at < 1) throw new Error(`expected name=value, got ${JSON.stringify(line)}`);
    return [line.slice(0, at).trim(), line.slice(at + 1)];
  });
}

export function optionalNumber(text: string): number | undefined {
  return text === "" ? undefined : Number(text);
}
