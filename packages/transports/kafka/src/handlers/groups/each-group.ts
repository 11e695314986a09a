// Serves a request that names many groups or transactional ids.

import { TimeSlicer } from "@varve/runtime";
import type { RequestContext } from "../../handler.ts";
import { distinctInSteps } from "../../steps.ts";

const concurrency = 8;

/**
 * Serves each group of a request, with results in request order. A repeated id is served once, so it cannot
 * multiply the response.
 */
export async function eachGroup<Result>(
  groupIds: Iterable<string>,
  { clock }: RequestContext,
  serve: (groupId: string) => Promise<Result>,
): Promise<Result[]> {
  const distinct = [...(await distinctInSteps(clock, groupIds))];
  const steps = new TimeSlicer(clock);
  const results: Result[] = [];
  for (let at = 0; at < distinct.length; at += concurrency) {
    if (steps.shouldYield) await steps.yieldNow();
    results.push(...(await Promise.all(distinct.slice(at, at + concurrency).map(serve))));
  }
  return results;
}
