// Loads a resource of the API, and polls it while the page is visible.

import { useEffect, useState } from "preact/hooks";
import { useStore } from "../store.ts";
import { changes, isTransient, type Problem, problemOf, request } from "./request.ts";

export interface Resource<T> {
  /** The last response. It is kept while a transient problem lasts. */
  readonly data: T | undefined;
  readonly problem: Problem | undefined;
}

interface Loaded<T> {
  readonly path: string | undefined;
  readonly data?: T | undefined;
  readonly problem?: Problem;
}

export const pollMs = 2_000;
export const slowPollMs = 5_000;

/**
 * Loads an API path, again after each change, and every `intervalMs`. Transient failures are retried even without
 * `intervalMs`. A denial is not retried, because each is audited. Nothing is loaded without a `path`.
 */
export function useResource<T>(path: string | undefined, intervalMs?: number): Resource<T> {
  const [loaded, setLoaded] = useState<Loaded<T>>({ path });
  const changeCount = useStore(changes);
  useEffect(() => {
    if (path === undefined) return setLoaded({ path });
    const controller = new AbortController();
    const { signal } = controller;
    let timer: number | undefined;
    const schedule = (delayMs: number | undefined) => {
      if (delayMs !== undefined) timer = setTimeout(() => (document.hidden ? schedule(500) : void load()), delayMs);
    };
    const load = async () => {
      try {
        const data = await request<T>("GET", path, undefined, signal);
        if (signal.aborted) return;
        setLoaded({ path, data });
        schedule(intervalMs);
      } catch (error) {
        if (signal.aborted) return;
        const problem = problemOf(error);
        setLoaded((last) => ({
          path,
          problem,
          data: isTransient(problem) && last.path === path ? last.data : undefined,
        }));
        schedule(isTransient(problem) ? pollMs : undefined);
      }
    };
    void load();
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [path, intervalMs, changeCount]);
  return loaded.path === path
    ? { data: loaded.data, problem: loaded.problem }
    : { data: undefined, problem: undefined };
}
