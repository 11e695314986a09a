// Finds the policy of a queue or an exchange, and stores its effect in the entry.

import { type AmqpPolicy, getOrInsert, matchingPolicies, policyArguments } from "@varve/model";
import { forEachInSlices } from "@varve/runtime";
import { argumentsJson } from "../admin/json-arguments.ts";
import type { ExchangeSpec, QueueSpec } from "../contract.ts";
import { queueTypeOf } from "./arguments.ts";
import type { Declarations } from "./declarations.ts";
import {
  type AppliedPolicy,
  type Entry,
  type ExchangeEntry,
  exchangeSpecOf,
  keys,
  type PolicyEntry,
  type QueueEntry,
  queueValueOf,
  rulesOf,
} from "./entries.ts";
import type { Model } from "./model.ts";
import { compilePattern } from "./pattern.ts";
import type { Policy } from "./values.ts";

const compiled = new WeakMap<PolicyEntry, AmqpPolicy>();

function compile(entry: PolicyEntry): AmqpPolicy {
  return getOrInsert(compiled, entry, () => ({ ...entry, isOperator: false, pattern: compilePattern(entry.pattern) }));
}

function matchesName(policy: PolicyEntry, name: string): boolean {
  return compile(policy).pattern!.test(name);
}

/**
 * Returns the keys of the exchanges and queues that a change of one policy can affect: those that have the policy
 * now, or match its pattern. Testing every exchange and queue against every policy would be too slow.
 */
export async function keysConcernedBy({ state, context }: Model, virtualHost: string, name: string): Promise<string[]> {
  const policy = state.entries.get(keys.policy(virtualHost, name));
  const concerned: string[] = [];
  await forEachInSlices(context.gateway.ports.clock, [...state.declaredIn(virtualHost)], (entry) => {
    if (entry.applied?.name === name || (policy?.kind === "policy" && matchesName(policy, entry.name)))
      concerned.push(entry.key);
  });
  return concerned;
}

/**
 * Returns the settings that a virtual host's policies now give one of its queues or exchanges. No policy applies
 * to a stream.
 */
export function policyFor(
  state: Declarations,
  virtualHost: string,
  spec: QueueSpec | ExchangeSpec,
): AppliedPolicy | undefined {
  const policies = state.policiesOf(virtualHost);
  if (policies.size === 0) return undefined;
  const target = "type" in spec ? "exchange" : queueTypeOf(spec);
  if (target === "stream") return undefined;
  // Of equal priorities the first name wins, on every node.
  const named = [...policies].filter((policy) => matchesName(policy, spec.name));
  const sorted = named.sort((one, other) => (one.name < other.name ? -1 : 1));
  const matches = matchingPolicies(sorted.map(compile), target, spec.name);
  if (matches[0] === undefined) return undefined;
  const declared = { ...JSON.parse(argumentsJson(spec.arguments)), ...spec.policy };
  return { name: matches[0].name, overrides: policyArguments(matches, target, declared) as Policy };
}

/**
 * Logs a warning for each policy that matches a stream queue, since policies do not apply to streams. Each policy
 * name is logged once.
 */
export function warnAboutStreamPolicies(model: Model, entry: Entry | undefined): void {
  if (entry?.kind !== "queue" || entry.rules.stream === undefined) return;
  for (const policy of model.state.policiesOf(entry.virtualHost))
    if ((policy.applyTo === "all" || policy.applyTo === "queues") && matchesName(policy, entry.name))
      model.warnIgnored("policy for a stream", [policy.name]);
}

/**
 * Whether the policy that applies to a queue or exchange has changed. An exclusive queue keeps the one from its
 * declaration.
 */
export function awaitsPolicy(state: Declarations, entry: Entry | undefined): entry is QueueEntry | ExchangeEntry {
  if (entry?.kind !== "exchange" && (entry?.kind !== "queue" || entry.isExclusive || entry.isCreating)) return false;
  return JSON.stringify(entry.applied) !== JSON.stringify(policyFor(state, entry.virtualHost, entry));
}

/**
 * Applies the current policy to a queue or exchange. The share group changes first, so that the entry shows only a
 * policy that is in force. Safe to repeat.
 */
export async function applyPolicy(
  { state, groupStore, writer }: Model,
  key: string,
  signal: AbortSignal,
): Promise<void> {
  const entry = state.entries.get(key);
  if (!awaitsPolicy(state, entry)) return;
  const { id, virtualHost, user } = entry;
  const applied = policyFor(state, virtualHost, entry);
  if (entry.kind === "queue") await groupStore.configure({ ...entry, rules: rulesOf({ ...entry, applied }) }, signal);
  const value = entry.kind === "queue" ? queueValueOf(entry) : { ...exchangeSpecOf(entry), id, virtualHost, user };
  await writer.store((draft) => {
    if (state.versionOf(key) === entry.version) draft.put(key, { ...value, applied });
  }, signal);
}
