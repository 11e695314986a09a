// Prints numbers for the reference pages as a user would write them.

const unitsByKind: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  ms: { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 },
  bytes: { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 },
};

/** Writes a duration or size in the largest unit that divides it, such as `30d`. */
export function withUnit(kind: string, value: number): string {
  const unit = Object.entries(unitsByKind[kind] ?? {}).find(([, factor]) => value > 0 && value % factor === 0);
  return unit === undefined ? String(value) : `${value / unit[1]}${unit[0]}`;
}
