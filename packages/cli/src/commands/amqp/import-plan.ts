// Splits a RabbitMQ export into Varve's declarations and what cannot be carried over.

import type { AmqpDeclarations } from "@varve/client";
import {
  type AmqpPolicy,
  type AmqpPolicyTarget,
  foreignPolicyKeysOf,
  matchingPolicies,
  policyArguments,
  policyCovers,
  policyKeysWithoutEffect,
} from "@varve/model";
import { CommandError } from "../../failures/failure.ts";
import { printable } from "../../terminal/table.ts";
import type { Fields, JsonObject } from "./definitions-file.ts";
import { policyOf } from "./policies.ts";
import { bindingName } from "./text.ts";

export interface Omission {
  readonly kind: string;
  /** The virtual host of the item that is not imported. Null if the item belongs to the whole cluster. */
  readonly virtualHost: string | null;
  readonly name: string;
  readonly reason: string;
}

export interface ImportPlan {
  readonly declarations: AmqpDeclarations;
  readonly omissions: readonly Omission[];
}

const predeclaredExchanges = ["", "amq.direct", "amq.fanout", "amq.headers", "amq.match", "amq.topic"];
const routingTypes = ["direct", "fanout", "topic", "headers"];
/** The exchange types that are not valid as the `x-delayed-type` of a delayed-message exchange. */
const undelayedTypes = ["x-delayed-message", "x-consistent-hash", "x-local-random"];

/**
 * Splits a RabbitMQ export into the declarations to import and the items that cannot be.
 * @param onlyHost imports only this virtual host, and the entries that name none.
 * @throws {CommandError} for a malformed entry.
 */
export function planImport(file: Fields, onlyHost: string | undefined): ImportPlan {
  return new Planner(file, onlyHost).plan();
}

class Planner {
  readonly #file: Fields;
  readonly #onlyHost: string | undefined;
  readonly #omissions: Omission[] = [];
  /** The exchanges, queues and bindings seen so far, each mapped to whether it will be imported. */
  readonly #seen = new Map<string, boolean>();
  readonly #defaultTypes = new Map<string, string>();
  readonly #policies = new Map<string, AmqpPolicy[]>();
  readonly #appliedPolicies = new Set<AmqpPolicy>();
  /** For each policy that RabbitMQ ignores for some type of queue, a note that says why and what the import does. */
  readonly #foreignNotes = new Map<AmqpPolicy, Map<AmqpPolicyTarget, string>>();
  readonly #quorumQueues = new Set<string>();
  readonly #hosts = new Set<string>();
  readonly #limitedHosts = new Set<string>();

  constructor(file: Fields, onlyHost: string | undefined) {
    this.#file = file;
    this.#onlyHost = onlyHost;
  }

