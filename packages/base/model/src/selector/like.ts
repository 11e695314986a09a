// SQL's LIKE, in time linear in the text.

import { invalidSelector } from "./tokens.ts";

/** The part of a LIKE pattern between two `%`, as UTF-16 code units. Undefined stands for the wildcard `_`. */
type LikeSegment = (string | undefined)[];

/**
 * The longest part of a LIKE pattern between two `%` that may contain `_`. The shift-and search needs one bit per
 * character.
 */
const wildRunLengthMax = 31;

export function compileLike(pattern: string, escapeCharacter: string | undefined): (text: string) => boolean {
  const [first, ...middle] = runsOf(pattern, escapeCharacter) as [LikeSegment, ...LikeSegment[]];
  const last = middle.pop();
  if (last === undefined) return (text) => text.length === first.length && isAt(first, text, 0);
  const searches = middle.map(searchOf);
  return (text) => {
    const end = text.length - last.length;
    if (end < first.length || !isAt(first, text, 0) || !isAt(last, text, end)) return false;
    let at = first.length;
    for (const search of searches) {
      at = search(text, at);
      if (at > end) return false;
    }
    return true;
  };
}

function runsOf(pattern: string, escapeCharacter: string | undefined): LikeSegment[] {
  const runs: LikeSegment[] = [[]];
  for (let at = 0; at < pattern.length; at += 1) {
    const character = pattern[at]!;
    if (character === escapeCharacter) {
      if (++at === pattern.length) throw invalidSelector("a LIKE pattern ends with its escape character");
      runs.at(-1)!.push(pattern[at]!);
    } else if (character === "%") runs.push([]);
    else runs.at(-1)!.push(character === "_" ? undefined : character);
  }
  return runs;
}

function isAt(run: LikeSegment, text: string, start: number): boolean {
  return run.every((character, at) => character === undefined || character === text[start + at]);
}

/**
 * Compiles a search for one part of a LIKE pattern. The search returns where the first match at or after `start`
 * ends, or Infinity.
 */
function searchOf(run: LikeSegment): (text: string, start: number) => number {
  if (!run.includes(undefined)) {
    const literal = run.join("");
    return (text, start) => {
      const at = text.indexOf(literal, start);
      return at < 0 ? Number.POSITIVE_INFINITY : at + literal.length;
    };
  }
  if (run.length > wildRunLengthMax)
    throw invalidSelector(`a LIKE pattern has more than ${wildRunLengthMax} characters with a _ between two %`);
  const masks = new Map<string | undefined, number>();
  for (const [at, character] of run.entries()) masks.set(character, (masks.get(character) ?? 0) | (1 << at));
  const wild = masks.get(undefined)!;
  const whole = 1 << (run.length - 1);
  return (text, start) => {
    for (let at = start, matched = 0; at < text.length; at += 1) {
      matched = ((matched << 1) | 1) & (wild | (masks.get(text[at]) ?? 0));
      if ((matched & whole) !== 0) return at + 1;
    }
    return Number.POSITIVE_INFINITY;
  };
}
