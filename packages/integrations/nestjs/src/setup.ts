// Creates the declared topics and Varve's tables in the background, so that the application starts without a broker
// or a database.

import { setTimeout as sleep } from "node:timers/promises";
import { topicName, type Varve } from "@varve/client";
import type { VarveModuleOptions } from "./options.ts";
import { retry } from "./retries.ts";

/** How long the start waits for the first attempt at the tables, so that the first request can use the outbox. */
const tablesWaitMs = 2_000;

/** Resolves once the tables exist, their first attempt has failed, or it takes too long. Never rejects. */
export async function setUp(varve: Varve, options: VarveModuleOptions, signal: AbortSignal): Promise<void> {
  const { topics = [], database } = options;
  for (const topic of topics) {
    const spec = typeof topic === "string" ? { name: topic } : topic;
    const create = () => varve.admin.createTopic(spec, { ifNotExists: true, signal });
    void retry(`cannot create topic ${topicName(spec.name)} yet`, signal, create);
  }
  if (database === undefined) return;
  const attempted = new AbortController();
  void retry("cannot create Varve's tables yet", signal, () =>
    database.createTables().finally(() => attempted.abort()),
  );
  await sleep(tablesWaitMs, undefined, { signal: attempted.signal }).catch(() => {});
}
