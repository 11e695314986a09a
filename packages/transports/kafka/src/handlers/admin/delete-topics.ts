// DeleteTopics, by name or by id.

import type { TopicReference } from "@varve/api";
import { ClusterError, internalTopicContents, isStateTopic } from "@varve/model";
import type { Handler, RequestContext } from "../../handler.ts";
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
      toEntry: (item) => rejectStateTopic(toReference(item), context),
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

/**
 * Rejects the deletion of an internal topic that stores coordinator state, such as `__consumer_offsets`. Kafka
 * clients list these among the others, so a clean-up of every listed topic would take them along.
 */
function rejectStateTopic(reference: TopicReference, { api }: RequestContext): TopicReference {
  const found = api.findTopic(reference);
  const topic = found && api.viewTopic(found.name);
  if (topic === undefined || !isStateTopic(topic.name, topic.config)) return reference;
  throw new ClusterError(
    "POLICY_VIOLATION",
    `${topic.name} holds ${internalTopicContents.get(topic.name)}; to delete it, run \`varve topic rm ${topic.name} --yes\``,
  );
}
