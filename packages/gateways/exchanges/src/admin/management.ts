// What RabbitMQ's management API needs of the model beyond a session: listings, virtual hosts, policies and
// connections, for one caller. Promises reject with an `ExchangeError`.

import type { BusCaller, ProtocolContext } from "@varve/gateway";
import { forEachInSlices } from "@varve/runtime";
import type { HostSession, QueueDescription } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import { exchangesOf } from "../session/exchanges.ts";
import { descriptionOf } from "../session/queue-storage.ts";
import type { QueueFigures } from "../stores/contract.ts";
import {
  type BindingEntry,
  type Entry,
  type ExchangeEntry,
  keys,
  type PolicyEntry,
  predeclaredTypes,
  type QueueEntry,
} from "../topology/entries.ts";
import { type Model, modelOf } from "../topology/model.ts";
import { defaultVirtualHost } from "../topology/names.ts";
import { type Declared, isHostShown, isShown } from "../topology/visibility.ts";
import { Connections } from "./connections.ts";
import { Policies } from "./policies.ts";
import { figuresOf } from "./queue-figures.ts";
import { VirtualHosts } from "./virtual-hosts.ts";

/** How long a listing waits for a queue's message counts, in case the queue's node is down. */
const figuresMsMax = 5_000;

export interface ManagedQueue extends QueueDescription {
  readonly appliedPolicy: PolicyEntry | undefined;
}

export class Management {
  readonly virtualHosts: VirtualHosts;
  readonly policies: Policies;
  readonly connections: Connections;
  readonly #model: Model;
  readonly #caller: BusCaller;

  /**
   * Creates the object through which a caller lists and manages exchanges and queues. Resolves once this node
   * knows every declaration that has completed on any node.
   */
  static async open(context: ProtocolContext, session: BusCaller["session"]): Promise<Management> {
    const model = modelOf(context);
    await model.whenCurrent();
    return new Management(model, { protocol: "amqp", clientId: "", session });
  }

  private constructor(model: Model, caller: BusCaller) {
    this.#model = model;
    this.#caller = caller;
    this.connections = new Connections(model, caller);
    this.policies = new Policies(model, caller);
    this.virtualHosts = new VirtualHosts(model, caller, this.connections);
  }

  /**
   * Runs `work` with a temporary AMQP session in the virtual host, under the caller's ACLs and quotas. The virtual
   * host must exist.
   */
  async inHost<Result>(virtualHost: string, work: (session: HostSession) => Promise<Result>): Promise<Result> {
    if (virtualHost !== defaultVirtualHost) this.#model.hostRights.require(this.#caller, virtualHost);
    if (!this.#model.state.hasVirtualHost(virtualHost))
      throw new ExchangeError("not-found", `no vhost '${virtualHost}'`);
    // A request has no connection to pause, so a quota delays its response.
    const holds: Promise<void>[] = [];
    const hold = () => {
      const { promise, resolve } = Promise.withResolvers<void>();
      holds.push(promise);
      return () => resolve();
    };
    const options = { hold, lost() {} };
    const session = await exchangesOf(this.#model.context).open(this.#caller, virtualHost, options);
    try {
      return await work(session);
    } finally {
      await Promise.all([session.close(), ...holds]);
    }
  }

  /** The names of the virtual hosts that the caller may see, sorted. */
  async hostNames(): Promise<string[]> {
    const names = new Set([defaultVirtualHost]);
    await this.#visit((entry) => entry.kind !== "removed" && "virtualHost" in entry && names.add(entry.virtualHost));
    return [...names].filter((name) => isHostShown(this.#model.state, this.#caller, name)).sort();
  }

  /**
   * Lists the exchanges, queues or bindings (`kind`) that the caller may see, unsorted, and without the
   * predeclared exchanges.
   */
  async list<Kind extends Declared["kind"]>(
    kind: Kind,
    virtualHost: string | undefined,
  ): Promise<Extract<Declared, { kind: Kind }>[]> {
    const { state } = this.#model;
    if (virtualHost !== undefined) this.virtualHosts.get(virtualHost);
    const found: Declared[] = [];
    await this.#visit((visited) => {
      if (visited.kind !== kind) return;
      const entry = visited as Declared;
      if (entry.virtualHost === (virtualHost ?? entry.virtualHost) && isShown(state, this.#caller, entry))
        found.push(entry);
    });
    return found as Extract<Declared, { kind: Kind }>[];
  }

  predeclaredExchanges(virtualHost: string): ExchangeEntry[] {
    return [...predeclaredTypes.keys()].map((name) => this.#model.state.exchange(virtualHost, name)!);
  }

  /** Looks up an exchange. Undefined if it does not exist, or the caller may not see it. */
  exchange(virtualHost: string, name: string): ExchangeEntry | undefined {
    const { state } = this.#model;
    const exchange = state.exchange(virtualHost, name);
    const isVisible =
      exchange?.version === 0 ? isHostShown(state, this.#caller, virtualHost) : isShown(state, this.#caller, exchange);
    return isVisible ? exchange : undefined;
  }

  queue(virtualHost: string, name: string): QueueEntry | undefined {
    const queue = this.#model.state.queue(virtualHost, name);
    return isShown(this.#model.state, this.#caller, queue) ? queue : undefined;
  }

  bindings(end: "source" | "destination", { id }: QueueEntry | ExchangeEntry): BindingEntry[] {
    const { state } = this.#model;
    const bindings = end === "source" ? (state.bindingsFrom(id)?.all ?? []) : state.bindingsTo(id);
    return [...bindings].filter(
      (binding) => state.isLive(binding) && this.#showsEnd(binding.sourceId) && this.#showsEnd(binding.destinationId),
    );
  }

  /** Counts a queue's consumers on all nodes. Those of an exclusive queue are missing; only `figuresOf` has them. */
  consumersOf({ id }: QueueEntry): number {
    return this.#model.state.consumersOf(id);
  }

  describeQueue(queue: QueueEntry): ManagedQueue {
    const { state } = this.#model;
    const appliedPolicy =
      queue.applied &&
      (state.entries.get(keys.policy(queue.virtualHost, queue.applied.name)) as PolicyEntry | undefined);
    return { ...descriptionOf(this.#model, queue), appliedPolicy };
  }

  /**
   * Fetches a queue's message counts.
   * @returns undefined if the queue is gone, or its node cannot tell.
   */
  figuresOf(queue: QueueEntry): Promise<QueueFigures | undefined> {
    const model = this.#model;
    return model.tasks
      .run("count a queue's messages", (signal) => figuresOf(model, queue, signal), figuresMsMax)
      .catch((error) => {
        if (error instanceof ExchangeError && (error.kind === "not-found" || queue.isExclusive)) return undefined;
        throw error;
      });
  }

  #showsEnd(id: string): boolean {
    const end = this.#model.state.byId(id);
    return end?.version === 0 || isShown(this.#model.state, this.#caller, end);
  }

  async #visit(visit: (entry: Entry) => unknown): Promise<void> {
    const { state, context } = this.#model;
    await forEachInSlices(context.gateway.ports.clock, [...state.entries.values()], (entry) => void visit(entry));
  }
}
