// The open client connections of a node, for listings. Every protocol's listener admits its
// connections through a gate, so this knows them all.

import {
  type BrokerConnections,
  type ConnectionApi,
  type ConnectionDescription,
  type ConnectionQuery,
  listedClientIdLengthMax,
  listedConnectionsMax,
} from "@varve/api";
import { ClusterError, clusterResource, type NodeId } from "@varve/model";
import { type Clock, TimeSlicer } from "@varve/runtime";
import type { Caller } from "./acl/caller.ts";
import type { ClientConnection } from "./gatekeeper.ts";

export interface ListedGate {
  readonly connection: ClientConnection;
  /** The user of the connection's latest login that still holds; empty if there is none. */
  readonly user: string;
  readonly isClosed: boolean;
}

interface Entry {
  readonly id: number;
  readonly connectedAtMs: number;
}

/** How many connections a listing visits between two reads of the clock, which costs more than a visit. */
const visitsPerClockCheck = 256;

export class ConnectionRegistry {
  readonly #clock: Clock;
  /** The open connections, in the order of their ids. */
  readonly #entries = new Map<ListedGate, Entry>();
  #lastId = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Adds a connection to the listing or removes it; call it when the connection opens and when it closes. A
   * gateway's internal connection to a broker is left out.
   */
  track(gate: ListedGate): void {
    if (gate.isClosed) this.#entries.delete(gate);
    else if (gate.connection.relayed === undefined && !this.#entries.has(gate)) {
      this.#lastId += 1;
      this.#entries.set(gate, { id: this.#lastId, connectedAtMs: Math.floor(this.#clock.wallMs()) });
    }
  }

  /**
   * Returns the connection API for a caller. Its permission is needed in permissive mode too, since a listing
   * names users.
   */
  apiFor(caller: Caller, nodeId: () => NodeId): ConnectionApi {
    return {
      listConnections: async (query) => {
        caller.requireStrictly("describe", clusterResource);
        if (query.brokerId !== nodeId())
          throw new ClusterError("INVALID_REQUEST", `this is broker ${nodeId()}, not ${query.brokerId}`);
        if (query.limit < 0 || query.limit > listedConnectionsMax)
          throw new ClusterError("INVALID_REQUEST", `limit must be from 0 to ${listedConnectionsMax}`);
        return this.#list(query);
      },
    };
  }

  async #list(query: ConnectionQuery): Promise<BrokerConnections> {
    const connections: ConnectionDescription[] = [];
    const counts = new Map<string, number>();
    const slicer = new TimeSlicer(this.#clock);
    const lastId = this.#lastId;
    let more = false;
    let visits = 0;
    for (const [gate, entry] of this.#entries) {
      if (entry.id > lastId) break;
      if (isSelected(gate, query)) {
        const { protocol } = gate.connection;
        counts.set(protocol, (counts.get(protocol) ?? 0) + 1);
        if (entry.id > query.afterId) {
          if (connections.length < query.limit) connections.push(describe(gate, entry));
          else more = true;
        }
      }
      visits += 1;
      if (visits % visitsPerClockCheck === 0 && slicer.shouldYield) await slicer.yieldNow();
    }
    return { connections, more, counts: Array.from(counts, ([protocol, count]) => ({ protocol, count })) };
  }
}

function isSelected(gate: ListedGate, { protocol, user, clientIdPrefix }: ConnectionQuery): boolean {
  return (
    (protocol === "" || gate.connection.protocol === protocol) &&
    (user === "" || gate.user === user) &&
    (clientIdPrefix === "" || (gate.connection.labels?.clientId ?? "").startsWith(clientIdPrefix))
  );
}

function describe({ connection, user }: ListedGate, entry: Entry): ConnectionDescription {
  const { protocol, address, isTls, labels } = connection;
  return {
    ...entry,
    protocol,
    address,
    isTls,
    isWebSocket: labels?.transport === "websocket",
    user,
    // Truncation may split a surrogate pair, which protobuf cannot carry.
    clientId: (labels?.clientId ?? "").slice(0, listedClientIdLengthMax).replaceAll(/\p{Surrogate}/gu, "\ufffd"),
    subscriptions: labels?.subscriptions,
    receivedBytes: labels?.receivedBytes,
    sentBytes: labels?.sentBytes,
    lag: labels?.subscriptions === undefined ? undefined : (labels.reader?.lag() ?? 0),
  };
}
