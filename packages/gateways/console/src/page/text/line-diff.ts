// Compares two texts line by line, by their longest common subsequence.

export interface DiffLine {
  readonly kind: "same" | "added" | "removed";
  readonly text: string;
}

/**
 * The largest comparison table of a line diff. Beyond it, all lines between the common start and end count as
 * replaced.
 */
const tableCellsMax = 4_000_000;

export function diffLines(before: readonly string[], after: readonly string[]): readonly DiffLine[] {
  const shorter = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shorter && before[head] === after[head]) head += 1;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail += 1;
  const middle = diffMiddle(before.slice(head, before.length - tail), after.slice(head, after.length - tail));
  return [...marked("same", after.slice(0, head)), ...middle, ...marked("same", after.slice(after.length - tail))];
}

function marked(kind: DiffLine["kind"], lines: readonly string[]): DiffLine[] {
  return lines.map((text) => ({ kind, text }));
}

function diffMiddle(before: readonly string[], after: readonly string[]): DiffLine[] {
  const width = after.length + 1;
  if (before.length * width > tableCellsMax) return [...marked("removed", before), ...marked("added", after)];
  // The length of the common subsequence of the lines from `old` and from `now` on.
  const table = new Uint16Array((before.length + 1) * width);
  const common = (old: number, now: number) => table[old * width + now]!;
  for (let old = before.length - 1; old >= 0; old -= 1) {
    for (let now = after.length - 1; now >= 0; now -= 1) {
      table[old * width + now] =
        before[old] === after[now]
          ? common(old + 1, now + 1) + 1
          : Math.max(common(old + 1, now), common(old, now + 1));
    }
  }
  const lines: DiffLine[] = [];
  let [old, now] = [0, 0];
  while (old < before.length && now < after.length) {
    const kind =
      before[old] === after[now] ? "same" : common(old + 1, now) >= common(old, now + 1) ? "removed" : "added";
    lines.push({ kind, text: kind === "added" ? after[now]! : before[old]! });
    if (kind !== "added") old += 1;
    if (kind !== "removed") now += 1;
  }
  return [...lines, ...marked("removed", before.slice(old)), ...marked("added", after.slice(now))];
}
