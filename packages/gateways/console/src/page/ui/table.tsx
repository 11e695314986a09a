// A table that renders long lists a page at a time.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { count } from "../text/format.ts";

export interface Column<Row> {
  readonly title: string;
  readonly isNumeric?: boolean;
  cell(row: Row): ComponentChildren;
}

export function column<Row>(title: string, cell: (row: Row) => ComponentChildren): Column<Row> {
  return { title, cell };
}

export function numberColumn<Row>(
  title: string,
  value: (row: Row) => number | null | undefined,
  format = count,
): Column<Row> {
  return { title, isNumeric: true, cell: (row) => format(value(row)) };
}

const pageRows = 100;

export function Table<Row>({
  columns,
  rows,
  empty,
}: {
  columns: readonly Column<Row>[];
  rows: readonly Row[];
  empty?: ComponentChildren;
}) {
  const [wanted, setStart] = useState(0);
  if (rows.length === 0) return empty;
  const start = wanted < rows.length ? wanted : 0;
  const end = Math.min(rows.length, start + pageRows);
  const classOf = ({ isNumeric }: Column<Row>) => (isNumeric ? "numeric" : undefined);
  return (
    <>
      <div class="scroller">
        <table>
          <thead>
            <tr>
              {columns.map((one) => (
                <th key={one.title} scope="col" class={classOf(one)}>
                  {one.title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(start, end).map((row, at) => (
              <tr key={at}>
                {columns.map((one) => (
                  <td key={one.title} class={classOf(one)}>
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

/** `moves` maps each button's label to its effect, or to false if it is disabled. */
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
