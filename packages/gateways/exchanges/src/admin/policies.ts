// Stores and deletes policies, and waits until the reaper has applied the change.

import type { BusCaller } from "@varve/gateway";
import { clusterResource, policyArguments, policyKeysWithoutEffect } from "@varve/model";
import { stateLimits, TimeSlicer } from "@varve/runtime";
import { ExchangeError } from "../errors.ts";
import { policiesPerHostMax } from "../limits.ts";
import { exchangeRulesOf, queueRulesOf } from "../topology/arguments.ts";
import { keys, type PolicyEntry, type PolicyValue } from "../topology/entries.ts";
import type { Model } from "../topology/model.ts";
import { checkName } from "../topology/names.ts";
import { compilePattern } from "../topology/pattern.ts";
import { awaitsPolicy, keysConcernedBy, warnAboutStreamPolicies } from "../topology/policies.ts";
import type { Policy } from "../topology/values.ts";
import type { Draft } from "../topology/writer.ts";
import { audited, requireAcl } from "./audit.ts";

export type PolicySpec = Omit<PolicyValue, "user">;

const scopes = ["all", "exchanges", "queues", "classic_queues", "quorum_queues"];

export class Policies {
  readonly #model: Model;
  readonly #caller: BusCaller;

  constructor(model: Model, caller: BusCaller) {
    this.#model = model;
    this.#caller = caller;
  }

  get mayList(): boolean {
    return this.#caller.session.permissions.allows("describe", clusterResource);
  }

  /**
   * Lists a virtual host's policies, sorted by name.
   * @throws {ExchangeError} "denied"
   */
  list(virtualHost: string): PolicyEntry[] {
    requireAcl(this.#caller, "describe");
    return [...this.#model.state.policiesOf(virtualHost)].sort((one, other) => (one.name < other.name ? -1 : 1));
  }

  /**
   * Creates or replaces a policy. Needs `alter` on the cluster, since a policy can drop or divert any queue's
   * messages.
   * @returns whether it is new.
   */
  async put(spec: PolicySpec): Promise<boolean> {
    const { state } = this.#model;
    const { virtualHost, name } = spec;
    const key = keys.policy(virtualHost, name);
    requireAcl(this.#caller, "alter");
    if (!state.hasVirtualHost(virtualHost)) throw new ExchangeError("not-found", `no vhost '${virtualHost}'`);
    checkPolicy(spec);
    const isNew = !state.entries.has(key);
    await this.#change("put-policy", virtualHost, name, (draft) => {
      if (!state.entries.has(key) && state.policiesOf(virtualHost).size >= policiesPerHostMax)
        throw new ExchangeError(
          "limit",
          `a virtual host may have ${policiesPerHostMax} policies; ${stateLimits["amqp-policies"].remedy}`,
        );
      draft.add(key, { ...spec, user: this.#caller.session.principal.user });
    });
    return isNew;
  }

  async delete(virtualHost: string, name: string): Promise<void> {
    const key = keys.policy(virtualHost, name);
    requireAcl(this.#caller, "alter");
    if (!this.#model.state.entries.has(key))
      throw new ExchangeError("not-found", `no policy '${name}' in vhost '${virtualHost}'`);
    await this.#change("delete-policy", virtualHost, name, (draft) => draft.delete(key));
  }

  #change(action: string, virtualHost: string, name: string, decide: (draft: Draft) => void): Promise<void> {
    const { state, tasks, writer, mirror, leases, context } = this.#model;
    const change = tasks.run("apply the policy", async (signal) => {
      await writer.change(decide, signal);
      const slicer = new TimeSlicer(context.gateway.ports.clock);
      for (const key of await keysConcernedBy(this.#model, virtualHost, name)) {
        if (slicer.shouldYield) await slicer.yieldNow();
        warnAboutStreamPolicies(this.#model, state.entries.get(key));
        await mirror.until(() => !awaitsPolicy(state, state.entries.get(key)), signal);
      }
      await leases.spread(signal);
    });
    return audited(this.#caller, action, `${virtualHost} ${name}`, change);
  }
}

/** Validates a policy. Every value must be valid for any queue, since a stored declaration is never rejected. */
function checkPolicy(spec: PolicySpec): void {
  const { virtualHost, name, applyTo, definition } = spec;
  const invalid = (problem: string) => new ExchangeError("precondition", `invalid policy '${name}': ${problem}`);
  checkName("a policy's name", name);
  const policy = { ...spec, isOperator: false, pattern: compilePattern(spec.pattern) };
  if (!scopes.includes(applyTo)) throw invalid(`apply-to must be one of ${scopes.join(", ")}`);
  if (!Number.isSafeInteger(spec.priority)) throw invalid("its priority must be a whole number");
  if (Object.keys(definition).length === 0) throw invalid("its definition is empty");
  const unknown = policyKeysWithoutEffect(spec);
  if (unknown.length > 0) throw invalid(`Varve has no equivalent of ${unknown.join(", ").slice(0, 500)}`);
  const { "dead-letter-strategy": strategy = "at-most-once", "consumer-timeout": timeoutMs = 1 } = definition;
  if (strategy !== "at-most-once" && strategy !== "at-least-once")
    throw invalid("dead-letter-strategy must be at-most-once or at-least-once");
  if (typeof timeoutMs !== "number" || timeoutMs < 1) throw invalid("consumer-timeout must be a positive number");
  const flags = { name, isDurable: true, isAutoDelete: false, arguments: [] };
  const declared = definition["dead-letter-exchange"] === undefined ? { "x-dead-letter-exchange": "" } : {};
  const ofQueue = { ...declared, ...policyArguments([policy], "quorum", declared) } as Policy;
  queueRulesOf(virtualHost, { ...flags, isExclusive: false, policy: ofQueue });
  const ofExchange = policyArguments([policy], "exchange", {}) as Policy;
  exchangeRulesOf(virtualHost, { ...flags, type: "direct", isInternal: false, policy: ofExchange });
}