  plan(): ImportPlan {
    this.#readHosts();
    this.#readAccess();
    this.#readPolicies();
    const exchanges = this.#entries("exchanges").flatMap(([host, entry]) => this.#exchange(host, entry));
    const queues = this.#entries("queues").flatMap(([host, entry]) => this.#queue(host, entry));
    const bindings = this.#entries("bindings").flatMap(([host, entry]) => this.#binding(host, entry));
    const declarations = { exchanges, queues, bindings };
    this.#reviewTargets(declarations);
    this.#reviewDeliveryLimits(queues);
    for (const host of this.#policies.keys()) this.#reviewPredeclared(host);
    for (const policy of [...this.#policies.values()].flat()) this.#reviewPolicy(policy);
    if (this.#onlyHost !== undefined && !this.#hosts.has(this.#onlyHost))
      throw new CommandError("notFound", printable(`the file has no virtual host ${JSON.stringify(this.#onlyHost)}`));
    const used = new Set([...exchanges, ...queues, ...bindings].map(({ virtualHost }) => virtualHost));
    for (const host of this.#hosts)
      if (!used.has(host)) this.#omit("vhost", host, host, "it has nothing to create; a virtual host exists by use");
    return { declarations, omissions: this.#omissions };
  }

  #entries(section: string, hostField = "vhost"): (readonly [virtualHost: string, entry: Fields])[] {
    const selected = this.#file
      .list(section)
      .map((entry) => [entry.text(hostField, this.#onlyHost ?? "/"), entry] as const)
      .filter(([host]) => this.#onlyHost === undefined || host === this.#onlyHost);
    for (const [host] of selected) this.#hosts.add(host);
    return selected;
  }

  #omit(kind: string, virtualHost: string | null, name: string, reason: string): [] {
    this.#omissions.push({ kind, virtualHost, name, reason });
    return [];
  }

  #readHosts(): void {
    // The export of one virtual host has its fields at the top.
    for (const [host, entry] of [[this.#onlyHost ?? "/", this.#file] as const, ...this.#entries("vhosts", "name")]) {
      const type = entry.object("metadata").text("default_queue_type", entry.text("default_queue_type", "classic"));
      this.#defaultTypes.set(host, type);
      if (Object.keys(entry.values.limits ?? {}).length > 0) this.#omitLimits(host);
    }
  }

  #readAccess(): void {
    for (const user of this.#file.list("users"))
      this.#omit("user", null, user.text("name"), "password hashes do not convert; run varve user add");
    for (const [section, kind] of [
      ["permissions", "permission"],
      ["topic_permissions", "topic permission"],
    ] as const)
      for (const [host, entry] of this.#entries(section))
        this.#omit(kind, host, entry.text("user"), "ACLs take prefixes, not patterns; run varve acl allow");
    for (const parameter of this.#file.list("global_parameters"))
      this.#omit("global parameter", null, parameter.text("name"), "Varve has no such parameter");
  }

  #readPolicies(): void {
    const add = (host: string, entry: Fields, body: Fields, isOperator: boolean) => {
      const policies = this.#policies.get(host) ?? [];
      policies.push(policyOf(host, entry.text("name"), body, isOperator));
      this.#policies.set(host, policies);
    };
    for (const [host, entry] of this.#entries("policies")) add(host, entry, entry, false);
    for (const [host, entry] of this.#entries("operator_policies")) add(host, entry, entry, true);
    for (const [host, entry] of this.#entries("parameters")) {
      const component = entry.text("component");
      if (component === "operator_policy") add(host, entry, entry.object("value"), true);
      else if (component === "vhost-limits") this.#omitLimits(host);
      else this.#omit("parameter", host, entry.text("name"), `Varve has no ${component}`);
    }
  }

  /**
   * Reports that a virtual host's limits are not imported. It does so once, since an export has them both in the
   * host and as a parameter.
   */
  #omitLimits(host: string): void {
    if (!this.#limitedHosts.has(host))
      this.#omit("vhost limits", host, host, "limits are per user; see varve quota set");
    this.#limitedHosts.add(host);
  }

  /** Warns of each exchange that the export refers to but lacks, since dead letters for it would be dropped. */
  #reviewTargets({ exchanges, queues, bindings }: AmqpDeclarations): void {
    const review = (host: string, name: unknown) => {
      if (typeof name !== "string" || predeclaredExchanges.includes(name)) return;
      const problem = "the file uses it but lacks it, as RabbitMQ exports no internal exchange; add it to the file";
      if (!this.#seen.has(keyOf("exchange", host, name))) this.#admit("exchange", host, name, problem);
    };
    for (const { virtualHost, arguments: table, policy } of [...exchanges, ...queues])
      for (const key of ["alternate-exchange", "x-dead-letter-exchange"])
        review(virtualHost, policy[key] ?? table[key]);
    for (const { virtualHost, source, destination, isToExchange } of bindings)
      for (const name of isToExchange ? [source, destination] : [source]) review(virtualHost, name);
  }

  #reviewDeliveryLimits(queues: AmqpDeclarations["queues"]): void {
    if (Number.parseInt(this.#file.text("rabbit_version", "0"), 10) < 4) return;
    const reason = "RabbitMQ's default of 20 redeliveries; add a delivery-limit policy to the file to keep it";
    for (const { virtualHost, name, arguments: table, policy } of queues) {
      const all = { ...table, ...policy };
      const getsDefault = all["x-queue-type"] === "quorum" && "x-dead-letter-exchange" in all;
      if (this.#quorumQueues.has(keyOf("queue", virtualHost, name)) && !("x-delivery-limit" in all) && !getsDefault)
        this.#omit("delivery limit", virtualHost, name, reason);
    }
  }

  /**
   * Checks whether a policy matches a virtual host's predeclared exchanges, such as `amq.direct`, which an export
   * does not list.
   */
  #reviewPredeclared(host: string): void {
    const names = predeclaredExchanges.filter((name) => {
      const matches = matchingPolicies(this.#policies.get(host)!, "exchange", name);
      return name !== "" && Object.keys(policyArguments(matches, "exchange", {})).length > 0;
    });
    if (names.length > 0) this.#omit("alternate exchange", host, names.join(", "), "amq.* exchanges take no policy");
  }

  #reviewPolicy(policy: AmqpPolicy): void {
    const omit = (reason: string) =>
      this.#omit(policy.isOperator ? "operator policy" : "policy", policy.virtualHost, policy.name, reason);
    const keys = policyKeysWithoutEffect(policy);
    const notes = [...(this.#foreignNotes.get(policy)?.values() ?? [])];
    if (policy.pattern === undefined)
      omit("its pattern is not a JavaScript regular expression; rewrite it in the file");
    else if (!this.#appliedPolicies.has(policy)) omit(["it applies to nothing that is imported", ...notes].join("; "));
    else if (keys.length > 0)
      omit([`only these keys, which have no equivalent: ${keys.join(", ")}`, ...notes].join("; "));
  }

  #policyArguments(host: string, target: AmqpPolicyTarget, name: string, declared: JsonObject): JsonObject {
    const policies = this.#policies.get(host) ?? [];
    const matches = matchingPolicies(policies, target, name);
    for (const policy of matches) this.#appliedPolicies.add(policy);
    for (const policy of policies) {
      const keys = foreignPolicyKeysOf(policy, target);
      if (keys.length === 0 || !policyCovers(policy, target, name)) continue;
      const cause = `RabbitMQ passes it over for ${target} queues because of ${keys.join(", ")}`;
      const notes = this.#foreignNotes.get(policy) ?? new Map<AmqpPolicyTarget, string>();
      if (matches.includes(policy))
        notes.set(target, `${cause}, but the import applies it to those that have no other`);
      else if (!notes.has(target)) notes.set(target, cause);
      this.#foreignNotes.set(policy, notes);
    }
    return policyArguments(matches, target, declared);
  }

  /**
   * Decides whether an exchange, queue or binding is imported, and reports it if not.
   * @param problem why it cannot be imported.
   */
  #admit(kind: string, host: string, name: string, problem: string | undefined, identity = name): boolean {
    const key = keyOf(kind, host, identity);
    const reason = this.#seen.has(key) ? "it is in the file twice; the first entry applies" : problem;
    if (!this.#seen.has(key)) this.#seen.set(key, problem === undefined);
    if (reason !== undefined) this.#omit(kind, host, name, reason);
    return reason === undefined;
  }

  #exchange(virtualHost: string, entry: Fields): AmqpDeclarations["exchanges"] {
    const common = commonFields(virtualHost, entry);
    const { name } = common;
    const type = entry.text("type", "direct");
    if (predeclaredExchanges.includes(name)) return [];
    const routing = type === "x-delayed-message" ? String(common.arguments["x-delayed-type"] ?? type) : type;
    let problem: string | undefined;
    if (name.startsWith("amq.")) problem = "it belongs to RabbitMQ itself";
    else if (!routingTypes.includes(routing) && !(routing === type && undelayedTypes.includes(type)))
      problem = `Varve has no exchange type ${routing}`;
    if (!this.#admit("exchange", virtualHost, name, problem)) return [];
    const policy = this.#policyArguments(virtualHost, "exchange", name, common.arguments);
    return [{ ...common, type, isInternal: entry.flag("internal", false), policy }];
  }

  #queue(virtualHost: string, entry: Fields): AmqpDeclarations["queues"] {
    const common = commonFields(virtualHost, entry);
    const { name } = common;
    const hostType = this.#defaultTypes.get(virtualHost);
    const defaultType = hostType === "quorum" || hostType === "stream" ? hostType : "classic";
    // RabbitMQ exports "undefined" for a type that was never set.
    const named = [entry.object("arguments").text("x-queue-type", "undefined"), entry.text("type", "undefined")];
    const type = (named.find((each) => each !== "undefined") ?? defaultType).replace(/^rabbit_|_queue$/g, "");
    let problem: string | undefined;
    if (type !== "classic" && type !== "quorum" && type !== "stream") problem = `Varve has no queue type ${type}`;
    else if (name.startsWith("amq.") || (common.isAutoDelete && !common.isDurable))
      problem = "it is temporary; its client declares it again";
    if (!this.#admit("queue", virtualHost, name, problem)) return [];
    if (type === "stream") return [{ ...common, arguments: { ...common.arguments, "x-queue-type": type }, policy: {} }];
    const policy = this.#policyArguments(virtualHost, type as AmqpPolicyTarget, name, common.arguments);
    if (type === "quorum") this.#quorumQueues.add(keyOf("queue", virtualHost, name));
    return [{ ...common, policy }];
  }

  #binding(virtualHost: string, entry: Fields): AmqpDeclarations["bindings"] {
    const kind = entry.text("destination_type", "queue");
    if (kind !== "queue" && kind !== "exchange") throw entry.invalid('"destination_type" must be queue or exchange');
    const binding = {
      virtualHost,
      source: entry.text("source"),
      destination: entry.text("destination"),
      isToExchange: kind === "exchange",
      routingKey: entry.text("routing_key", ""),
      arguments: entry.object("arguments").values,
    };
    // Every queue has this binding.
    if (binding.source === "" && kind === "queue" && binding.routingKey === binding.destination) return [];
    const isOmitted = (endKind: string, name: string) =>
      this.#seen.get(keyOf(endKind, virtualHost, name)) === false ||
      (name.startsWith("amq.") && !predeclaredExchanges.includes(name));
    let problem: string | undefined;
    if (isOmitted("exchange", binding.source)) problem = "its source is not carried over";
    else if (isOmitted(kind, binding.destination)) problem = "its destination is not carried over";
    return this.#admit("binding", virtualHost, bindingName(binding), problem, JSON.stringify(binding)) ? [binding] : [];
  }
}

function keyOf(kind: string, virtualHost: string, identity: string): string {
  return JSON.stringify([kind, virtualHost, identity]);
}

function commonFields(virtualHost: string, entry: Fields) {
  return {
    virtualHost,
    name: entry.text("name"),
    isDurable: entry.flag("durable", true),
    isAutoDelete: entry.flag("auto_delete", false),
    arguments: entry.object("arguments").values,
  };
}
