// A table that renders long lists a page at a time.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { count } from "../text/format.ts";

export interface Column<Row> {
  readonly title: string;
  readonly isNumeric?: boolean;
  /** Makes the title a button that sorts by this key. */
  readonly sortKey?: string;
  cell(row: Row): ComponentChildren;
}

export function column<Row>(title: string, cell: (row: Row) => ComponentChildren): Column<Row> {
  return { title, cell };
}

/** A column that is aligned like numbers, for cells that are more than a formatted number. */
export function figureColumn<Row>(title: string, cell: (row: Row) => ComponentChildren): Column<Row> {
  return { title, isNumeric: true, cell };
}

export function numberColumn<Row>(
  title: string,
  value: (row: Row) => number | null | undefined,
  format = count,
): Column<Row> {
  return { title, isNumeric: true, cell: (row) => format(value(row)) };
}

export function sorted<Row>(sortKey: string, plain: Column<Row>): Column<Row> {
  return { ...plain, sortKey };
}

/** A table's sort order. The table only shows it; the parent component sorts the rows. */
export interface Sorting {
  readonly key: string;
  readonly isDescending: boolean;
  onChange(key: string, isDescending: boolean): void;
}

const pageRows = 100;

/** Renders rows as a table. On a narrow screen, a row's first cell stands above the others, which show their titles. */
export function Table<Row>({
  columns,
  rows,
  empty,
  sorting,
}: {
  columns: readonly Column<Row>[];
  rows: readonly Row[];
  empty?: ComponentChildren;
  sorting?: Sorting;
}) {
  const [wanted, setStart] = useState(0);
  if (rows.length === 0) return empty;
  const start = wanted < rows.length ? wanted : 0;
  const end = Math.min(rows.length, start + pageRows);
  return (
    <>
      <div class="scroller">
        <table class="stacking">
          <thead>
            <tr>
              {columns.map((one) => (
                <Heading key={one.title} column={one} sorting={sorting} />
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(start, end).map((row, at) => (
              <tr key={at}>
                {columns.map((one) => (
                  <td key={one.title} class={classOf(one)} data-title={one.title}>
                    {one.cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {rows.length > pageRows && (
        <Pager
          summary={`${count(start + 1)}–${count(end)} of ${count(rows.length)}`}
          moves={{
            Previous: start > 0 && (() => setStart(start - pageRows)),
            Next: end < rows.length && (() => setStart(end)),
          }}
        />
      )}
    </>
  );
}

const classOf = ({ isNumeric }: Column<never>) => (isNumeric ? "numeric" : undefined);

function Heading({ column, sorting }: { column: Column<never>; sorting: Sorting | undefined }) {
  const { title, sortKey, isNumeric = false } = column;
  if (sorting === undefined || sortKey === undefined) {
    return (
      <th scope="col" class={classOf(column)}>
        {title}
      </th>
    );
  }
  const isSorted = sorting.key === sortKey;
  const order = sorting.isDescending ? "descending" : "ascending";
  const sort = () => sorting.onChange(sortKey, isSorted ? !sorting.isDescending : isNumeric);
  return (
    <th scope="col" class={classOf(column)} aria-sort={isSorted ? order : undefined}>
      <button type="button" class="link sort" onClick={sort}>
        {title}
      </button>
    </th>
  );
}

/** A row of paging buttons. `moves` maps each button's label to its effect, or to false if it is disabled. */
export function Pager({
  summary,
  moves = {},
}: {
  summary: string;
  moves?: Readonly<Record<string, (() => void) | false>>;
}) {
  return (
    <footer class="pager">
      <span class="grow">{summary}</span>
      {Object.entries(moves).map(([label, move]) => (
        <button key={label} type="button" disabled={!move} onClick={move || undefined}>
          {label}
        </button>
      ))}
    </footer>
  );
}
