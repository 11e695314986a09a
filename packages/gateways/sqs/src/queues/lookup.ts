// Finds the queue that a request names, and checks the caller's access to it.

import type { CatalogQuery } from "@varve/api";
import type { NamedAccess } from "@varve/gateway";
import type { Call } from "../call.ts";
import { noSuchQueue, sqsErrorOf } from "../errors.ts";
import { deadLetterQueueOf } from "./attributes.ts";
import type { Queue } from "./definition.ts";
import { isQueueName, nameOfUrl } from "./names.ts";

/**
 * Reads the name of the queue that a request addresses.
 * @throws {SqsError}
 */
export function queueNameOf({ input }: Call): string {
  const name = nameOfUrl(input.requiredText("QueueUrl"));
  if (!isQueueName(name)) throw noSuchQueue();
  return name;
}

/** Looks up a queue, and sees every change that was confirmed before on any node. */
export async function findQueue(call: Call, name: string, access: NamedAccess): Promise<Queue | undefined> {
  const { node, caller, signal } = call;
  if (!isQueueName(name)) return undefined;
  const entry = await node.queues.get(name, signal);
  const queue = entry !== undefined && node.queues.hasTopic(entry) ? entry : undefined;
  node.queues.authorize(caller, access, name, queue);
  return queue;
}

/**
 * Looks up a queue that must exist, linearizably.
 * @throws {SqsError} QueueDoesNotExist
 */
export async function requireQueue(call: Call, access: NamedAccess, name: string = queueNameOf(call)): Promise<Queue> {
  const queue = await findQueue(call, name, access);
  if (queue === undefined) throw noSuchQueue();
  return queue;
}

/**
 * Runs an operation on a queue's messages, using this node's cached definition. If that queue turns out to be
 * deleted, the work is repeated on its successor, which another node may just have created.
 */
export async function withQueue<Result>(
  call: Call,
  access: NamedAccess,
  work: (queue: Queue) => Promise<Result>,
): Promise<Result> {
  const { node, caller, signal } = call;
  const name = queueNameOf(call);
  const cached = await node.queues.cached(name, signal);
  node.queues.authorize(caller, access, name, cached);
  if (cached === undefined) throw noSuchQueue();
  try {
    return await work(cached);
  } catch (error) {
    if (sqsErrorOf(error).type !== "QueueDoesNotExist") throw error;
    const current = await requireQueue(call, access);
    if (current.id === cached.id) throw error;
    return work(current);
  }
}

/** The queues that the caller may see, in order. */
export async function* visibleQueues(call: Call, { prefix, after }: CatalogQuery): AsyncGenerator<Queue> {
  const { node, caller, signal } = call;
  for (let more = true; more;) {
    const page = await node.queues.list(caller, { prefix, after }, signal);
    yield* page.items.filter((queue) => node.queues.hasTopic(queue));
    after = page.items.at(-1)?.name;
    more = page.more;
  }
}

/** The names of the visible queues whose dead-letter queue is `name`. */
export async function* sourceQueuesOf(call: Call, name: string, after?: string): AsyncGenerator<string> {
  for await (const queue of visibleQueues(call, { after }))
    if (deadLetterQueueOf(queue.attributes.attributes) === name) yield queue.name;
}
