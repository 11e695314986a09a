// DeleteTopics, by name or by id.

import type { TopicReference } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { DeleteTopics } from "../../schemas/index.ts";
import { type Request, zeroUuid } from "../../wire/schema.ts";
import { changeTopics } from "./shared/change-topics.ts";
import { boundedName } from "./shared/topic-names.ts";

export const deleteTopics: Handler<typeof DeleteTopics> = {
  schema: DeleteTopics,
  async handle({ topics, topicNames, timeoutMs }, context) {
    const requested = [...topics, ...topicNames.map((name) => ({ name, topicId: zeroUuid }))];
    const results = await changeTopics(context, requested, {
      timeoutMs,
      keyOf: ({ name, topicId }) => (name === null ? topicId : `${topicId} ${name}`),
      toEntry: toReference,
      call: (entries, signal) => context.api.deleteTopics(entries, signal),
    });
    return {
      responses: results.map(({ item, error, value: { name, topicId } = item }) => ({ name, topicId, ...error })),
    };
  },
};

function toReference({ name, topicId }: Request<typeof DeleteTopics>["topics"][number]): TopicReference {
  if ((name === null) === (topicId === zeroUuid))
    throw new ClusterError("INVALID_REQUEST", "give either a topic name or a topic id");
  return name === null ? { topicId } : { name: boundedName(name) };
}
