// Lists queues, in pages. A page's token is the last name on it.

import { encodeUtf8, exactTextOf, toBase64 } from "@varve/model";
import type { Action, Call } from "../call.ts";
import { invalidValue } from "../errors.ts";
import { sqsListedQueuesMax } from "../limits.ts";
import { requireQueue, sourceQueuesOf, visibleQueues } from "../queues/lookup.ts";
import { isQueueName, urlOf } from "../queues/names.ts";
import { tryFromBase64 } from "../wire/bytes.ts";

export const listQueues: Action = async (call) => {
  const { urls, NextToken } = await pageOf(call, (after) => queuesOf(call, after));
  return { QueueUrls: urls.length === 0 ? undefined : urls, NextToken };
};

export const listDeadLetterSourceQueues: Action = async (call) => {
  const { name } = await requireQueue(call, "describe");
  const { urls, NextToken } = await pageOf(call, (after) => sourceQueuesOf(call, name, after));
  return { queueUrls: urls, NextToken };
};

async function* queuesOf(call: Call, after: string | undefined): AsyncGenerator<string> {
  const prefix = call.input.text("QueueNamePrefix") ?? "";
  if (!/^[\w.-]{0,80}$/.test(prefix)) return;
  for await (const { name } of visibleQueues(call, { prefix, after })) yield name;
}

/** Returns one page of a listing. As in SQS, only a request with MaxResults gets a token. */
async function pageOf({ input, origin }: Call, namesAfter: (after: string | undefined) => AsyncIterable<string>) {
  const limit = input.integer("MaxResults", 1, sqsListedQueuesMax);
  const names: string[] = [];
  let NextToken: string | undefined;
  for await (const name of namesAfter(nameOfToken(input.text("NextToken"), isQueueName))) {
    if (names.length === (limit ?? sqsListedQueuesMax)) {
      if (limit !== undefined) NextToken = tokenOfName(names.at(-1) as string);
      break;
    }
    names.push(name);
  }
  return { urls: names.map((name) => urlOf(origin, name)), NextToken };
}

export const tokenOfName = (name: string): string => toBase64(encodeUtf8(name));

/**
 * Decodes a paging token into the name after which the listing continues.
 * @throws {SqsError}
 */
export function nameOfToken(token: string | undefined, isName: (name: string) => boolean): string | undefined {
  if (!token) return undefined;
  const bytes = tryFromBase64(token);
  const name = bytes && exactTextOf(bytes);
  if (name === undefined || !isName(name)) throw invalidValue("NextToken is not from an earlier response");
  return name;
}
