// Declares and deletes exchanges and bindings for one caller.

import type { BusCaller } from "@varve/gateway";
import { digestOf } from "@varve/model";
import type { BindingSpec, ExchangeSpec } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import { selectorOf } from "../message/selector.ts";
import { isBusExchange, unwrap } from "../topology/access.ts";
import {
  checkHeadersBinding,
  exchangeRulesOf,
  hashType,
  ignoredBindingArguments,
  ignoredExchangeArguments,
  localRandomType,
  requireEquivalentExchange,
} from "../topology/arguments.ts";
import { bindingSpecOf, type ExchangeEntry, exchangeSpecOf, keys, type QueueEntry } from "../topology/entries.ts";
import type { Model } from "../topology/model.ts";
import { checkName, describe, notFound, reservedPrefix } from "../topology/names.ts";
import { policyFor } from "../topology/policies.ts";
import { collect, dropExchange } from "../topology/removal.ts";
import { checkWeight } from "../topology/routing/consistent-hash.ts";
import { checkLocalRandomBinding } from "../topology/routing/local-random.ts";
import { claimPrefix } from "../topology/twins.ts";
import { storeTable } from "../topology/values.ts";
import type { Draft } from "../topology/writer.ts";

/** The session that declares or deletes an exchange, queue or binding, reduced to what those operations need. */
export interface Declarer {
  readonly caller: BusCaller;
  readonly virtualHost: string;
  /** The ids of the session's exclusive queues. */
  readonly exclusiveIds: Set<string>;
  readonly isClosed: boolean;
  /** Reports that the session's exclusive queues or its consumer registrations are gone. */
  lose(): void;
}

export async function declareExchange(
  model: Model,
  session: Declarer,
  spec: ExchangeSpec,
  signal: AbortSignal,
): Promise<void> {
  await model.writer.change(decideExchange(model, session, spec), signal);
  model.warnIgnored("exchange argument", ignoredExchangeArguments(spec));
}

export function decideExchange(
  model: Model,
  { caller, virtualHost }: Declarer,
  spec: ExchangeSpec,
): (draft: Draft) => void {
  const { state, access } = model;
  const { name } = spec;
  requireNamed(name);
  checkName("an exchange's name", name);
  const { alternate } = exchangeRulesOf(virtualHost, spec);
  const value = { ...exchangeSpecOf(spec), id: model.newId(), virtualHost, user: caller.session.principal.user };
  return (draft) => {
    const target = access.target("exchange", virtualHost, name);
    const current = state.exchange(virtualHost, name);
    if (current !== undefined) {
      if (current.version > 0) unwrap(access.checkRedeclare(caller, target));
      return requireEquivalentExchange(virtualHost, spec, current);
    }
    requireUnreserved("exchange", name);
    unwrap(access.check(caller, "create", target));
    claimPrefix(model, draft, virtualHost);
    if (alternate !== undefined)
      unwrap(access.check(caller, "read", target) ?? access.checkWrite(caller, virtualHost, alternate));
    draft.add(keys.exchange(virtualHost, name), { ...value, applied: policyFor(state, virtualHost, spec) });
  };
}

export async function checkExchange(model: Model, { caller, virtualHost }: Declarer, name: string): Promise<void> {
  await model.whenCurrent();
  const exchange = model.state.exchange(virtualHost, name);
  if (name === "" || exchange?.version === 0) return;
  unwrap(model.access.checkDescribe(caller, model.access.target("exchange", virtualHost, name)));
  if (exchange === undefined) throw notFound("exchange", virtualHost, name);
}

export async function deleteExchange(
  model: Model,
  { caller, virtualHost }: Declarer,
  name: string,
  ifUnused: boolean,
  signal: AbortSignal,
): Promise<void> {
  const { state, access } = model;
  const subject = describe("exchange", virtualHost, name);
  requireNamed(name);
  if (name.startsWith(reservedPrefix)) throw new ExchangeError("denied", `deletion of system ${subject} not allowed`);
  unwrap(access.check(caller, "delete", access.target("exchange", virtualHost, name)));
  const sources = await model.writer.change((draft) => {
    const exchange = state.exchange(virtualHost, name);
    if (exchange === undefined) return [];
    if (ifUnused && state.isBound(exchange.id)) throw new ExchangeError("precondition", `${subject} in use`);
    dropExchange(draft, exchange);
    return sourcesOf(model, exchange.id);
  }, signal);
  await collectExchanges(model, sources, signal);
}

export async function bind(model: Model, session: Declarer, spec: BindingSpec, signal: AbortSignal): Promise<void> {
  await model.writer.change(decideBinding(model, session, spec), signal);
  const source = model.state.exchange(session.virtualHost, spec.source);
  model.warnIgnored("binding argument", ignoredBindingArguments(source?.routing, spec.arguments));
}

