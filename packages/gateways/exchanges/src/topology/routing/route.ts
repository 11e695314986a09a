// Finds the queues of a message, through exchange bindings and alternate exchanges.

import { ExchangeError } from "../../errors.ts";
import { copyKeyStepsMax, selectorCharactersMax } from "../../limits.ts";
import type { Message } from "../../message/message.ts";
import { replyQueueOf } from "../../stores/exclusive-store.ts";
import { delayedType, hashType, localRandomType } from "../arguments.ts";
import type { Queue, Route } from "../contract.ts";
import type { Declarations } from "../declarations.ts";
import type { ExchangeEntry } from "../entries.ts";
import { replyPrefix } from "../names.ts";
import { argumentOf } from "../values.ts";
import { pickByHash } from "./consistent-hash.ts";
import { pickLocalRandom, type RoutingNode } from "./local-random.ts";

/** The longest `x-delay`, as in RabbitMQ's plugin, which routes a message with a longer delay at once. */
const delayMsMax = 2 ** 32 - 1;

/** Finds the queues for a message; see `Topology.route`. Each exchange is visited once, so cycles end. */
export function route(
  state: Declarations,
  node: RoutingNode,
  virtualHost: string,
  message: Message,
): Route | ExchangeError | undefined {
  if (message.exchange === "") return { queues: namedQueues(state, virtualHost, message), delayMs: 0, isRandom: false };
  const first = state.exchange(virtualHost, message.exchange);
  if (first === undefined) return undefined;
  const queues = new Set<Queue>();
  let delayMs = 0;
  let isRandom = false;
  let usesDefault = false;
  const budget = { steps: copyKeyStepsMax, characters: selectorCharactersMax };
  // The iteration includes the exchanges that it adds.
  const exchanges = new Map<string, ExchangeEntry>().set(first.id, first);
  for (const exchange of exchanges.values()) {
    if (exchange.type === delayedType) delayMs = delayOf(message);
    let isRouted = false;
    let matches = state.bindingsFrom(exchange.id)?.match(message, budget) ?? [];
    if (exchange.routing === hashType || exchange.routing === localRandomType) {
      const live = [...matches].filter((binding) => state.isLive(binding));
      matches =
        exchange.routing === hashType ? pickByHash(exchange, message, live) : pickLocalRandom(state, node, live);
      isRandom ||= exchange.routing === localRandomType;
    }
    for (const { destinationId, isRestricted } of matches) {
      const destination = state.byId(destinationId);
      if (destination === undefined || (isRestricted && exchange.name !== message.exchange)) continue;
      isRouted = true;
      if (destination.kind === "queue") queues.add(destination);
      else exchanges.set(destination.id, destination);
    }
    if (budget.steps < 0)
      return new ExchangeError("precondition", "the message has too many CC and BCC keys for its exchanges' bindings");
    if (budget.characters < 0)
      return new ExchangeError("precondition", "the message's headers are too long for its bindings' selectors");
    if (isRouted || exchange.alternate === undefined) continue;
    usesDefault ||= exchange.alternate === "";
    const alternate = state.exchange(virtualHost, exchange.alternate);
    if (alternate !== undefined) exchanges.set(alternate.id, alternate);
  }
  if (usesDefault) for (const queue of namedQueues(state, virtualHost, message)) queues.add(queue);
  return { queues: [...queues], delayMs, isRandom };
}

/** Routes through the default exchange, where each routing key is a queue's name. */
function namedQueues(state: Declarations, virtualHost: string, { routingKey, moreRoutingKeys }: Message): Queue[] {
  const first = queueNamed(state, virtualHost, routingKey);
  const queues = first === undefined ? [] : [first];
  if (moreRoutingKeys === undefined) return queues;
  for (const name of new Set(moreRoutingKeys)) {
    const queue = name === routingKey ? undefined : queueNamed(state, virtualHost, name);
    if (queue !== undefined) queues.push(queue);
  }
  return queues;
}

function queueNamed(state: Declarations, virtualHost: string, name: string): Queue | undefined {
  return name.startsWith(replyPrefix) ? replyQueueOf(virtualHost, name) : state.queue(virtualHost, name);
}

function delayOf({ headers }: Message): number {
  const value = argumentOf(headers, "x-delay");
  const delayMs = ["bigint", "number", "string"].includes(typeof value) ? Math.floor(Number(value)) : 0;
  return delayMs > 0 && delayMs <= delayMsMax ? delayMs : 0;
}
