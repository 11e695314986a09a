// Gray failures: faults that leave one node half working until they are healed. They outlast
// restarts of the node, `setFaults` and `healAll`, so other faults can come and go beside them.

import { splitAddress } from "@varve/runtime";
import type { PacketFilter, World } from "@varve/sim";
import type { SupervisedServer } from "../supervised-server.ts";

export type GrayFailure =
  /** Each fsync takes longer, also those of the controller's store. Default: 200 ms. */
  | { readonly kind: "slow-fsync"; readonly delayMs?: number }
  /** Fsyncs hang for a part of each period. Default: for 8 s in every 11 s. */
  | { readonly kind: "stalling-disk"; readonly hangMs?: number; readonly periodMs?: number }
  /** Fsyncs hang. */
  | { readonly kind: "stalled-disk" }
  | { readonly kind: "hung-reads" }
  /** Peers cannot reach the node's cluster port, but the connections that the node dials work. */
  | { readonly kind: "one-way" }
  /** The node cannot reach its peers' cluster ports, but the connections that they dial work. */
  | { readonly kind: "no-outbound" }
  /** The node and one peer cannot talk. */
  | { readonly kind: "cut-link"; readonly peer: SupervisedServer }
  /** The node reaches its clients, but no peer. */
  | { readonly kind: "isolated" }
  /** No other host reaches any listener of the node, except its cluster port. */
  | { readonly kind: "client-port" }
  /** Packets above 1,400 bytes are lost between the node and its peers, which blocks their connection. */
  | { readonly kind: "large-packets" }
  /** The node is cut off from its peers for 2 s in every 6 s. */
  | { readonly kind: "flapping" }
  /** The node's open connections go silent, as behind a NAT that restarts. New ones work. */
  | { readonly kind: "dropped-connections" }
  /** The node's look-ups of other hosts get no response. Its connections are reset, so that it has to dial. */
  | { readonly kind: "dead-dns" }
  /** The node's process runs for 25 ms in every 100 ms. */
  | { readonly kind: "starved-cpu" }
  /** The wall clock steps ahead, or back if the offset is negative. Healing reverses the step. */
  | { readonly kind: "wrong-clock"; readonly offsetMs: number };

/** Ends a fault. Call it once. */
export type Heal = () => void;

interface Cluster {
  readonly world: World;
  readonly servers: readonly SupervisedServer[];
}

const packetBytesMax = 1_400;

/** Starts the failure on `victim`, whose peers are the other `servers`. */
export function degrade({ world, servers }: Cluster, victim: SupervisedServer, failure: GrayFailure): Heal {
  const { name, node } = victim;
  const { network } = world;
  const { degradation } = node.disk;
  const clusterPortOf = ({ config }: SupervisedServer) => splitAddress(config["cluster.listener"]).port;
  const clusterPort = clusterPortOf(victim);
  const between =
    (peers: readonly SupervisedServer[]): PacketFilter =>
    ({ from, to }) =>
      peers.some((peer) => (from === name && to === peer.name) || (from === peer.name && to === name));
  const isPeerTraffic = between(servers);
  const block = (operation: "sync" | "read"): Heal => {
    degradation.block(operation);
    return () => degradation.unblock(operation);
  };
  world.trace.event(world.nowMs, `fault.gray.${failure.kind}`, name);
  switch (failure.kind) {
    case "slow-fsync":
      degradation.syncDelayMs = failure.delayMs ?? 200;
      return () => {
        degradation.syncDelayMs = 0;
      };
    case "stalling-disk":
      return intermittently(world, failure.hangMs ?? 8_000, failure.periodMs ?? 11_000, () => block("sync"));
    case "stalled-disk":
      return block("sync");
    case "hung-reads":
      return block("read");
    case "one-way":
      return network.links.drop(({ to, port }) => to === name && port === clusterPort);
    case "no-outbound":
      return network.links.drop(
        ({ from, to, port }) =>
          from === name && servers.some((peer) => to === peer.name && port === clusterPortOf(peer)),
      );
    case "cut-link":
      return network.links.drop(between([failure.peer]));
    case "isolated":
      return network.links.drop(isPeerTraffic);
    case "client-port":
      return network.links.drop(({ to, port }) => to === name && port !== undefined && port !== clusterPort);
    case "large-packets":
      return network.links.drop((packet) => packet.bytes > packetBytesMax && isPeerTraffic(packet));
    case "flapping":
      return intermittently(world, 2_000, 6_000, () => network.links.drop(isPeerTraffic));
    case "dropped-connections":
      network.breakConnections("silent", name);
      return () => {};
    case "dead-dns":
      network.setDns(name, "down");
      network.breakConnections("heard", name);
      return () => network.setDns(name, "up");
    case "starved-cpu":
      return repeat(world, 100, () => node.pause(75));
    case "wrong-clock":
      node.clock.jump(failure.offsetMs);
      return () => node.clock.jump(-failure.offsetMs);
  }
}

/** Holds a fault for the first `durationMs` of each period. Its `Heal` must be idempotent. */
export function intermittently(world: World, durationMs: number, periodMs: number, inject: () => Heal): Heal {
  let endCurrent: Heal;
  const stop = repeat(world, periodMs, () => {
    const heal = inject();
    const timer = world.after(durationMs, heal);
    endCurrent = () => {
      timer.cancel();
      heal();
    };
  });
  return () => {
    stop();
    endCurrent();
  };
}

/** Calls `act` now, and then once in each period. */
function repeat(world: World, periodMs: number, act: () => void): Heal {
  let timer: { cancel(): void };
  const run = (): void => {
    act();
    timer = world.after(periodMs, run);
  };
  run();
  return () => timer.cancel();
}
