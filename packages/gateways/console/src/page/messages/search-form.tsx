// The position, partition, key and filter of a topic's messages.

import { useLayoutEffect, useMemo } from "preact/hooks";
import { setQuery } from "../shell/router.ts";
import { Form, SelectField, TextField, useFields } from "../ui/controls.tsx";
import { isUtc, withZone } from "../ui/time.tsx";

/** The fields of the record search form. Empty ones mean the newest records, all partitions and keys, and no filter. */
export type Search = Readonly<Record<"from" | "partition" | "key" | "filter", string>>;

/** Clears the parameters that lead from a search to one of its pages or records. */
export const firstPage = { newer: undefined, older: undefined, before: undefined, record: undefined };

export const positionHint = (offsets = "offsets such as 0:17,2:40, "): string =>
  `start, end, an offset, ${offsets}-2h or a ${isUtc.value ? "UTC" : "local"} time.`;
export const filterExample = 'value.total > 100 && text.contains("EUR")';

export const searchExample = "Text in the key or value, or CEL: value.total > 100";

/** `onApply` is called for an unchanged search too. */
export function SearchForm(props: { search: Search; partitionCount: number; onApply(): void }) {
  const { search, partitionCount } = props;
  const [typed, bind, setTyped] = useFields(search);
  useLayoutEffect(() => setTyped(search), [search.from, search.key, search.filter]);
  const partitions = useMemo(
    () => Array.from({ length: partitionCount }, (_, partition) => String(partition)),
    [partitionCount],
  );
  const apply = (partition: string) => {
    setQuery({ ...firstPage, from: withZone(typed.from), key: typed.key, filter: typed.filter.trim(), partition });
    props.onApply();
  };
  return (
    <Form class="search-form" onSubmit={() => apply(search.partition)}>
      <TextField label="Jump to" placeholder="start, 42, -2h, 2026-05-01" {...bind("from")} />
      <SelectField label="Partition" options={partitions} value={search.partition} onChange={apply} />
      <TextField label="Exact key" type="search" {...bind("key")} />
      <TextField label="Search or filter" type="search" placeholder={searchExample} {...bind("filter")} />
      <button type="submit">Apply</button>
    </Form>
  );
}
