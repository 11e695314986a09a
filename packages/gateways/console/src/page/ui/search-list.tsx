// A list that the node searches and pages.

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { type Query, withQuery } from "../api/url.ts";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { setQuery, useRoute } from "../shell/router.ts";
import { plural } from "../text/format.ts";
import { Card } from "./page.tsx";
import { Empty, Loaded } from "./states.tsx";
import { type Column, Pager, type Sorting, Table } from "./table.tsx";
import { usePages } from "./use-pages.ts";

type Listing<Row> = Readonly<Record<`${string}s`, readonly Row[]>> & {
  readonly total: number;
  readonly next: string | null;
};

export interface SearchListProps<Row> {
  /** The kind of resource to list. Its plural is both the API path and the response's field. */
  readonly kind: string;
  /** What the page calls a row, if not `kind`. */
  readonly noun?: string;
  readonly columns: readonly Column<Row>[];
  /** The text for an empty list, which says how to create the first item. */
  readonly emptyHint: string;
  readonly query?: Query;
  /** The initial sort order. By default the list is sorted by its first column. */
  readonly order?: { readonly sort: string; readonly descending?: "true" };
  /** More controls beside the search box. */
  readonly children?: ComponentChildren;
}

const limit = 50;
const typingMs = 150;

export function SearchList<Row>({
  kind,
  noun = kind,
  columns,
  emptyHint,
  query,
  order,
  children,
}: SearchListProps<Row>) {
  const { search = "", ...chosen } = useRoute().query;
  const { sort, descending } = chosen.sort === undefined && order !== undefined ? order : chosen;
  const { after, movesTo } = usePages();
  const resource = useResource<Listing<Row>>(
    withQuery(`/${kind}s`, { ...query, search, sort, descending, after, limit }),
    slowPollMs,
  );
  const sorting: Sorting = {
    key: sort ?? columns[0]!.sortKey ?? "",
    isDescending: descending === "true",
    onChange: (key, isDescending) => setQuery({ sort: key, descending: isDescending, after: undefined }),
  };
  // The last rows stay while the next load, so that typing does not flicker.
  const last = useRef(resource.data);
  if (resource.data !== undefined || resource.problem !== undefined) last.current = resource.data;
  return (
    <>
      <div class="row">
        <SearchBox label={`Search ${noun}s`} search={search} />
        {children}
      </div>
      <Card>
        <Loaded resource={{ ...resource, data: last.current }}>
          {({ total, next, [`${kind}s` as const]: rows }) => (
            <>
              <Table
                columns={columns}
                rows={rows ?? []}
                sorting={sorting}
                empty={
                  search ? (
                    <Empty title={`No ${noun} matches “${search}”`} />
                  ) : (
                    <Empty title={`No ${noun}s to show`}>{emptyHint}</Empty>
                  )
                }
              />
              {total > 0 && <Pager summary={plural(total, noun)} moves={movesTo(next)} />}
            </>
          )}
        </Loaded>
      </Card>
    </>
  );
}

function SearchBox({ label, search }: { label: string; search: string }) {
  const [typed, setTyped] = useState<string>();
  useEffect(() => {
    if (typed === undefined) return;
    const timer = setTimeout(() => {
      setQuery({ search: typed, after: undefined }, "replace");
      setTyped(undefined);
    }, typingMs);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <input
      class="search"
      type="search"
      aria-label={label}
      placeholder={label}
      value={typed ?? search}
      onInput={(event) => setTyped(event.currentTarget.value)}
    />
  );
}
