// Serves several subscriptions at a time, with bounded memory.

import { snsParallelDeliveriesMax } from "../limits.ts";

/** Calls `serve` for each item. Settles only after every started call, so that a repeat cannot overtake one. */
export async function inParallel<Item>(items: readonly Item[], serve: (item: Item) => Promise<unknown>): Promise<void> {
  const left = [...items];
  const work = async () => {
    for (let item = left.pop(); item !== undefined; item = left.pop()) await serve(item);
  };
  const results = await Promise.allSettled(items.slice(0, snsParallelDeliveriesMax).map(work));
  for (const result of results) if (result.status === "rejected") throw result.reason;
}
