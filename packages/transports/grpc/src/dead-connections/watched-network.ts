// Replaces dead connections, for clients and nodes alike. A quiet connection is pinged. If it stays silent
// while its server responds on a new connection, it is dead. If the server responds on neither, the
// connection stays open, since a stalled server may resume.

import { type Clock, type MessageNetwork, type Timer, untilTickMs } from "@varve/runtime";
import { ServerWatch } from "./server-watch.ts";
import { tickMs, WatchedConnection } from "./watched-connection.ts";

/**
 * After this long without a check for dead connections, the process was idle or frozen, as a serverless function
 * is. A NAT gateway may have forgotten its connections. This is wall time, since a freeze can stop the monotonic
 * clock.
 */
const dormantMs = 60_000;

/**
 * Wraps a network so that it detects dead connections. Their streams end with UNAVAILABLE, and the next stream
 * dials again. Connections without `ping` are passed through.
 * @param quietMs a connection that awaits input is pinged after this long without input, and has as long to
 * respond.
 */
export function watchedNetwork(network: MessageNetwork, clock: Clock, quietMs: number): MessageNetwork {
  const servers = new Map<string, ServerWatch>();
  let lastTickWallMs = clock.wallMs();
  /** The timer of the next check. It runs only while a stream awaits input, so that an idle client has no timer. */
  let timer: Timer | undefined;

  function scheduleTick(): void {
    timer ??= clock.setTimer(untilTickMs(clock, tickMs), tick);
  }

  function tick(): void {
    timer = undefined;
    const wasDormant = clock.wallMs() - lastTickWallMs >= dormantMs;
    lastTickWallMs = clock.wallMs();
    for (const server of servers.values()) {
      server.tick(wasDormant);
      if (server.awaitsInput) scheduleTick();
    }
    if (timer === undefined) for (const server of servers.values()) server.endProbe();
  }

  function forget(connection: WatchedConnection): void {
    const server = servers.get(connection.address);
    if (!server?.connections.delete(connection) || server.connections.size > 0) return;
    server.endProbe();
    servers.delete(connection.address);
    if (servers.size > 0) return;
    timer?.cancel();
    timer = undefined;
  }

  return {
    listen: (options, accept) => network.listen(options, accept),
    connect(address, options) {
      const dial = () => network.connect(address, options);
      const first = dial();
      if (first.ping === undefined) return first;
      const connection = new WatchedConnection(first, { dial, quietMs, onUse: scheduleTick, onClose: forget });
      const server =
        servers.get(address) ?? new ServerWatch(() => network.connect(address, { ...options, isData: true }));
      servers.set(address, server);
      server.connections.add(connection);
      return connection;
    },
  };
}
