// Lists a page of the declarations from this node's copy.

import {
  type DeclarationPage,
  type DeclarationQuery,
  declarationKinds,
  exchangesTable,
  type ListedBinding,
  type ListedExchange,
  type ListedQueue,
  listedDeclarationsMax,
  listedVirtualHostsMax,
} from "@varve/api";
import type { BusCaller, ProtocolContext } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { forEachInSlices } from "@varve/runtime";
import { ignoredExchangeArguments, ignoredQueueArguments } from "../topology/arguments.ts";
import type { Declarations } from "../topology/declarations.ts";
import type { BindingEntry, Entry, ExchangeEntry, QueueEntry } from "../topology/entries.ts";
import { modelOf } from "../topology/model.ts";
import { type Declared, isShown } from "../topology/visibility.ts";
import { argumentsJson } from "./json-arguments.ts";

export async function listDeclarations(
  context: ProtocolContext,
  caller: BusCaller,
  query: DeclarationQuery,
  signal: AbortSignal,
): Promise<DeclarationPage> {
  const { virtualHost, kind, search, limit } = query;
  if (limit < 0 || limit > listedDeclarationsMax) throw invalid(`limit must be from 0 to ${listedDeclarationsMax}`);
  if (kind !== "" && !declarationKinds.some((known) => known === kind))
    throw invalid(`kind must be one of ${declarationKinds.join(", ")}`);
  const after = parseCursor(query.after);
  // A cluster that has never used AMQP gets no copy and no lease.
  const { entries } = await context.catalog.list(exchangesTable, { limit: 1 }, signal);
  if (entries.length === 0) return { virtualHosts: [], exchanges: [], queues: [], bindings: [] };

  const model = modelOf(context);
  await model.whenCurrent();
  const { state } = model;
  const hosts = new Smallest<Record<`${Declared["kind"]}s`, number>>(listedVirtualHostsMax);
  const page = new Smallest<Declared>(limit + 1);
  const visit = (entry: Entry) => {
    if (entry.kind !== "exchange" && entry.kind !== "queue" && entry.kind !== "binding") return;
    if (virtualHost !== "" && entry.virtualHost !== virtualHost) return;
    const names = entry.kind === "binding" ? [entry.source, entry.destination, entry.routingKey] : [entry.name];
    if (!names.some((name) => name.includes(search)) || !isShown(state, caller, entry)) return;
    const counts = hosts.offer(entry.virtualHost, { exchanges: 0, queues: 0, bindings: 0 });
    counts[`${entry.kind}s`] += 1;
    if (kind !== "" && entry.kind !== kind) return;
    const digest = entry.kind === "binding" ? entry.key.slice(entry.key.indexOf("\0")) : "";
    const position = [entry.virtualHost, declarationKinds.indexOf(entry.kind), ...names].join("\0") + digest;
    if (position > after) page.offer(position, entry);
  };
  await forEachInSlices(context.gateway.ports.clock, [...state.entries.values()], visit, () => signal.aborted);
  signal.throwIfAborted();

  const found = page.sorted();
  const listed = found.slice(0, limit).map(([, entry]) => entry);
  return {
    virtualHosts: hosts.sorted().map(([name, counts]) => ({ name, ...counts })),
    exchanges: listed.filter((entry) => entry.kind === "exchange").map(listedExchange),
    queues: listed.filter((entry) => entry.kind === "queue").map((queue) => listedQueue(state, queue)),
    bindings: listed.filter((entry) => entry.kind === "binding").map(listedBinding),
    next: limit > 0 && found.length > limit ? formatCursor(found[limit - 1]![0]) : undefined,
  };
}

/** Keeps the values of the smallest keys, in bounded memory. */
class Smallest<Value> {
  readonly #count: number;
  #values = new Map<string, Value>();
  /** The largest key that is still kept. Larger keys have been dropped. */
  #keyMax: string | undefined;

  constructor(count: number) {
    this.#count = count;
  }

  /**
   * Adds a value under a key, unless the key already has one.
   * @returns the first value that was offered for that key.
   */
  offer(key: string, value: Value): Value {
    const known = this.#values.get(key);
    if (known !== undefined || (this.#keyMax !== undefined && key > this.#keyMax)) return known ?? value;
    if (this.#values.set(key, value).size > 2 * this.#count) {
      const kept = this.sorted();
      this.#values = new Map(kept);
      this.#keyMax = kept.at(-1)![0];
    }
    return value;
  }

  sorted(): [string, Value][] {
    return [...this.#values].sort(([one], [other]) => (one < other ? -1 : 1)).slice(0, this.#count);
  }
}

function formatCursor(position: string): string {
  // A routing key may have a lone surrogate, which JSON escapes.
  return encodeURIComponent(JSON.stringify(position));
}

function parseCursor(text: string): string {
  try {
    const position: unknown = text === "" ? "" : JSON.parse(decodeURIComponent(text));
    if (typeof position === "string") return position;
  } catch {
    // Rejected below.
  }
  throw invalid("after must be the `next` of a page of declarations");
}

function namedFields(entry: ExchangeEntry | QueueEntry) {
  const { virtualHost, name, isDurable, isAutoDelete, policy = {} } = entry;
  const tables = { argumentsJson: argumentsJson(entry.arguments), policyJson: JSON.stringify(policy) };
  return { virtualHost, name, isDurable, isAutoDelete, ...tables };
}

function listedExchange(exchange: ExchangeEntry): ListedExchange {
  const { type, isInternal } = exchange;
  return { ...namedFields(exchange), type, isInternal, ignoredArguments: ignoredExchangeArguments(exchange) };
}

function listedQueue(state: Declarations, queue: QueueEntry): ListedQueue {
  const { storage } = queue;
  return {
    ...namedFields(queue),
    isExclusive: queue.isExclusive,
    ignoredArguments: ignoredQueueArguments(queue.arguments),
    topic: storage.kind === "topic" ? storage.topic : undefined,
    groupId: storage.kind === "exclusive" || queue.rules.stream !== undefined ? undefined : storage.groupId,
    consumers: storage.kind === "exclusive" ? undefined : state.consumersOf(queue.id),
    nodeId: queue.owner?.nodeId,
  };
}

function listedBinding(binding: BindingEntry): ListedBinding {
  const { virtualHost, source, destination, routingKey, selector } = binding;
  const ends = { source, destination, isToExchange: binding.destinationKind === "exchange" };
  return { virtualHost, ...ends, routingKey, argumentsJson: argumentsJson(binding.arguments), selector };
}

function invalid(problem: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", problem);
}
