// A table of records or jobs, and the details of the one that is open.

import type { Field, LogRecord } from "@varve/rest-api";
import type { ComponentChildren } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { isBinary, preview } from "../text/fields.ts";

export interface RecordColumn<Row> {
  /** The cells' class, which sets their width, and their place on a narrow screen. */
  readonly name: string;
  readonly title: ComponentChildren;
  /**
   * Renders the column's cell for a row. `opener` wraps a text in the button that opens the row; one column must
   * use it.
   */
  cell(row: Row, opener: (text: ComponentChildren, label: string) => ComponentChildren): ComponentChildren;
}

interface TableProps<Row> {
  readonly rows: readonly Row[];
  /**
   * The table's columns. A row renders again only if it or this array changes, so that a live tail formats only
   * its new records.
   */
  readonly columns: readonly RecordColumn<Row>[];
  readonly noun: "record" | "job";
  /** The row that is open at first, as `partition:offset`. */
  readonly opened?: string | undefined;
  readonly empty: ComponentChildren;
  /** The table's footer. */
  readonly children?: ComponentChildren;
  recordOf(row: Row): LogRecord;
  /**
   * Renders the details of the open row.
   * @param isListed false once the row has left the table.
   */
  details(row: Row, close: () => void, isListed: boolean): ComponentChildren;
  /** Called when the user is about to interact with a row, so that the rows should stop moving. */
  onHold?(): void;
}

export const placeOf = ({ partition, offset }: LogRecord): string => `${partition}:${offset}`;
export const idOf = (record: LogRecord): string => `${record.topic}/${placeOf(record)}`;

export function RecordTable<Row>(props: TableProps<Row>) {
  const { rows, columns, noun, opened, empty, children, recordOf, details, onHold } = props;
  const [open, setOpen] = useState(rows.find((row) => placeOf(recordOf(row)) === opened));
  const body = useRef<HTMLTableSectionElement>(null);
  const openAt = open === undefined ? -1 : rows.findIndex((row) => idOf(recordOf(row)) === idOf(recordOf(open)));
  const focus = (at: number) => body.current?.rows[at]?.querySelector("button")?.focus();
  const show = (at: number) => {
    if (rows[at] === undefined) return;
    setOpen(rows[at]);
    focus(at);
  };
  const close = () => {
    setOpen(undefined);
    focus(openAt);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const target = event.target as Element;
    if (target.closest("dialog") !== null) return;
    const row = target.closest("tr");
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.key === "Escape") close();
    if (row === null || step === undefined) return;
    event.preventDefault();
    show(row.sectionRowIndex + step);
  };
  const onClick = (at: number) => (event: Event) => (event.target as Element).closest(".select") ?? show(at);
  return (
    <section class={open ? "browser split" : "browser"} aria-label={`List of ${noun}s`} onKeyDown={onKeyDown}>
      <div class="card">
        {rows.length === 0 ? (
          empty
        ) : (
          <table class={`records ${noun}-rows`}>
            <thead>
              <tr>
                {columns.map(({ name, title }) => (
                  <th key={name} scope="col" class={name}>
                    {title}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody ref={body} onMouseDown={onHold} onFocusIn={onHold}>
              {rows.map((row, at) => (
                <tr key={idOf(recordOf(row))} aria-current={at === openAt} onClick={onClick(at)}>
                  <Cells row={row} columns={columns} isTabStop={at === Math.max(0, openAt)} />
                </tr>
              ))}
            </tbody>
          </table>
        )}
        {children}
      </div>
      {open && details(rows[openAt] ?? open, close, openAt >= 0)}
    </section>
  );
}

function Cells<Row>(props: { row: Row; columns: readonly RecordColumn<Row>[]; isTabStop: boolean }) {
  const { row, columns, isTabStop } = props;
  return useMemo(() => {
    const opener = (text: ComponentChildren, label: string) => (
      <button type="button" class="link" tabIndex={isTabStop ? 0 : -1} aria-label={label}>
        {text}
      </button>
    );
    return (
      <>
        {columns.map(({ name, cell }) => (
          <td key={name} class={name}>
            {cell(row, opener)}
          </td>
        ))}
      </>
    );
  }, [row, columns, isTabStop]);
}

/** Shows a field in one line. Null is a badge, so that no text looks like it. */
export function Preview({ field, isValue }: { field: Field; isValue?: boolean }) {
  if (field === null) return <span class="badge">{isValue ? "tombstone" : "none"}</span>;
  return isBinary(field) ? <span class="muted">{preview(field)}</span> : preview(field);
}
