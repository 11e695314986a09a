// Finds the column or field that a flag names.

/**
 * Finds `wanted` in a list of names. Returns the index of the last exact match, or else of the only name that
 * differs just in case, padding or Unicode form, or else -1.
 */
export function indexOfName(names: readonly string[], wanted: string): number {
  const exact = names.lastIndexOf(wanted);
  if (exact >= 0) return exact;
  const folded = names.map(fold);
  const first = folded.indexOf(fold(wanted));
  return first === folded.lastIndexOf(fold(wanted)) ? first : -1;
}

function fold(name: string): string {
  return name.trim().normalize().toLowerCase();
}
