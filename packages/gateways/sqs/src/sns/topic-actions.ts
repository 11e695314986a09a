// Creates, lists, changes, tags and deletes SNS topics.

import { nameOfToken, tokenOfName } from "../actions/lists.ts";
import { mergeTags } from "../actions/tags.ts";
import type { Action, Call } from "../call.ts";
import { invalidValue, noSuchTopic, SqsError } from "../errors.ts";
import { snsPageSize, snsRetentionMs, sqsRecordBytesMax } from "../limits.ts";
import { accountId, isFifoName } from "../queues/names.ts";
import type { Input } from "../wire/input.ts";
import {
  defaultTopicAttributes,
  differs,
  inertAttributesOf,
  mergeAttributes,
  parseTopicAttributes,
} from "./attributes.ts";
import { findTopic, requireTopic, subscriptionRows, subscriptionsOf, topicNameOf } from "./lookup.ts";
import { isTopicName, logNameOf, topicArnOf } from "./names.ts";
import type { Attributes, Topic, TopicDefinition } from "./topics.ts";

const logConfig = { "max.message.bytes": sqsRecordBytesMax, "retention.ms": snsRetentionMs };

const noSuchResource = (): SqsError => new SqsError("ResourceNotFound", "the topic does not exist");

const createTopic: Action = async (call) => {
  const { node, caller, input, signal } = call;
  const name = input.requiredText("Name");
  if (!isTopicName(name))
    throw invalidValue("a topic's name has 1 to 256 letters, digits, hyphens and underscores, and may end with .fifo");
  const given = parseTopicAttributes(name, input.textMap("Attributes"));
  if (isFifoName(name) && given.FifoTopic === undefined)
    throw invalidValue("a name that ends with .fifo needs the attribute FifoTopic=true");
  if (input.text("DataProtectionPolicy")) throw invalidValue("Varve does not support DataProtectionPolicy");
  node.policies.validate(given.Policy, "InvalidParameter");
  const tags = mergeTags({}, tagsOf(input));
  const { topics } = node.sns();
  const spec = {
    topic: { name: logNameOf(name), config: logConfig },
    attributes: { attributes: mergeAttributes({}, given), tags },
  };
  const { entry, isNew } = await topics.create(caller, name, spec, signal);
  if (isNew) await dropOrphans(call, name);
  else if (differs(attributesOf(entry), given) || differs(entry.attributes.tags, tags))
    throw invalidValue("a topic with this name exists, with different attributes or tags");
  warnOfInert(call, given);
  return { TopicArn: topicArnOf(call.region, name) };
};

/** Handles DeleteTopic. As in SNS, a missing topic is not an error. */
const deleteTopic: Action = async (call) => {
  const name = topicNameOf(call);
  await call.node.sns().topics.delete(call.caller, name, call.signal);
  await dropOrphans(call, name);
  return undefined;
};

const listTopics: Action = async ({ node, caller, input, region, signal }) => {
  const { topics } = node.sns();
  const after = nameOfToken(input.text("NextToken"), isTopicName);
  const { items, more } = await topics.list(caller, { after, limit: snsPageSize }, signal);
  return {
    Topics: items.filter((topic) => topics.hasTopic(topic)).map(({ name }) => ({ TopicArn: topicArnOf(region, name) })),
    NextToken: more ? tokenOfName((items.at(-1) as Topic).name) : undefined,
  };
};

const getTopicAttributes: Action = async (call) => {
  const topic = await requireTopic(call, "describe");
  const Attributes = {
    ...attributesOf(topic),
    TopicArn: topicArnOf(call.region, topic.name),
    Owner: accountId,
    SubscriptionsConfirmed: (await subscriptionsOf(call, topic)).length,
    // A queue needs no confirmation, and nothing of a deleted subscription is kept.
    SubscriptionsPending: 0,
    SubscriptionsDeleted: 0,
  };
  return { Attributes };
};

const setTopicAttributes: Action = async (call) => {
  const { input } = call;
  const name = topicNameOf(call);
  const given = new Map([[input.requiredText("AttributeName"), input.text("AttributeValue") ?? ""]]);
  const changes = parseTopicAttributes(name, given);
  call.node.policies.validate(changes.Policy, "InvalidParameter");
  const change = (current: TopicDefinition) => ({
    ...current,
    attributes: mergeAttributes(current.attributes, changes),
  });
  if (!(await update(call, name, change))) throw noSuchTopic();
  warnOfInert(call, changes);
  return undefined;
};

const listTagsForResource: Action = async (call) => {
  const topic = await findTopic(call, topicNameOf(call, "ResourceArn"), "describe");
  if (topic === undefined) throw noSuchResource();
  return { Tags: Object.entries(topic.attributes.tags).map(([Key, Value]) => ({ Key, Value })) };
};

const tagResource: Action = (call) => {
  const added = tagsOf(call.input);
  return changeTags(call, (tags) => mergeTags(tags, added));
};

const untagResource: Action = (call) => {
  const removed = call.input.texts("TagKeys");
  return changeTags(call, (tags) => Object.fromEntries(Object.entries(tags).filter(([key]) => !removed.includes(key))));
};

export const topicActions: Readonly<Record<string, Action>> = {
  CreateTopic: createTopic,
  DeleteTopic: deleteTopic,
  GetTopicAttributes: getTopicAttributes,
  ListTagsForResource: listTagsForResource,
  ListTopics: listTopics,
  SetTopicAttributes: setTopicAttributes,
  TagResource: tagResource,
  UntagResource: untagResource,
};

const attributesOf = ({ name, attributes }: Topic): Attributes => ({
  ...defaultTopicAttributes(name),
  ...attributes.attributes,
});

function warnOfInert({ node }: Call, given: Attributes): void {
  for (const name of inertAttributesOf(given)) node.ignore("SNS topic attribute", name);
}

function tagsOf(input: Input): Map<string, string> {
  const tags = input.structures("Tags").map((tag) => [tag.requiredText("Key"), tag.text("Value") ?? ""] as const);
  const byKey = new Map(tags);
  if (byKey.size < tags.length) throw invalidValue("two tags have the same key");
  return byKey;
}

async function changeTags(call: Call, next: (tags: TopicDefinition["tags"]) => TopicDefinition["tags"]) {
  const name = topicNameOf(call, "ResourceArn");
  if (!(await update(call, name, (current) => ({ ...current, tags: next(current.tags) })))) throw noSuchResource();
  return {};
}

function update({ node, caller, signal }: Call, name: string, change: (current: TopicDefinition) => TopicDefinition) {
  return node.sns().topics.update(caller, name, ({ attributes }) => ({ attributes: change(attributes) }), signal);
}

/** Deletes the subscriptions of earlier topics with this name. It reads them first, so a successor's are safe. */
async function dropOrphans(call: Call, name: string): Promise<void> {
  const { topics, subscriptions } = call.node.sns();
  const rows = [];
  for await (const row of subscriptionRows(call, name)) rows.push(row);
  if (rows.length === 0) return;
  const current = await topics.get(name, call.signal);
  const orphans = rows.filter(({ value }) => value.topicEntryId !== current?.id);
  await Promise.all(orphans.map(({ key, version }) => subscriptions.delete(key, version, call.signal)));
}
