// The tags of a queue, which are stored and have no effect.

import type { Action, Call } from "../call.ts";
import { invalidValue, noSuchQueue, quoted } from "../errors.ts";
import { sqsTagsMax } from "../limits.ts";
import type { Queue, QueueDefinition } from "../queues/definition.ts";
import { queueNameOf, requireQueue } from "../queues/lookup.ts";
import { isAllowedText } from "../wire/bytes.ts";
import { missing } from "../wire/input.ts";

type Tags = QueueDefinition["tags"];

const [keyLengthMax, valueLengthMax] = [128, 256];

export const listQueueTags: Action = async (call) => {
  const { tags } = (await requireQueue(call, "describe")).attributes;
  return { Tags: Object.keys(tags).length === 0 ? undefined : tags };
};

export const tagQueue: Action = (call) => {
  const added = call.input.textMap("Tags");
  if (added.size === 0) throw missing("Tags");
  return changeTags(call, (tags) => mergeTags(tags, added));
};

export const untagQueue: Action = (call) => {
  const removed = call.input.texts("TagKeys");
  if (removed.length === 0) throw missing("TagKeys");
  return changeTags(call, (tags) => Object.fromEntries(Object.entries(tags).filter(([key]) => !removed.includes(key))));
};

/**
 * Adds tags to a resource's existing ones, and validates the result.
 * @throws {SqsError}
 */
export function mergeTags(tags: Tags, added: ReadonlyMap<string, string>): Tags {
  for (const [key, value] of added) {
    if (key === "" || key.length > keyLengthMax || value.length > valueLengthMax || !isAllowedText(`${key} ${value}`))
      throw invalidValue(
        `tag ${quoted(key)} needs a key of 1 to ${keyLengthMax} characters and a value of at most ${valueLengthMax}`,
      );
  }
  const merged = { ...tags, ...Object.fromEntries(added) };
  if (Object.keys(merged).length > sqsTagsMax)
    throw invalidValue(`a queue or a topic may have at most ${sqsTagsMax} tags`);
  return merged;
}

async function changeTags(call: Call, next: (tags: Tags) => Tags): Promise<undefined> {
  const change = ({ attributes }: Queue) => ({ attributes: { ...attributes, tags: next(attributes.tags) } });
  const queue = await call.node.queues.update(call.caller, queueNameOf(call), change, call.signal);
  if (queue === undefined) throw noSuchQueue();
  return undefined;
}
