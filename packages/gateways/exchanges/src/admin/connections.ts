// Lists and closes the AMQP connections of all nodes. Without an ACL on the cluster, a user reaches only its own.

import { type BusCaller, callJson } from "@varve/gateway";
import { clusterResource, type NodeId } from "@varve/model";
import { ExchangeError } from "../errors.ts";
import {
  type ConnectionSelection,
  type ConnectionsRequest,
  type ConnectionsResponse,
  connectionsService,
  consumersService,
  type ListedConnection,
  type ListedConsumer,
} from "../session/directory.ts";
import type { Model } from "../topology/model.ts";
import { audited } from "./audit.ts";

const callMsMax = 3_000;
const none: ConnectionsResponse = { selected: 0, connections: [] };

export class Connections {
  readonly #model: Model;
  readonly #caller: BusCaller;

  constructor(model: Model, caller: BusCaller) {
    this.#model = model;
    this.#caller = caller;
  }

  /** Lists client connections by node, oldest first. A node that does not respond adds none. */
  async list(selection: ConnectionSelection, skip: number, limit: number): Promise<ConnectionsResponse> {
    const allowed = this.#within("describe", selection);
    const nodes = this.#model.context.gateway.links.liveNodes().toSorted((one, other) => one - other);
    const counts = await Promise.all(nodes.map((nodeId) => this.#ask(nodeId, { ...allowed, skip: 0, limit: 0 })));
    const connections: ListedConnection[] = [];
    let selected = 0;
    for (const [at, nodeId] of nodes.entries()) {
      const count = counts[at]!.selected;
      for (let next = Math.max(0, skip - selected); next < count && connections.length < limit;) {
        const page = await this.#ask(nodeId, { ...allowed, skip: next, limit: limit - connections.length });
        connections.push(...page.connections);
        next += page.connections.length || count;
      }
      selected += count;
    }
    return { selected, connections };
  }

  /** The consumers of the selected connections, in the order of `list`. */
  async consumers(selection: ConnectionSelection, limit: number): Promise<ListedConsumer[]> {
    const allowed = this.#within("describe", selection);
    const found: ListedConsumer[] = [];
    for (const nodeId of this.#model.context.gateway.links.liveNodes().toSorted((one, other) => one - other)) {
      const start = found.length;
      while (found.length < limit) {
        const request = { ...allowed, skip: found.length - start, limit: limit - found.length };
        const page = await this.#call<ListedConsumer[]>(nodeId, consumersService, request);
        if (!page?.length) break;
        found.push(...page);
      }
    }
    return found;
  }

  /**
   * Closes the selected connections on all nodes.
   * @returns how many it has closed.
   */
  async close(selection: ConnectionSelection, reason: string): Promise<number> {
    const allowed = this.#within("alter", selection);
    const request = { ...allowed, skip: 0, limit: 0, closeWith: reason.slice(0, 200) };
    const calls = this.#model.context.gateway.links.liveNodes().map((nodeId) => this.#ask(nodeId, request));
    const responses = await audited(this.#caller, "close-connections", JSON.stringify(allowed), Promise.all(calls));
    return responses.reduce((sum, { selected }) => sum + selected, 0);
  }

  #within(operation: "describe" | "alter", selection: ConnectionSelection): ConnectionSelection {
    const { permissions, principal } = this.#caller.session;
    return permissions.allows(operation, clusterResource) ? selection : { ...selection, principal: principal.user };
  }

  async #ask(nodeId: NodeId, request: ConnectionsRequest): Promise<ConnectionsResponse> {
    return (await this.#call<ConnectionsResponse>(nodeId, connectionsService, request)) ?? none;
  }

  async #call<Response>(nodeId: NodeId, service: string, request: ConnectionsRequest): Promise<Response | undefined> {
    const { tasks, context } = this.#model;
    const call = (signal: AbortSignal) => callJson<Response>(context.gateway.links, nodeId, service, request, signal);
    try {
      return await tasks.run(`reach node ${nodeId}`, call, callMsMax);
    } catch (error) {
      if (error instanceof ExchangeError) return undefined;
      throw error;
    }
  }
}
