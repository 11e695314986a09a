// Parses and prints durations and sizes, for every flag, setting and position.

const unitMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};
const durationPart = /(\d+(?:\.\d+(?! *ms))?) *(ms|min|s|m|h|d|w) */gy;

/** Parses a duration such as `90s`, `1.5h` or `1h30m` into milliseconds. Every number needs a unit. */
export function parseDuration(text: string): number | undefined {
  if (text === "" || text.replaceAll(durationPart, "") !== "") return undefined;
  return Math.round(
    [...text.matchAll(durationPart)].reduce((sum, [, count, unit]) => sum + Number(count) * unitMs[unit!]!, 0),
  );
}

/** Parses a size such as `512B`, `1GB` (10^9) or `1.5GiB` into bytes. `1G` is ambiguous, and gives undefined. */
export function parseSize(text: string): number | undefined {
  if (/^\d+ *B$/i.test(text)) return Number.parseInt(text, 10);
  const [, count, prefix, binary] = /^(\d+(?:\.\d+)?) *([kmgt])(i)?b$/.exec(text.toLowerCase()) ?? [];
  if (prefix === undefined) return undefined;
  return Math.round(Number(count) * (binary === undefined ? 1000 : 1024) ** ("kmgt".indexOf(prefix) + 1));
}

const unitsByKind: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  ms: { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 },
  bytes: { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 },
};

/** Writes a duration or size in the largest unit that divides it, such as `30d`. */
export function withUnit(kind: string, value: number): string {
  const unit = Object.entries(unitsByKind[kind] ?? {}).find(([, factor]) => value > 0 && value % factor === 0);
  return unit === undefined ? String(value) : `${value / unit[1]}${unit[0]}`;
}

const proseUnits = Object.entries({ days: 86_400_000, hours: 3_600_000, minutes: 60_000, s: 1_000 });

/** Writes a duration for a message, without its sign, in the largest unit that rounds to 2 or more: `204 ms`, `8 days`. */
export function roundedDuration(durationMs: number): string {
  const countOf = (size: number) => Math.round(Math.abs(durationMs) / size);
  const [unit, size] = proseUnits.find(([, one]) => countOf(one) >= 2) ?? ["ms", 1];
  return `${countOf(size)} ${unit}`;
}
