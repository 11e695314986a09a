// The names and ARNs of SNS topics and subscriptions. As for queues, region and account do not count.

import { invalidValue } from "../errors.ts";
import { accountId } from "../queues/names.ts";

const topicArnForm = /^arn:[\w-]{1,32}:sns:[\w-]{1,64}:\d{12}:([^:]*)$/;
const idForm = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;

export const isTopicName = (name: string): boolean => name.length <= 256 && /^[\w-]+(?:\.fifo)?$/.test(name);

export const topicArnOf = (region: string, name: string): string => `arn:aws:sns:${region}:${accountId}:${name}`;

/**
 * The name of the Varve topic behind an SNS topic. No queue has such a name, except that `sns.fifo` would be a
 * FIFO queue's.
 */
export const logNameOf = (name: string): string => (name === "fifo" ? "sns.fifo.topic" : `sns.${name}`);

/** Whether text is a subscription's key, which is the end of its ARN: its topic's name, a colon and a UUID. */
export function isSubscriptionKey(key: string): boolean {
  const at = key.lastIndexOf(":");
  return isTopicName(key.slice(0, at)) && idForm.test(key.slice(at + 1));
}

export const topicNameOfKey = (key: string): string => key.slice(0, key.lastIndexOf(":"));

/**
 * Extracts a topic's name from its ARN.
 * @throws {SqsError}
 */
export function topicNameOfArn(arn: string, parameter: string): string {
  const name = topicArnForm.exec(arn)?.[1];
  if (name === undefined || !isTopicName(name)) throw invalidValue(`${parameter} is not the ARN of a topic`);
  return name;
}

/**
 * Extracts a subscription's key from its ARN.
 * @throws {SqsError}
 */
export function subscriptionKeyOfArn(arn: string): string {
  const at = arn.lastIndexOf(":");
  const key = `${topicArnForm.exec(arn.slice(0, at))?.[1] ?? ""}${arn.slice(at)}`;
  if (!isSubscriptionKey(key)) throw invalidValue("SubscriptionArn is not the ARN of a subscription");
  return key;
}
