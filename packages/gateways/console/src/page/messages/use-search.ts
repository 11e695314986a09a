// Continues a search until it has a match, since the node scans only so much for one page.

import type { RecordPage } from "@varve/rest-api";
import { useEffect, useState } from "preact/hooks";
import { useResource } from "../api/use-resource.ts";

/** Follows the cursor `link` from an empty page while `isWanted`, and returns the pages that it has read as one. */
export function useSearch(
  first: RecordPage | undefined,
  link: "cursor" | "previous",
  pathOf: (cursor: string) => string,
  isWanted: boolean,
) {
  const [joined, setJoined] = useState({ first, page: first });
  const page = joined.first === first ? joined.page : first;
  const isSearching = isWanted && page?.more === true && page.records.length === 0;
  const { data: next, problem } = useResource<RecordPage>(isSearching ? pathOf(page[link]) : undefined);
  useEffect(() => {
    if (next === undefined || page === undefined) return;
    const { records, more, scanned, [link]: cursor } = next;
    setJoined({ first, page: { ...next, ...page, records, more, scanned: page.scanned + scanned, [link]: cursor } });
  }, [next]);
  return { page, problem, isSearching };
}
