// Splits an inline command into words, with the quoting rules of redis-cli.

import { FrameError } from "@varve/listener";

const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", a: "\x07" };

function isSpace(character: string | undefined): boolean {
  return character === " " || (character !== undefined && character >= "\t" && character <= "\r");
}

/**
 * Splits an inline command into its words.
 * @throws {FrameError} if a quote is not closed, or is closed in the middle of a word.
 */
export function splitInline(line: string): string[] {
  const words: string[] = [];
  for (let at = 0; at < line.length;) {
    if (isSpace(line[at])) {
      at += 1;
      continue;
    }
    const start = at;
    while (at < line.length && !isSpace(line[at]) && line[at] !== '"' && line[at] !== "'") at += 1;
    const plain = line.slice(start, at);
    const quoted = at < line.length && !isSpace(line[at]) ? readQuoted(line, at) : { text: "", end: at };
    words.push(plain + quoted.text);
    at = quoted.end;
  }
  return words;
}

function readQuoted(line: string, start: number): { text: string; end: number } {
  const quote = line[start];
  let text = "";
  for (let at = start + 1; at < line.length; at += 1) {
    if (line[at] === quote) {
      if (at + 1 < line.length && !isSpace(line[at + 1])) break;
      return { text, end: at + 1 };
    }
    const next = line[at + 1];
    if (line[at] !== "\\" || next === undefined || (quote === "'" && next !== "'")) {
      text += line[at];
    } else if (next === "x" && /^[0-9a-f]{2}$/i.test(line.slice(at + 2, at + 4))) {
      text += String.fromCharCode(Number.parseInt(line.slice(at + 2, at + 4), 16));
      at += 3;
    } else {
      text += escapes[next] ?? next;
      at += 1;
    }
  }
  throw new FrameError("unbalanced quotes in request");
}
