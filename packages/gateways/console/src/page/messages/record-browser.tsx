// A table of records, and the details of the one that is open.

import type { Field, LogRecord } from "@varve/rest-api";
import type { ComponentChildren } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { preview } from "../text/fields.ts";
import { time } from "../text/format.ts";
import { RecordDetails } from "./record-details.tsx";

interface Row {
  readonly record: LogRecord;
  readonly note?: string;
}

interface BrowserProps {
  readonly rows: readonly Row[];
  /** Adds a column for the rows' notes. */
  readonly noteTitle?: string;
  /** The record that is open at first, as `partition:offset`. */
  readonly opened?: string | undefined;
  readonly empty: ComponentChildren;
  /** The table's footer. */
  readonly children?: ComponentChildren;
  /** Called when the user reaches for a row, which should then stay in place. */
  onHold?(): void;
}

const placeOf = ({ partition, offset }: LogRecord) => `${partition}:${offset}`;
const idOf = (record: LogRecord) => `${record.topic}/${placeOf(record)}`;

export function RecordBrowser({ rows, noteTitle, opened, empty, children, onHold }: BrowserProps) {
  const [open, setOpen] = useState(rows.find(({ record }) => placeOf(record) === opened));
  const body = useRef<HTMLTableSectionElement>(null);
  const openAt = rows.findIndex(({ record }) => open !== undefined && idOf(record) === idOf(open.record));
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
    const row = (event.target as Element).closest("tr");
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.key === "Escape") close();
    if (row === null || step === undefined) return;
    event.preventDefault();
    show(row.sectionRowIndex + step);
  };
  return (
    <section class={open ? "browser split" : "browser"} aria-label="Records" onKeyDown={onKeyDown}>
      <div class="card">
        {rows.length === 0 ? (
          empty
        ) : (
          <table class="records">
            <thead>
              <tr>
                <th class="time">Time (UTC)</th>
                <th class="partition numeric">Partition</th>
                <th class="offset numeric">Offset</th>
                <th class="key">Key</th>
                <th>Value</th>
                {noteTitle && <th class="note">{noteTitle}</th>}
              </tr>
            </thead>
            <tbody ref={body} onMouseDown={onHold} onFocusIn={onHold}>
              {rows.map((row, at) => (
                <tr key={idOf(row.record)} aria-current={at === openAt} onClick={() => show(at)}>
                  <Cells record={row.record} note={row.note} isTabStop={at === Math.max(0, openAt)} />
                </tr>
              ))}
            </tbody>
          </table>
        )}
        {children}
      </div>
      {open && <RecordDetails record={open.record} note={open.note} onClose={close} />}
    </section>
  );
}

/** Memoized, so that a tail formats only its new records. */
function Cells({ record, note, isTabStop }: { record: LogRecord; note: string | undefined; isTabStop: boolean }) {
  return useMemo(
    () => (
      <>
        <td class="muted">
          <span class="date">{time(record.timestamp).slice(0, -12)}</span>
          {time(record.timestamp).slice(-12)}
        </td>
        <td class="numeric">{record.partition}</td>
        <td class="numeric">
          <button
            type="button"
            class="link"
            tabIndex={isTabStop ? 0 : -1}
            aria-label={`Open record ${placeOf(record)}`}
          >
            {record.offset}
          </button>
        </td>
        <td class="key">{previewOf(record.key)}</td>
        <td>{previewOf(record.value)}</td>
        {note !== undefined && <td class="note">{previewOf(note)}</td>}
      </>
    ),
    [record, note, isTabStop],
  );
}

function previewOf(field: Field) {
  if (field === null) return <span class="muted">null</span>;
  return typeof field === "string" ? preview(field) : <span class="muted">{preview(field)}</span>;
}
