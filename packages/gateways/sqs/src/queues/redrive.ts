// Checks a new redrive policy. Brokers hold a message that has passed through `deadLetterHopsMax` dead-letter
// queues, so policies must form neither a loop nor a longer chain.

import { deadLetterHopsMax } from "@varve/model";
import type { Call } from "../call.ts";
import { invalidValue, type SqsError } from "../errors.ts";
import { allowsSource, deadLetterQueueOf, type QueueAttributes } from "./attributes.ts";
import type { Queue } from "./definition.ts";
import { findQueue, visibleQueues } from "./lookup.ts";
import { isFifoName } from "./names.ts";

const reject = (cause: string): SqsError => invalidValue(`invalid value for the parameter RedrivePolicy: ${cause}`);

/**
 * Returns the Varve topic of the dead-letter queue that the given `RedrivePolicy` names, or undefined without a
 * policy.
 * @throws {SqsError}
 */
export async function deadLetterTopicOf(
  call: Call,
  source: string,
  given: QueueAttributes,
): Promise<string | undefined> {
  const name = deadLetterQueueOf(given);
  if (name === undefined) return undefined;
  if (isFifoName(name) !== isFifoName(source)) throw reject("both queues must be FIFO, or both standard");
  const target = await findQueue(call, name, "write");
  if (target === undefined) throw reject(`the dead-letter queue ${name} does not exist`);
  if (!allowsSource(target.attributes.attributes, source))
    throw reject(`the RedriveAllowPolicy of ${name} does not allow ${source}`);
  const chain = await chainFrom(call, name);
  if (chain.includes(source)) throw reject("dead-letter queues must not form a loop");
  if (chain.length + (await hopsInto(call, source)) > deadLetterHopsMax)
    throw reject(`a message may pass through at most ${deadLetterHopsMax} dead-letter queues`);
  return target.topic;
}

/**
 * Lists a queue, its dead-letter queue, that queue's dead-letter queue and so on. It stops once the chain is
 * longer than allowed.
 */
async function chainFrom({ node, signal }: Call, first: string): Promise<string[]> {
  const chain: string[] = [];
  for (let name: string | undefined = first; name !== undefined && chain.length <= deadLetterHopsMax;) {
    chain.push(name);
    const queue: Queue | undefined = await node.queues.get(name, signal);
    name = queue && deadLetterQueueOf(queue.attributes.attributes);
  }
  return chain;
}

/**
 * Returns the length of the longest chain of dead-letter queues that ends in this queue. For a new queue it is 0,
 * without listing the other queues.
 */
async function hopsInto(call: Call, name: string): Promise<number> {
  if ((await call.node.queues.get(name, call.signal)) === undefined) return 0;
  const policies: (readonly [source: string, target: string])[] = [];
  for await (const queue of visibleQueues(call, {})) {
    const target = deadLetterQueueOf(queue.attributes.attributes);
    if (target !== undefined) policies.push([queue.name, target]);
  }
  let hops = 0;
  for (let targets = new Set([name]); hops < deadLetterHopsMax; hops += 1) {
    targets = new Set(policies.filter(([, target]) => targets.has(target)).map(([source]) => source));
    if (targets.size === 0) break;
  }
  return hops;
}
