// GET /v1/topics: searches, sorts and pages the topics.

import { ClusterError, internalTopicNames } from "@varve/model";
import {
  array,
  boolean,
  integer,
  object,
  pageFields,
  responses,
  type TopicRow,
  text,
  topicOrder,
  topicRowSchema,
} from "@varve/rest-api";
import { sortTopics, withPolicies, withSizes } from "../admin/topic-rows.ts";
import type { App } from "../context.ts";

const schema = {
  operationId: "listTopics",
  summary: "List topics, by name unless sorted otherwise",
  tags: ["topics"],
  querystring: object(
    {},
    {
      search: text("Only names that contain this text, in any case.", { default: "" }),
      after: text("The `next` of the previous page.", { default: "" }),
      limit: integer(undefined, { default: 100, minimum: 1, maximum: 10_000 }),
      internal: boolean("Includes the cluster's own topics.", { default: false }),
      details: boolean("Adds each topic's size, policy and health.", { default: false }),
      sort: topicOrder,
      descending: boolean(undefined, { default: false }),
    },
  ),
  response: responses({ 200: object({ topics: array(topicRowSchema), ...pageFields }) }),
};

export function topicListRoute(app: App): void {
  app.get("/v1/topics", { schema }, async ({ caller, query }) => {
    const { search, after, limit, internal, details, sort, descending } = query;
    if (sort !== "name" && !/^\d{0,9}$/.test(after))
      throw new ClusterError("INVALID_REQUEST", "after is not the `next` of a page in this order");
    const { admin } = await caller.client();
    const wanted = search.toLowerCase();
    const sortsBySize = sort === "records" || sort === "bytes" || sort === "health";
    let matches: readonly TopicRow[] = (await admin.listTopics({ signal: caller.signal })).filter(
      ({ name }) => (internal || !internalTopicNames.includes(name)) && name.toLowerCase().includes(wanted),
    );
    // Only the figure that decides the order is read for every match.
    if (sortsBySize) matches = await withSizes(caller, matches);
    if (sort === "policy") matches = await withPolicies(caller, matches);
    matches = sortTopics(matches, sort, descending);

    // Figures change between requests, so the other orders continue at a row's number.
    const isShown = ({ name }: TopicRow) => after !== "" && (descending ? name >= after : name <= after);
    const start = sort === "name" ? matches.filter(isShown).length : Number(after);
    const end = start + limit;
    let topics: readonly TopicRow[] = matches.slice(start, end);
    if (details && !sortsBySize) topics = await withSizes(caller, topics);
    if (details && sort !== "policy") topics = await withPolicies(caller, topics);
    const next = end >= matches.length ? null : sort === "name" ? matches[end - 1]!.name : String(end);
    return { topics, total: matches.length, next };
  });
}
