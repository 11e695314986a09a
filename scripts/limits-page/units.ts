// Formats the values of docs/reference/limits.md.

export function count(value: number): string {
  return value.toLocaleString("en-US");
}

export function rate({ burst, perSecond }: { readonly burst: number; readonly perSecond: number }): string {
  return `${count(burst)}, then ${count(perSecond)} per second`;
}

export function size(bytes: number): string {
  return inLargestUnit(bytes, { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, B: 1 });
}

export function time(ms: number): string {
  return inLargestUnit(ms, { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000, ms: 1 });
}

/** Uses the first unit that divides the value, so nothing is rounded. */
function inLargestUnit(value: number, units: Readonly<Record<string, number>>): string {
  const [unit, factor] = Object.entries(units).find(([, factor]) => value % factor === 0)!;
  return `${count(value / factor)} ${unit}`;
}
