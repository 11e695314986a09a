// Lists all topics that the client may describe, page by page.

import type { TopicSummary } from "@varve/api";
import type { ClientContext } from "../client-context.ts";

/** The most topics that one request lists or describes. */
export const topicsPerPage = 1_000;

export async function listTopics({ brokers }: ClientContext, signal: AbortSignal | undefined): Promise<TopicSummary[]> {
  const topics: TopicSummary[] = [];
  for (let more = true; more;) {
    const after = topics.at(-1)?.name ?? "";
    const page = await brokers.lookUp(
      "listing topics",
      ({ admin }, within) => admin.listTopics(after, topicsPerPage, within),
      signal,
    );
    topics.push(...page.topics);
    more = page.more && page.topics.length > 0;
  }
  return topics;
}
