// The routes for the policies of namespaces and topics. Each policy is a topic setting.

import { RestError } from "@varve/listener";
import { topicConfigTable } from "@varve/model";
import type { Json } from "@varve/schemas";
import { requireAccess } from "../topics.ts";
import { audited, bodyOf, type Call, type Routes, requireOnCluster } from "./call.ts";
import { nameOf, type Policies } from "./namespaces.ts";
import { alterTopic, placeOf, topicPath } from "./topic-changes.ts";

type PolicyKey = keyof Policies;

const [deduplication, strategy] = ["pulsar.deduplication.enable", "pulsar.schema.compatibility"] as const;
const namespacePath = "/admin/v2/namespaces/*/*";

export const policyRoutes: Routes = {
  [`GET ${namespacePath}/deduplication`]: async (call, ...parts) => (await policiesOf(call, parts))[deduplication],
  [`POST ${namespacePath}/deduplication`]: (call, ...parts) =>
    setOnNamespace(call, parts, deduplication, policiesFrom(bodyOf(call), null)),
  [`DELETE ${namespacePath}/deduplication`]: (call, ...parts) => setOnNamespace(call, parts, deduplication, {}),

  [`GET ${namespacePath}/schemaCompatibilityStrategy`]: async (call, ...parts) =>
    (await policiesOf(call, parts))[strategy] ?? "UNDEFINED",
  [`PUT ${namespacePath}/schemaCompatibilityStrategy`]: (call, ...parts) =>
    setOnNamespace(call, parts, strategy, policiesFrom(null, bodyOf(call))),

  [`GET ${topicPath}/deduplicationEnabled`]: (call, ...parts) => getOfTopic(call, parts, deduplication),
  [`POST ${topicPath}/deduplicationEnabled`]: (call, ...parts) =>
    setOnTopic(call, parts, deduplication, policiesFrom(bodyOf(call), null)),
  [`DELETE ${topicPath}/deduplicationEnabled`]: (call, ...parts) => setOnTopic(call, parts, deduplication, {}),

  [`GET ${topicPath}/schemaCompatibilityStrategy`]: (call, ...parts) => getOfTopic(call, parts, strategy),
  [`PUT ${topicPath}/schemaCompatibilityStrategy`]: (call, ...parts) =>
    setOnTopic(call, parts, strategy, policiesFrom(null, bodyOf(call))),
  [`DELETE ${topicPath}/schemaCompatibilityStrategy`]: (call, ...parts) => setOnTopic(call, parts, strategy, {}),
};

/**
 * Converts a request's policies to topic settings, without those that are not set.
 * @throws {RestError} 400
 */
export function policiesFrom(deduplicates: Json = null, strategyName: Json = null): Policies {
  if (deduplicates !== null && typeof deduplicates !== "boolean")
    throw new RestError(400, "deduplication must be true or false");
  const { choices } = topicConfigTable[strategy];
  const chosen = choices.find((choice) => choice === strategyName);
  if (chosen === undefined && strategyName !== null && strategyName !== "UNDEFINED")
    throw new RestError(400, `the strategy must be one of ${choices.join(", ")}`);
  return { ...(deduplicates !== null && { [deduplication]: deduplicates }), ...(chosen && { [strategy]: chosen }) };
}

/** Changes the settings of the namespace's topics, except those that differ from its earlier policy. */
export async function applyPolicies(call: Call, namespace: string, before: Policies, after: Policies): Promise<void> {
  for (const key of [deduplication, strategy]) {
    const fallback = topicConfigTable[key].default;
    const [from, to] = [before[key] ?? fallback, after[key] ?? fallback];
    if (from === to) continue;
    for (const { topic, known } of [...call.node.topics.inNamespace(namespace)])
      if (known.config[key] === from) await alterTopic(call, topic, key, to);
  }
}

async function policiesOf(call: Call, parts: readonly string[]): Promise<Policies> {
  requireOnCluster(call, "describe");
  return (await call.namespaces.require(nameOf(...parts), call.signal)).policies ?? {};
}

async function setOnNamespace(call: Call, parts: readonly string[], key: PolicyKey, wanted: Policies): Promise<void> {
  const { namespaces, signal } = call;
  const name = nameOf(...parts);
  requireOnCluster(call, "alter-configs");
  const { policies: before = {} } = await namespaces.require(name, signal);
  const after = { ...before, [key]: wanted[key] };
  // The topics come first, so that a repeat completes a call that has failed halfway.
  await applyPolicies(call, name, before, after);
  const update = namespaces.update(name, ({ policies }) => ({ policies: { ...policies, [key]: wanted[key] } }), signal);
  await audited(call, "alter-namespace", `namespace ${name}`, update);
  // Some may have been created meanwhile.
  await applyPolicies(call, name, before, after);
}

async function getOfTopic(call: Call, parts: readonly string[], key: PolicyKey): Promise<unknown> {
  const place = await placeOf(call, parts);
  requireAccess(call.caller, "describe-configs", place);
  return place.config[key];
}

async function setOnTopic(call: Call, parts: readonly string[], key: PolicyKey, wanted: Policies): Promise<void> {
  const { topic, namespace } = await placeOf(call, parts);
  const value = wanted[key] ?? (await call.namespaces.policiesOf(namespace, call.signal))[key];
  await alterTopic(call, topic, key, value ?? topicConfigTable[key].default);
}
