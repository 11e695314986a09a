// Formats a span of time for a person.

const units = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1_000],
] as const;

/** Formats a span of time, as in `250ms`, `12s`, `3m 5s` or `2d 4h`. A negative span, from clock skew, is `0ms`. */
export function age(ms: number): string {
  const at = units.findIndex(([, unitMs]) => ms >= unitMs);
  if (at < 0) return `${Math.max(0, Math.round(ms))}ms`;
  const [name, unitMs] = units[at]!;
  const [smallName, smallMs] = units[at + 1] ?? units[at]!;
  const rest = Math.floor((ms % unitMs) / smallMs);
  return `${Math.floor(ms / unitMs)}${name}${rest === 0 ? "" : ` ${rest}${smallName}`}`;
}
