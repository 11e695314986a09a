// Selects topics by name: alternatives between commas or bars, in which `*` and `.*` stand for any text, and a
// leading `!` excludes. Matching never backtracks.

const lengthMax = 4_096;

export function topicPatternProblem(pattern: string): string | undefined {
  if (pattern.length <= lengthMax && pattern.split(/[,|]/).every((part) => /^!?[\w.*-]+$/.test(part))) return undefined;
  return "a topic pattern is a list of names such as orders,logs-*,!logs-debug, where * stands for any text and ! excludes";
}

export function topicMatcher(pattern: string): (name: string) => boolean {
  const { included = [], excluded = [] } = Object.groupBy(pattern.split(/[,|]/), (part) =>
    part.startsWith("!") ? "excluded" : "included",
  );
  const piecesOf = (part: string) => part.replace("!", "").split(/\.?\*/);
  const [wanted, unwanted] = [(included.length > 0 ? included : ["*"]).map(piecesOf), excluded.map(piecesOf)];
  return (name) => wanted.some((pieces) => matches(pieces, name)) && !unwanted.some((pieces) => matches(pieces, name));
}

/**
 * Whether `name` matches a pattern with wildcards.
 * @param pieces the texts between the wildcards.
 */
function matches(pieces: readonly string[], name: string): boolean {
  if (pieces.length === 1) return name === pieces[0];
  if (!name.startsWith(pieces[0]!)) return false;
  let at = pieces[0]!.length;
  for (const piece of pieces.slice(1, -1)) {
    const found = name.indexOf(piece, at);
    if (found < 0) return false;
    at = found + piece.length;
  }
  return name.slice(at).endsWith(pieces.at(-1)!);
}
