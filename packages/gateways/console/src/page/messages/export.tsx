// The dialog that downloads a range of records.

import type { RecordPage } from "@varve/rest-api";
import { useState } from "preact/hooks";
import { apiUrl, request } from "../api/request.ts";
import { url, withQuery } from "../api/url.ts";
import { cliPosition } from "../text/cli.ts";
import { celOf } from "../text/filter.ts";
import { plural, sentence } from "../text/format.ts";
import { Segmented, TextField, useFields } from "../ui/controls.tsx";
import { FormDialog } from "../ui/dialog.tsx";
import { Notice } from "../ui/states.tsx";
import { withZone } from "../ui/time.tsx";
import { positionHint, type Search, searchExample } from "./search-form.tsx";

const extensions = { "JSON lines": "jsonl", CSV: "csv" } as const;

export function Export({ topic, search }: { topic: string; search: Search }) {
  const { partition, key } = search;
  const [typed, bind] = useFields({ from: search.from === "end" ? "" : search.from, until: "", filter: search.filter });
  const range = { from: withZone(typed.from), until: withZone(typed.until), filter: celOf(typed.filter.trim()) };
  const [format, setFormat] = useState<keyof typeof extensions>("JSON lines");
  const pathOf = (more: object) => withQuery(url`/topics/${topic}/records`, { ...range, partition, key, ...more });
  const [checked, setChecked] = useState<{ path: string; warning: string }>();
  const warning = checked?.path === pathOf({}) ? checked.warning : undefined;
  const download = async () => {
    // A browser does not say why a download failed, and a file has no place for a warning, so a page is read first.
    // To the API, a read from the end is one of the newest records.
    const isFromEnd = /^(end|latest)$/.test(range.from);
    const page = isFromEnd ? undefined : await request<RecordPage>("GET", pathOf({}));
    // A read of one key scans only that key's records.
    if (page === undefined || (page.scanned === 0 && !page.more && key === ""))
      throw new Error("the range has no records; From must come before Until, and before the end");
    const noMatch =
      key !== "" && page.scanned === 0
        ? `no records with this key${page.more ? " so far" : ""}`
        : `no match in ${page.more ? "the first " : ""}${plural(page.scanned, "record")}`;
    const found = page.warning ?? (page.records.length === 0 ? noMatch : undefined);
    if (found !== undefined && warning === undefined) {
      setChecked({ path: pathOf({}), warning: found });
      return "stay";
    }
    const href = apiUrl(pathOf({ format: extensions[format], decode: format === "CSV" || undefined }));
    Object.assign(document.createElement("a"), { href, download: `${topic}.${extensions[format]}` }).click();
    return "close";
  };
  const flags = {
    from: cliPosition(range.from),
    until: cliPosition(range.until),
    partition,
    key,
    where: range.filter,
    format: "json",
  };
  return (
    <FormDialog
      title={`Export ${key && `key “${key}” in `}${partition && `partition ${partition} of `}${topic}`}
      submitLabel={warning === undefined ? "Download" : "Download anyway"}
      command={() => ({ path: "consume", args: [topic], flags })}
      onSubmit={download}
    >
      <div class="fields">
        <TextField label="From" placeholder="start" hint={positionHint()} {...bind("from")} />
        <TextField label="Until" placeholder="end" {...bind("until")} />
      </div>
      <TextField label="Search or filter" placeholder={searchExample} {...bind("filter")} />
      <Segmented label="File format" options={["JSON lines", "CSV"]} value={format} onChange={setFormat} />
      {warning !== undefined && <Notice tone="warn">{sentence(warning)}</Notice>}
    </FormDialog>
  );
}
