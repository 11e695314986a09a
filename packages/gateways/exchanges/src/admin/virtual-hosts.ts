// Creates and deletes virtual hosts. One that was never created exists while it has declarations.

import type { BusCaller } from "@varve/gateway";
import { ExchangeError } from "../errors.ts";
import { keys, type VirtualHostValue } from "../topology/entries.ts";
import type { Model } from "../topology/model.ts";
import { checkName, defaultVirtualHost } from "../topology/names.ts";
import { dropExchange, dropQueue } from "../topology/removal.ts";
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

  /** @throws {ExchangeError} "not-found", also if the caller may not see it. */
  get(name: string): HostSettings {
    const { state } = this.#model;
    if (!isHostShown(state, this.#caller, name)) throw new ExchangeError("not-found", `no vhost '${name}'`);
    return state.virtualHost(name) ?? defaults;
  }

  /** Absent settings stay as they are. @returns whether it is new. */
  async put(
    name: string,
    settings: { readonly [Key in keyof HostSettings]?: HostSettings[Key] | undefined },
  ): Promise<boolean> {
    const model = this.#model;
    const { state } = model;
    const key = keys.virtualHost(name);
    checkName("a virtual host's name", name);
    requireAcl(this.#caller, "create", hostResourceOf(name));
    model.requireManagementLevel("creating a virtual host");
    const isNew = !state.hasVirtualHost(name);
    const decide = (draft: Draft) => {
      const current = state.virtualHost(name);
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

  /** Closes its connections, and deletes its queues, exchanges and policies. Safe to repeat. */
  async delete(name: string): Promise<void> {
    requireAcl(this.#caller, "alter");
    if (!this.#model.state.hasVirtualHost(name)) throw new ExchangeError("not-found", `no vhost '${name}'`);
    if (name === defaultVirtualHost) throw new ExchangeError("precondition", "the vhost '/' cannot be deleted");
    await audited(this.#caller, "delete-virtual-host", name, this.#deleteAll(name));
  }

  /** The host's own entry goes last, so that a repeat after a failure still finds it. */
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
