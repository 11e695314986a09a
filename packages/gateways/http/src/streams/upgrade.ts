// Decides which requests may upgrade their connection.

import { IncomingMessage } from "node:http";
import { type ProtocolDescriptor, protocols } from "@varve/model";

export const socketPath = "/v1/socket";

/** Returns the protocol that is served over WebSocket at this URL, if any. */
export function protocolAt(url: string | undefined): ProtocolDescriptor | undefined {
  const path = url?.split("?")[0];
  return Object.values(protocols).find(({ webSocket }) => webSocket !== undefined && webSocket.path === path);
}

/**
 * A request that declines upgrades which the gateway does not serve. Once a server takes upgrades, Node stops
 * parsing HTTP after any request that offers one. That would lose the body of a POST from Java's client, which
 * offers h2c. Node 20 has no `shouldUpgradeCallback` to decide this.
 */
export class SelectiveUpgradeRequest extends IncomingMessage {
  /** Whether the request offers an upgrade. The base class sets this before a field could be initialized. */
  declare private offersUpgrade: boolean;

  get upgrade(): boolean {
    const isSocket = () =>
      this.method === "GET" && (this.url?.split("?")[0] === socketPath || protocolAt(this.url) !== undefined);
    return (
      this.offersUpgrade &&
      (this.method === "CONNECT" || (isSocket() && this.headers.upgrade?.toLowerCase() === "websocket"))
    );
  }

  set upgrade(offersUpgrade: boolean) {
    this.offersUpgrade = offersUpgrade;
  }
}
