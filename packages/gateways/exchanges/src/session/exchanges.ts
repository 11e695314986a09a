// Joins the declarations, the stores and the senders of one node.

import type { BusCaller, Gateway, ProtocolContext } from "@varve/gateway";
import { getOrInsert } from "@varve/model";
import { anySignal, untilAborted } from "@varve/runtime";
import { serveExclusiveFigures } from "../admin/queue-figures.ts";
import type { Exchanges, HostSession, SessionOptions } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import { Senders } from "../sending/senders.ts";
import { ExclusiveStore } from "../stores/exclusive-store.ts";
import { FinishedRecords } from "../stores/group/finished-records.ts";
import { modelOf } from "../topology/model.ts";
import { checkName, defaultVirtualHost } from "../topology/names.ts";
import { requireOwnPrefix } from "../topology/twins.ts";
import { isHostShown } from "../topology/visibility.ts";
import { Claims } from "./claims.ts";
import { Directory } from "./directory.ts";
import { LocalConsumers } from "./local-consumers.ts";
import { Queues } from "./queues.ts";
import { Session, type SessionNode } from "./session.ts";

const nodes = new WeakMap<Gateway, Exchanges>();

/**
 * Returns the node's single `Exchanges` instance. Call it when the protocol starts, since the node also relays
 * dead letters.
 */
export function exchangesOf(context: ProtocolContext): Exchanges {
  return getOrInsert(nodes, context.gateway, () => new NodeExchanges(context));
}

class NodeExchanges implements Exchanges {
  readonly messageBytesMax: number;
  readonly #node: SessionNode;

  constructor(context: ProtocolContext) {
    const model = modelOf(context);
    const localConsumers = new LocalConsumers();
    const senders = new Senders({
      context,
      topology: model,
      consumers: localConsumers,
      stores: { group: model.groupStore },
    });
    const queues = new Queues(model, new ExclusiveStore({ context, topology: model, deadLetter: senders.deadLetter }));
    const [claims, directory] = [new Claims(model, queues), new Directory(context.gateway)];
    this.#node = { model, senders, queues, localConsumers, claims, directory, closing: new Set() };
    this.messageBytesMax = context.config["amqp.message.bytes"];
    serveExclusiveFigures(model, queues.exclusiveStore, claims);
    void new FinishedRecords(model).run();
  }

  get enforcesHostRights(): boolean {
    return this.#node.model.hostRights.isEnforced;
  }

  async open(caller: BusCaller, virtualHost: string, options: SessionOptions): Promise<HostSession> {
    if (virtualHost === "") throw new ExchangeError("precondition", "a virtual host needs a name");
    checkName("a virtual host's name", virtualHost);
    const { model, directory } = this.#node;
    // The session does not keep the client's properties, which may pin a whole frame.
    const { connection, ...hooks } = options;
    await model.whenCurrent();
    const isOpen = connection === undefined || model.context.config["amqp.auto.create.virtual.hosts"];
    const isAdmitted = virtualHost === defaultVirtualHost || model.hostRights.admits(caller, virtualHost);
    if (!isAdmitted || (!isOpen && !isHostShown(model.state, caller, virtualHost))) {
      const { user } = connection ?? caller.session.principal;
      const problem = `vhost ${virtualHost} not found, or user '${user}' has no ACL in it`;
      throw new ExchangeError("not-found", problem);
    }
    requireOwnPrefix(model, virtualHost, "not-found");
    await model.proofs.prepare();
    const session = new Session(this.#node, caller, virtualHost, hooks);
    if (connection !== undefined) directory.add(session, connection);
    return session;
  }

  async hasVirtualHost(caller: BusCaller, name: string): Promise<boolean> {
    if (name === defaultVirtualHost) return true;
    const { model } = this.#node;
    await model.whenCurrent();
    const { state, hostRights } = model;
    return state.hasVirtualHost(name) && (!hostRights.isEnforced || hostRights.admits(caller, name));
  }

  async close(signal: AbortSignal): Promise<void> {
    const { model, closing } = this.#node;
    try {
      await untilAborted(Promise.all(closing), signal);
      await model.tasks.run("release the lease", (own) => model.leases.release(anySignal([signal, own])));
    } catch (error) {
      // The node's fencing and the end of its lease do the same, only later.
      if (!signal.aborted && !(error instanceof ExchangeError)) throw error;
    }
  }
}
