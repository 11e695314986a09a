// Prepares rows that have no id of their own for `pageOf`.

export function sortedBy<Row>(
  rows: readonly Row[],
  idOf: (row: Row) => string,
): readonly { readonly id: string; readonly row: Row }[] {
  return rows.map((row) => ({ id: idOf(row), row })).sort((one, other) => (one.id < other.id ? -1 : 1));
}
