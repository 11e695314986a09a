// Finds the topic that a request names and its subscriptions, and checks the caller's access to it.

import type { NamedAccess, Row } from "@varve/gateway";
import type { Call } from "../call.ts";
import { noSuchTopic } from "../errors.ts";
import { topicNameOfArn } from "./names.ts";
import type { Subscription, Topic } from "./topics.ts";

/**
 * Reads the name of the topic that a request addresses.
 * @throws {SqsError}
 */
export const topicNameOf = ({ input }: Call, parameter = "TopicArn"): string =>
  topicNameOfArn(input.requiredText(parameter), parameter);

/**
 * Reads the topic's name from a `Publish` request, which may give it in either of two parameters.
 * @throws {SqsError}
 */
export const publishedTopicNameOf = (call: Call): string =>
  topicNameOf(call, !call.input.text("TopicArn") && call.input.text("TargetArn") ? "TargetArn" : "TopicArn");

/** Looks up an SNS topic, and sees every change that was confirmed before on any node. */
export async function findTopic(call: Call, name: string, access: NamedAccess): Promise<Topic | undefined> {
  const { topics } = call.node.sns();
  const entry = await topics.get(name, call.signal);
  const topic = entry !== undefined && topics.hasTopic(entry) ? entry : undefined;
  topics.authorize(call.caller, access, name, topic);
  return topic;
}

/**
 * Looks up an SNS topic that must exist, linearizably.
 * @throws {SqsError} NotFound
 */
export async function requireTopic(call: Call, access: NamedAccess, name: string = topicNameOf(call)): Promise<Topic> {
  const topic = await findTopic(call, name, access);
  if (topic === undefined) throw noSuchTopic();
  return topic;
}

/**
 * Reads stored subscriptions linearizably, in the order of their keys. That includes the rows that deleted topics
 * have left.
 */
export async function* subscriptionRows(
  { node, signal }: Call,
  topicName: string | undefined,
  after?: string,
): AsyncGenerator<Row<Subscription>> {
  const prefix = topicName && `${topicName}:`;
  for (let more = true; more;) {
    const page = await node.sns().subscriptions.list({ prefix, after }, signal);
    yield* page.items;
    after = page.items.at(-1)?.key;
    more = page.more;
  }
}

/** Reads a topic's subscriptions, linearizably. */
export async function subscriptionsOf(call: Call, { name, id }: Topic): Promise<Row<Subscription>[]> {
  const rows: Row<Subscription>[] = [];
  for await (const row of subscriptionRows(call, name)) if (row.value.topicEntryId === id) rows.push(row);
  return rows;
}
