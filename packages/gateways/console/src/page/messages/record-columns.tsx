// The columns of a topic's messages.

import type { LogRecord } from "@varve/rest-api";
import { useTimeFormat, ZoneSwitch } from "../ui/time.tsx";
import { Preview, placeOf, type RecordColumn } from "./record-table.tsx";

export const recordColumns: readonly RecordColumn<LogRecord>[] = [
  { name: "time", title: <ZoneSwitch />, cell: ({ timestamp }) => <Timestamp ms={timestamp} /> },
  { name: "partition", title: "Partition", cell: ({ partition }) => partition },
  {
    name: "offset",
    title: "Offset",
    cell: (record, opener) => opener(record.offset, `Open record ${placeOf(record)}`),
  },
  { name: "key", title: "Key", cell: ({ key, decoded }) => <Preview field={decoded?.key ?? key} /> },
  { name: "value", title: "Value", cell: ({ value, decoded }) => <Preview field={decoded?.value ?? value} isValue /> },
];

/** Shows a record's timestamp. The date is hidden where space is short. */
export function Timestamp({ ms }: { ms: number }) {
  const text = useTimeFormat()(ms);
  return (
    <>
      <span class="date">{text.slice(0, -12)}</span>
      {text.slice(-12)}
    </>
  );
}
