// Pages of a listing. A page token is the last name of the previous page.

import type { Listing, Named, NamedRegistry } from "@varve/gateway";
import { invalidArgument } from "../errors.ts";
import { pageSizeDefault, pageSizeMax } from "../limits.ts";
import type { Call } from "./registries.ts";

export interface PageRequest {
  readonly prefix: string;
  readonly pageSize: number;
  readonly pageToken: string;
}

export interface PageQuery<Attributes> extends PageRequest {
  readonly matches?: (entry: Named<Attributes>) => boolean;
}

export interface Page<Entry> {
  readonly entries: readonly Entry[];
  /** The token that requests the next page. Empty after the last page. */
  readonly nextPageToken: string;
}

/** Lists one page of the resources that the caller may describe. */
export function listPage<Attributes>(
  registry: NamedRegistry<Attributes>,
  { caller, signal }: Call,
  query: PageQuery<Attributes>,
): Promise<Page<Named<Attributes>>> {
  return pageOf(query, (after) => registry.list(caller, { prefix: query.prefix, after }, signal), query.matches);
}

export async function pageOf<Entry extends { readonly name: string }>(
  { prefix, pageSize, pageToken }: PageRequest,
  listAfter: (name: string | undefined) => Promise<Listing<Entry>>,
  matches: (entry: Entry) => boolean = () => true,
): Promise<Page<Entry>> {
  const size = pageSizeOf(pageSize);
  if (pageToken !== "" && !(pageToken.startsWith(prefix) && /^projects\/[!-~]{1,600}$/.test(pageToken)))
    throw invalidArgument("page_token does not belong to this listing");
  const entries: Entry[] = [];
  for (let after = pageToken || undefined; ;) {
    const { items, more } = await listAfter(after);
    for (const entry of items.filter(matches)) {
      if (entries.length === size) return { entries, nextPageToken: entries.at(-1)!.name };
      entries.push(entry);
    }
    if (!more) return { entries, nextPageToken: "" };
    after = items.at(-1)!.name;
  }
}

export function pageSizeOf(requested: number): number {
  if (requested < 0) throw invalidArgument("page_size must not be negative");
  return Math.min(requested || pageSizeDefault, pageSizeMax);
}
