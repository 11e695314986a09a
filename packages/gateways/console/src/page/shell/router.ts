// Keeps the current screen and its parameters in the URL's fragment, so that every view has a link.

import { type Query, withQuery } from "../api/url.ts";
import { Store, useStore } from "../store.ts";

export interface Route {
  /** The path of the current screen, still percent-encoded. */
  readonly path: string;
  readonly segments: readonly string[];
  readonly query: Readonly<Record<string, string | undefined>>;
}

const route = new Store(currentRoute());
addEventListener("hashchange", () => route.set(currentRoute()));

function currentRoute(): Route {
  const [, path = "", search] = /^#?([^?]*)\??(.*)$/s.exec(location.hash)!;
  const segments = path.split("/").filter((segment) => segment !== "");
  return { path, segments: segments.map(decoded), query: Object.fromEntries(new URLSearchParams(search)) };
}

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

export function useRoute(): Route {
  return useStore(route);
}

export function navigate(href: string): void {
  location.hash = href;
}

/** Goes to another screen without adding a history entry. */
export function redirect(href: string): void {
  history.replaceState(null, "", href);
  route.set(currentRoute());
}

/** Changes some parameters of the current screen. `replace` adds no history entry. */
export function setQuery(changes: Query, how: "push" | "replace" = "push"): void {
  const { path, query } = route.value;
  history[`${how}State`](null, "", withQuery(`#${path || "/"}`, { ...query, ...changes }));
  route.set(currentRoute());
}