export function decideBinding(model: Model, session: Declarer, spec: BindingSpec): (draft: Draft) => void {
  const { caller, virtualHost } = session;
  checkName("a routing key", spec.routingKey.replaceAll("\0", " "));
  if (spec.selector !== undefined) selectorOf(spec.selector);
  return (draft) => {
    const { source, destination } = endsOf(model, session, spec);
    if (source === undefined) throw notFound("exchange", virtualHost, spec.source);
    if (destination === undefined) throw notFound(spec.destinationKind, virtualHost, spec.destination);
    const { routing, id: sourceId } = source;
    if (routing === "headers") checkHeadersBinding(spec.arguments);
    if (routing === hashType) checkWeight(spec.routingKey);
    if (routing === localRandomType) checkLocalRandomBinding(spec);
    const key = bindingKey(source, destination, spec);
    if (model.state.versionOf(key) > 0) return;
    const { user } = caller.session.principal;
    const isRestricted = isBusExchange(virtualHost, spec.source) && model.access.isRestricted(caller, spec.routingKey);
    const ends = { sourceId, destinationId: destination.id, routing };
    draft.add(key, { ...bindingSpecOf(spec), ...ends, virtualHost, user, isRestricted: isRestricted || undefined });
    draft.check(source.key);
    draft.check(destination.key);
    if (source.version > 0) draft.markBound(sourceId);
  };
}

/** Removes a binding. Succeeds if the binding or either of its ends is missing. */
export async function unbind(model: Model, session: Declarer, spec: BindingSpec, signal: AbortSignal): Promise<void> {
  const sources = await model.writer.change((draft) => {
    const { source, destination } = endsOf(model, session, spec);
    if (source === undefined || destination === undefined) return [];
    draft.delete(bindingKey(source, destination, spec));
    return source.isAutoDelete ? [source] : [];
  }, signal);
  await collectExchanges(model, sources, signal);
}

/** The auto-delete exchanges that are bound to a destination. */
export function sourcesOf({ state }: Model, destinationId: string): ExchangeEntry[] {
  const sources = new Set([...state.bindingsTo(destinationId)].map(({ sourceId }) => state.byId(sourceId)));
  return [...sources].filter((source): source is ExchangeEntry => source?.isAutoDelete === true);
}

/**
 * Deletes the auto-delete exchanges that have lost their last binding. The background cleanup would too, but only
 * after the caller's response.
 */
export async function collectExchanges(
  model: Model,
  exchanges: readonly ExchangeEntry[],
  signal: AbortSignal,
): Promise<void> {
  for (const { key, id } of exchanges) {
    const sources = await model.writer.change((draft) => {
      collect(draft, key);
      return draft.isEmpty ? [] : sourcesOf(model, id);
    }, signal);
    await collectExchanges(model, sources, signal);
  }
}

export function requireUnreserved(kind: "queue" | "exchange", name: string): void {
  if (name.startsWith(reservedPrefix))
    throw new ExchangeError("denied", `${kind} name '${name}' contains reserved prefix '${reservedPrefix}*'`);
}

/**
 * Checks that a session may use a queue.
 * @throws {ExchangeError} "locked" if it is exclusive to another session.
 */
export function requireUnlocked({ exclusiveIds }: Declarer, queue: QueueEntry): void {
  if (queue.isExclusive && !exclusiveIds.has(queue.id)) throw lockedError(queue);
}

export function lockedError({ virtualHost, name }: QueueEntry): ExchangeError {
  const hint = "It could be declared on another connection, or with another value of exclusive";
  const subject = describe("queue", virtualHost, name);
  return new ExchangeError("locked", `cannot obtain exclusive access to locked ${subject}. ${hint}`);
}

function requireNamed(exchange: string): void {
  if (exchange === "") throw new ExchangeError("denied", "operation not permitted on the default exchange");
}

function bindingKey(source: ExchangeEntry, destination: ExchangeEntry | QueueEntry, spec: BindingSpec): string {
  const digest = digestOf([source.id, spec.routingKey, storeTable(spec.arguments), spec.selector ?? null]);
  return keys.binding(destination.id, digest);
}

/** Looks up a binding's source and destination, and checks the caller's permissions on them. */
function endsOf({ state, access }: Model, session: Declarer, spec: BindingSpec) {
  const { caller, virtualHost } = session;
  const isQueue = spec.destinationKind === "queue";
  const queue = isQueue ? state.queue(virtualHost, spec.destination) : undefined;
  requireNamed(spec.source);
  if (isQueue) unwrap(access.check(caller, "write", access.target("queue", virtualHost, spec.destination)));
  else {
    requireNamed(spec.destination);
    unwrap(access.checkWrite(caller, virtualHost, spec.destination));
  }
  if (isBusExchange(virtualHost, spec.source)) {
    // Only a queue with one reader can drop what that reader may not have. Elsewhere it would block the queue.
    const isChecked = queue?.storage.kind === "exclusive";
    const needsAll = !isChecked || queue.rules.deadLetterExchange !== undefined;
    unwrap(access.checkPattern(caller, "read", spec.routingKey, needsAll));
  } else unwrap(access.check(caller, "read", access.target("exchange", virtualHost, spec.source)));
  if (queue !== undefined) requireUnlocked(session, queue);
  const destination = isQueue ? queue : state.exchange(virtualHost, spec.destination);
  return { source: state.exchange(virtualHost, spec.source), destination };
}
