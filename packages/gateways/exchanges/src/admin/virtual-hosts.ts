// Creates and deletes virtual hosts. One that was never created exists while it has declarations.

import type { BusCaller } from "@varve/gateway";
import { ExchangeError } from "../errors.ts";
import { keys, type VirtualHostValue } from "../topology/entries.ts";
import type { Model } from "../topology/model.ts";
import { checkName, defaultVirtualHost, topicPrefixOf } from "../topology/names.ts";
import { dropExchange, dropQueue } from "../topology/removal.ts";
import { claimPrefix, requireNoGatewayPrefix, requireNoTwin } from "../topology/twins.ts";
import { hostResourceOf, isHostShown } from "../topology/visibility.ts";
import type { Draft } from "../topology/writer.ts";
import { audited, requireAcl } from "./audit.ts";
import type { Connections } from "./connections.ts";

export type HostSettings = Omit<VirtualHostValue, "virtualHost" | "user">;

const defaults: HostSettings = { description: "", tags: [], defaultQueueType: "classic" };
const deletionsInFlightMax = 500;

export class VirtualHosts {
  readonly #model: Model;
  readonly #caller: BusCaller;
  readonly #connections: Connections;

  constructor(model: Model, caller: BusCaller, connections: Connections) {
    this.#model = model;
    this.#caller = caller;
    this.#connections = connections;
  }

  /**
   * Returns a virtual host's settings.
   * @throws {ExchangeError} "not-found", also if the caller may not see it.
   */
  get(name: string): HostSettings {
    const { state } = this.#model;
    if (!isHostShown(state, this.#caller, name)) throw new ExchangeError("not-found", `no vhost '${name}'`);
    return state.virtualHost(name) ?? defaults;
  }

  /**
   * Creates a virtual host or changes its settings. Absent settings stay as they are.
   * @returns whether it is new.
   */
  async put(
    name: string,
    settings: { readonly [Key in keyof HostSettings]?: HostSettings[Key] | undefined },
  ): Promise<boolean> {
    const model = this.#model;
    const { state } = model;
    const key = keys.virtualHost(name);
    checkName("a virtual host's name", name);
    requireAcl(this.#caller, "create", hostResourceOf(name));
    const isNew = !state.hasVirtualHost(name);
    const decide = (draft: Draft) => {
      const current = state.virtualHost(name);
      claimPrefix(model, draft, name);
      if (current === undefined) requireNoTwin(draft, name);
      const before = current ?? defaults;
      const {
        description = before.description,
        tags = before.tags,
        defaultQueueType = before.defaultQueueType,
      } = settings;
      const isSame =
        JSON.stringify([description, tags, defaultQueueType]) ===
        JSON.stringify([before.description, before.tags, before.defaultQueueType]);
      if (current !== undefined && isSame) return;
      const { user } = this.#caller.session.principal;
      draft.add(key, { virtualHost: name, user, description, tags, defaultQueueType });
    };
    await audited(
      this.#caller,
      "put-virtual-host",
      name,
      model.tasks.run("create the virtual host", (signal) => model.writer.change(decide, signal)),
    );
    return isNew;
  }

  /**
   * Reserves the prefix of a virtual host's topic names against other virtual hosts. To do so, it explicitly
   * creates a host that so far exists only because clients use it. Call it before granting ACLs on that prefix;
   * like a grant, it needs `alter` on the cluster.
   * @throws {ExchangeError} "precondition" if another host or a gateway has the prefix already.
   */
  async reservePrefix(name: string): Promise<void> {
    const { state, tasks, writer } = this.#model;
    requireAcl(this.#caller, "alter");
    requireNoGatewayPrefix(name);
    const decide = (draft: Draft) => {
      requireNoTwin(draft, name);
      if (state.virtualHost(name) !== undefined) return;
      claimPrefix(this.#model, draft, name);
      draft.add(keys.virtualHost(name), { ...defaults, virtualHost: name, user: this.#caller.session.principal.user });
    };
    await tasks.run("create the virtual host", (signal) => writer.change(decide, signal));
  }

  /**
   * Deletes a virtual host with its queues, exchanges and policies, and closes its connections. Safe to repeat.
   * @param revoke removes the ACLs on the prefix of the host's topic names, which a later host would otherwise
   * inherit. It runs first, and only if the host was created explicitly and no other host has that prefix. It gets
   * the topics with that prefix that none of the host's queues has created.
   */
  async delete(name: string, revoke: (otherTopics: readonly string[]) => Promise<void>): Promise<void> {
    requireAcl(this.#caller, "alter");
    const { state } = this.#model;
    if (!state.hasVirtualHost(name)) throw new ExchangeError("not-found", `no vhost '${name}'`);
    if (name === defaultVirtualHost) throw new ExchangeError("precondition", "the vhost '/' cannot be deleted");
    if (state.virtualHost(name) !== undefined && state.twinsOf(name).length === 0)
      await revoke(await this.#otherTopicsOf(name));
    await audited(this.#caller, "delete-virtual-host", name, this.#deleteAll(name));
  }

  async #otherTopicsOf(name: string): Promise<string[]> {
    const { state, tasks, context } = this.#model;
    await tasks.run("delete the virtual host", (signal) => context.gateway.cluster.catchUp(signal));
    const prefix = topicPrefixOf(name);
    const topics = new Set([...context.broker.topicNames()].filter((topic) => topic.startsWith(prefix)));
    for (const entry of state.entries.values()) {
      if ((entry.kind !== "queue" && entry.kind !== "removed") || entry.virtualHost !== name) continue;
      if (entry.storage.kind === "topic" && entry.storage.ownsTopic) topics.delete(entry.storage.topic);
    }
    return [...topics];
  }

  /** Deletes everything in a virtual host. Its own entry goes last, so that a repeat after a failure still finds it. */
  async #deleteAll(name: string): Promise<void> {
    const { state, tasks, writer } = this.#model;
    await this.#connections.close({ virtualHost: name }, `vhost '${name}' is deleted`);
    const left = [...state.policiesOf(name), ...state.declaredIn(name)].map(({ key }) => key);
    const drop = (key: string) => (draft: Draft) => {
      const entry = state.entries.get(key);
      if (entry?.kind === "queue") dropQueue(draft, entry);
      else if (entry?.kind === "exchange") dropExchange(draft, entry);
      else draft.delete(key);
    };
    const goal = "delete the virtual host";
    while (left.length > 0) {
      const turn = left.splice(0, deletionsInFlightMax);
      await tasks.run(goal, (signal) => Promise.all(turn.map((key) => writer.store(drop(key), signal))));
    }
    await tasks.run(goal, (signal) => writer.change(drop(keys.virtualHost(name)), signal));
  }
}
