// The AMQP connections of this node, which the management API of any node lists and closes.

import { type BusCaller, type Gateway, serveJson } from "@varve/gateway";
import type { NodeId } from "@varve/model";
import { argumentsJson } from "../admin/json-arguments.ts";
import type { ClientConnection, ConsumerDetails } from "../contract.ts";
import { nodeNameOf } from "../rabbitmq.ts";

export const connectionsService = "amqp.connections";
export const consumersService = "amqp.consumers";
/** The most connections that a node lists in one response. */
export const connectionsPerCallMax = 500;
/** The longest client properties that are listed in full. Beyond that, only the connection's name is kept. */
const propertiesLengthMax = 2_048;

export interface ListedConnection extends Omit<ClientConnection, "properties" | "channels"> {
  readonly name: string;
  readonly nodeId: NodeId;
  readonly virtualHost: string;
  readonly connectedAtMs: number;
  readonly channels: number;
  readonly propertiesJson: string;
}

/** Selects client connections to list or close. An absent field matches all. */
export interface ConnectionSelection {
  readonly name?: string | undefined;
  readonly virtualHost?: string | undefined;
  /** The user name as the connection is listed. Without a login, that is any name that the client gave. */
  readonly user?: string | undefined;
  /** The user whose ACLs apply to the connection. */
  readonly principal?: string | undefined;
}

export interface ConnectionsRequest extends ConnectionSelection {
  readonly skip: number;
  readonly limit: number;
  /** If set, all selected connections are closed, and their clients are told this reason. */
  readonly closeWith?: string | undefined;
}

export interface ConnectionsResponse {
  readonly selected: number;
  /** The node's selected connections, oldest first. */
  readonly connections: readonly ListedConnection[];
}

export interface ConsumerStatus {
  readonly queue: string;
  readonly isExclusive: boolean;
  readonly isActive: boolean;
  readonly details: ConsumerDetails | undefined;
}

export interface ListedConsumer extends ConsumerStatus, Pick<ListedConnection, "nodeId" | "virtualHost" | "user"> {
  /** The name of the consumer's connection. */
  readonly connection: string;
}

interface Member {
  readonly consumers: Iterable<{ readonly status: ConsumerStatus }>;
  readonly caller: BusCaller;
  readonly virtualHost: string;
  end(message: string): void;
}

export class Directory {
  readonly #gateway: Gateway;
  readonly #members = new Map<Member, Omit<ListedConnection, "channels"> & Pick<ClientConnection, "channels">>();
  #added = 0;

  constructor(gateway: Gateway) {
    this.#gateway = gateway;
    serveJson(gateway.links, connectionsService, (request: ConnectionsRequest) => this.#respond(request));
    serveJson(gateway.links, consumersService, (request: ConnectionsRequest) => this.#consumers(request));
  }

  add(member: Member, { properties, ...connection }: ClientConnection): void {
    const { nodeId, ports } = this.#gateway;
    const whole = argumentsJson(properties);
    const named = properties.filter(
      ([key, value]) => key === "connection_name" && typeof value === "string" && value.length <= 255,
    );
    this.#members.set(member, {
      ...connection,
      name: `${connection.remoteAddress} -> ${nodeNameOf(nodeId)} (${++this.#added})`,
      nodeId,
      virtualHost: member.virtualHost,
      connectedAtMs: ports.clock.wallMs(),
      propertiesJson: whole.length <= propertiesLengthMax ? whole : argumentsJson(named),
    });
  }

  remove(member: Member): void {
    this.#members.delete(member);
  }

  *#select(selection: ConnectionSelection) {
    for (const [member, listed] of this.#members) {
      const { name = listed.name, virtualHost = listed.virtualHost, user = listed.user, principal } = selection;
      if (name !== listed.name || virtualHost !== listed.virtualHost || user !== listed.user) continue;
      if (principal === undefined || principal === member.caller.session.principal.user)
        yield [member, listed] as const;
    }
  }

  #consumers(request: ConnectionsRequest): ListedConsumer[] {
    const page: ListedConsumer[] = [];
    let seen = 0;
    for (const [member, { name, nodeId, virtualHost, user }] of this.#select(request))
      for (const consumer of member.consumers) {
        if (page.length >= Math.min(request.limit, connectionsPerCallMax)) return page;
        if (seen++ >= request.skip) page.push({ ...consumer.status, connection: name, nodeId, virtualHost, user });
      }
    return page;
  }

  #respond(request: ConnectionsRequest): ConnectionsResponse {
    const { skip, closeWith } = request;
    const limit = Math.min(request.limit, connectionsPerCallMax);
    const connections: ListedConnection[] = [];
    let selected = 0;
    for (const [member, listed] of this.#select(request)) {
      if (selected++ >= skip && connections.length < limit)
        connections.push({ ...listed, channels: listed.channels() });
      if (closeWith === undefined) continue;
      this.#members.delete(member);
      member.end(closeWith);
    }
    return { selected, connections };
  }
}
