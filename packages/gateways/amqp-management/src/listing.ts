// Filters, sorts and pages a listing by RabbitMQ's query parameters, and keeps the `columns` of a response.

import { compilePattern } from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import { forEachInSlices } from "@varve/runtime";
import { type Call, flagOf } from "./call.ts";
import { columnsMax, defaultPageSize, listedItemsMax, pageSizeMax } from "./limits.ts";

export const pageParameters: readonly string[] = ["page", "page_size", "pagination"];
export const listingParameters: readonly string[] = [...pageParameters, "name", "use_regex", "sort", "sort_reverse"];

export interface Range {
  /** The requested page number, starting at 1. Undefined if the whole listing is requested. */
  readonly page: number | undefined;
  readonly skip: number;
  readonly limit: number;
}

/** Reads the paging parameters of a request. As on RabbitMQ, `page` alone decides whether a listing has pages. */
export function rangeOf({ query }: Call): Range {
  if (!query.has("page")) return { page: undefined, skip: 0, limit: listedItemsMax };
  const [page, limit] = [Number(query.get("page")), Number(query.get("page_size") ?? defaultPageSize)];
  if (!Number.isSafeInteger(page) || page < 1 || !Number.isInteger(limit) || limit < 1 || limit > pageSizeMax)
    throw new RestError(400, `page must be at least 1, and page_size from 1 to ${pageSizeMax}`);
  return { page, skip: (page - 1) * limit, limit };
}

export function checkRange({ page, skip }: Range, count: number): void {
  if (page === undefined && count > listedItemsMax)
    throw new RestError(400, `the listing has more than ${listedItemsMax} items; ask for a page`);
  if (skip > 0 && skip >= count) throw new RestError(400, "page_out_of_range");
}

export class Page {
  readonly items: readonly object[];
  readonly counts: object;

  constructor(items: readonly object[], counts: object) {
    this.items = items;
    this.counts = counts;
  }
}

export function pageOf(
  { page, limit }: Range,
  items: readonly object[],
  filtered: number,
  total: number,
): Page | readonly object[] {
  if (page === undefined) return items;
  const pages = { page, page_size: limit, page_count: Math.ceil(filtered / limit) };
  return new Page(items, { ...pages, item_count: items.length, filtered_count: filtered, total_count: total });
}

/**
 * Builds the response to a listing request: filters the items by name, sorts them, and selects the page.
 * @param describe is called for the items of the page only, unless they are sorted by one of `numericFields`.
 * @param numericFields the fields of a description that `sort` may name.
 */
export async function listNamed<Item extends { readonly virtualHost: string; readonly name: string }>(
  call: Call,
  all: readonly Item[],
  describe: (items: readonly Item[]) => readonly object[] | Promise<readonly object[]>,
  numericFields: readonly string[] = [],
): Promise<Page | readonly object[]> {
  const range = rangeOf(call);
  const search = call.query.get("name") ?? "";
  const sort = call.query.get("sort") || "vhost";
  const sorts = ["name", "vhost", ...numericFields];
  if (!sorts.includes(sort)) throw new RestError(400, `sort must be ${sorts.join(" or ")}`);
  const pattern = flagOf(call, "use_regex") ? compilePattern(search, "(?i)") : undefined;
  const lowered = search.toLowerCase();
  const kept: [key: string, Item][] = [];
  await forEachInSlices(call.context.gateway.ports.clock, all, (item) => {
    const { virtualHost, name } = item;
    if (pattern?.test(name) ?? name.toLowerCase().includes(lowered))
      kept.push([sort === "name" ? `${name}\0${virtualHost}` : `${virtualHost}\0${name}`, item]);
  });
  checkRange(range, kept.length);
  const direction = flagOf(call, "sort_reverse") ? -1 : 1;
  kept.sort(([one], [other]) => (one < other ? -direction : direction));
  if (numericFields.includes(sort)) {
    if (kept.length > listedItemsMax)
      throw new RestError(400, `at most ${listedItemsMax} items can be sorted by ${sort}; filter them by name`);
    const numberOf = (item: object) => (item as Record<string, number>)[sort] ?? 0;
    const described = await describe(kept.map(([, item]) => item));
    const sorted = described.toSorted((one, other) => direction * (numberOf(one) - numberOf(other)));
    return pageOf(range, sorted.slice(range.skip, range.skip + range.limit), kept.length, all.length);
  }
  const items = kept.slice(range.skip, range.skip + range.limit).map(([, item]) => item);
  return pageOf(range, await describe(items), kept.length, all.length);
}

/**
 * Serializes a response as JSON.
 * @param columns the comma-separated fields to keep, in which a dot selects a nested field.
 */
export function jsonOf(result: unknown, columns: string | undefined): string {
  const paths = columns ? columns.split(",").map((column) => column.split(".")) : undefined;
  if (paths !== undefined && paths.length > columnsMax)
    throw new RestError(400, `a request may name ${columnsMax} columns`);
  const kept = (value: unknown) => (paths === undefined ? value : project(value, paths));
  return JSON.stringify(result instanceof Page ? { ...result.counts, items: kept(result.items) } : kept(result));
}

function project(value: unknown, paths: readonly (readonly string[])[]): unknown {
  if (typeof value !== "object" || value === null || paths.some((path) => path.length === 0)) return value;
  if (Array.isArray(value)) return value.map((item) => project(item, paths));
  const members = Object.entries(value).flatMap(([name, member]) => {
    const inner = paths.filter(([first]) => first === name).map((path) => path.slice(1));
    return inner.length === 0 ? [] : [[name, project(member, inner)]];
  });
  return Object.fromEntries(members);
}
