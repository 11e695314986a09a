// Creates, reads, changes, purges and deletes queues.

import { isAdoptable } from "@varve/gateway";
import type { Action } from "../call.ts";
import { invalidValue, noSuchQueue, SqsError } from "../errors.ts";
import {
  type AttributeName,
  defaultAttributes,
  inertAttributesOf,
  isAttributeName,
  mergeAttributes,
  parseAttributes,
  unknownAttribute,
} from "../queues/attributes.ts";
import { groupSettingsOf, type Queue, type QueueDefinition, topicConfigOf } from "../queues/definition.ts";
import { queueNameOf, requireQueue } from "../queues/lookup.ts";
import { arnOf, isFifoName, isQueueName, urlOf } from "../queues/names.ts";
import { deadLetterTopicOf } from "../queues/redrive.ts";
import { missing } from "../wire/input.ts";
import { mergeTags } from "./tags.ts";

const countNames = [
  "ApproximateNumberOfMessages",
  "ApproximateNumberOfMessagesNotVisible",
  "ApproximateNumberOfMessagesDelayed",
] as const;
const readOnlyNames = new Set(["All", "QueueArn", "CreatedTimestamp", "LastModifiedTimestamp", ...countNames]);

export const createQueue: Action = async (call) => {
  const { node, caller, input, signal } = call;
  const name = input.requiredText("QueueName");
  if (!isQueueName(name))
    throw invalidValue("a queue's name has 1 to 80 letters, digits, hyphens and underscores, and may end with .fifo");
  const given = parseAttributes(name, input.textMap("Attributes"));
  if (isFifoName(name) && given.FifoQueue === undefined)
    throw invalidValue("a name that ends with .fifo needs the attribute FifoQueue=true");
  node.policies.validate(given.Policy, "InvalidAttributeValue");
  const existing = node.topicOf(name);
  const definition: QueueDefinition = {
    attributes: mergeAttributes(defaultAttributes(name), given),
    tags: mergeTags({}, input.textMap("tags")),
    deadLetterTopic: await deadLetterTopicOf(call, name, given),
    isAdopted: existing !== undefined && isAdoptable(existing),
  };
  const spec = {
    topic: { name, config: topicConfigOf(definition) },
    group: { name, from: "earliest", settings: groupSettingsOf(definition) },
    attributes: definition,
  } as const;
  const { entry } = await node.queues.create(caller, name, spec, signal);
  for (const [key, value] of Object.entries(given)) {
    if (value !== (entry.attributes.attributes[key as AttributeName] ?? ""))
      throw new SqsError("QueueNameExists", `a queue with this name exists, with a different value for ${key}`);
  }
  for (const inert of inertAttributesOf(given)) node.ignore("queue attribute", inert);
  return { QueueUrl: urlOf(call.origin, name) };
};

export const getQueueUrl: Action = async (call) => {
  const { name } = await requireQueue(call, "describe", call.input.requiredText("QueueName"));
  return { QueueUrl: urlOf(call.origin, name) };
};

export const getQueueAttributes: Action = async (call) => {
  const { node, caller, input, signal } = call;
  const names = new Set(input.texts("AttributeNames"));
  const queue = await requireQueue(call, "describe");
  for (const name of names) if (!readOnlyNames.has(name) && !isAttributeName(name)) throw unknownAttribute(name);
  const isWanted = (name: string) => names.has("All") || names.has(name);
  const counts = countNames.some(isWanted) ? await node.queues.counts(caller, queue, signal) : undefined;
  const all = {
    QueueArn: arnOf(call.region, queue.name),
    ApproximateNumberOfMessages: counts?.ready,
    ApproximateNumberOfMessagesNotVisible: counts?.locked,
    ApproximateNumberOfMessagesDelayed: counts?.delayed,
    CreatedTimestamp: Math.floor(queue.createdAtMs / 1_000),
    LastModifiedTimestamp: Math.floor(queue.updatedAtMs / 1_000),
    ...queue.attributes.attributes,
  };
  const wanted = Object.entries(all).filter(([name]) => isWanted(name));
  return wanted.length === 0 ? {} : { Attributes: Object.fromEntries(wanted.map(([key, value]) => [key, `${value}`])) };
};

export const setQueueAttributes: Action = async (call) => {
  const { node, caller, input, signal } = call;
  const { name } = await requireQueue(call, "alter");
  const given = input.textMap("Attributes");
  if (given.size === 0) throw missing("Attributes");
  const changes = parseAttributes(name, given);
  node.policies.validate(changes.Policy, "InvalidAttributeValue");
  const deadLetterTopic = await deadLetterTopicOf(call, name, changes);
  const change = ({ attributes: current }: Queue) => {
    const next: QueueDefinition = {
      ...current,
      attributes: mergeAttributes(current.attributes, changes),
      deadLetterTopic: deadLetterTopic ?? current.deadLetterTopic,
    };
    return { attributes: next, settings: groupSettingsOf(next), config: topicConfigOf(next) };
  };
  if ((await node.queues.update(caller, name, change, signal)) === undefined) throw noSuchQueue();
  for (const inert of inertAttributesOf(changes)) node.ignore("queue attribute", inert);
  return undefined;
};

export const purgeQueue: Action = async (call) => {
  const { node, caller, signal } = call;
  const queue = await requireQueue(call, "read");
  const ends = await node.queues.purge(caller, queue, signal);
  if (isFifoName(queue.name)) await node.deduplication.purged(queue, ends, signal);
  return undefined;
};

export const deleteQueue: Action = async (call) => {
  const { node, caller, signal } = call;
  const name = queueNameOf(call);
  if (!(await node.queues.delete(caller, name, signal))) throw noSuchQueue();
  await node.moves.forget(name, signal);
  return undefined;
};
