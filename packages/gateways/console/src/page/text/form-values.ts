// Parses the text of form fields.

/** Parses lines of `name=value`. @throws if a line has no name. */
export function pairsOf(text: string): [string, string][] {
  const lines = text.split("\n").filter((line) => line.trim() !== "");
  return lines.map((line) => {
    const at = line.indexOf("=");
    if (at < 1) throw new Error(`expected name=value, got ${JSON.stringify(line)}`);
    return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
  });
}

export function optionalNumber(text: string): number | undefined {
  return text === "" ? undefined : Number(text);
}
