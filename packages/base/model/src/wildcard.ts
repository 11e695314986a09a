// Matches text against a pattern in which `*` stands for any characters.

/**
 * Compiles a pattern in which each `*` matches any text. The earliest place of each part is the best, so matching
 * never backtracks.
 */
export function wildcard(pattern: string): (text: string) => boolean {
  const [first = "", ...parts] = pattern.split("*");
  const last = parts.pop();
  if (last === undefined) return (text) => text === first;
  return (text) => {
    let at = text.startsWith(first) ? first.length : -1;
    for (const part of parts) {
      at = at < 0 ? at : text.indexOf(part, at);
      if (at < 0) return false;
      at += part.length;
    }
    return at >= 0 && at + last.length <= text.length && text.endsWith(last);
  };
}
