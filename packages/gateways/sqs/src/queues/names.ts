// Queue names, URLs and ARNs. A cluster is one account in every region, so only the name identifies a queue.

import { invalidValue } from "../errors.ts";

export const accountId = "000000000000";
const nameForm = /^[\w-]+(\.fifo)?$/;
const nameLengthMax = 80;

export const isQueueName = (name: string): boolean => name.length <= nameLengthMax && nameForm.test(name);

export const isFifoName = (name: string): boolean => name.endsWith(".fifo");

export const urlOf = (origin: string, name: string): string => `${origin}/${accountId}/${name}`;

export const arnOf = (region: string, name: string): string => `arn:aws:sqs:${region}:${accountId}:${name}`;

export const userArnOf = (user: string): string => `arn:aws:iam::${accountId}:user/${user}`;

/** Extracts a queue's name from its URL, a path or a bare name. */
export function nameOfUrl(url: string): string {
  const path = url.endsWith("/") ? url.slice(0, -1) : url;
  return path.slice(path.lastIndexOf("/") + 1);
}

/**
 * Extracts a queue's name from its ARN.
 * @throws {SqsError}
 */
export function nameOfArn(arn: unknown, parameter: string): string {
  const name = typeof arn === "string" ? /^arn:[\w-]{1,32}:sqs:[\w-]{0,64}:\w{0,32}:(.*)$/.exec(arn)?.[1] : undefined;
  if (name === undefined || !isQueueName(name)) throw invalidValue(`${parameter} is not the ARN of a queue`);
  return name;
}
