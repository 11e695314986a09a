// Two simulated nodes, for tests of timeouts, crashes, stalls and protocol violations.

import type { PeerConnection } from "@varve/api";
import type { MessageConnection } from "@varve/runtime";
import { createWorld, noFaults, type SimNode, type World, type WorldFaults } from "@varve/sim";
import { connectPeers, type PeerLimits, type PeerListener, peerMessageBytesMax, servePeers } from "../src/index.ts";
import { identityOf, PlayedNode } from "./peer-fixtures.ts";
import { noCompression, turn } from "./rig.ts";

export interface PeersWorld {
  readonly world: World;
  /** Node 2, which listens. */
  readonly server: SimNode;
  /** Node 1, which calls. */
  readonly client: SimNode;
  readonly node: PlayedNode;
  readonly listener: PeerListener;
  readonly peer: PeerConnection;
  /** Node 2 after its death, with the same api. */
  revive(): Promise<PeerListener>;
  /** A connection without any of our code on it. */
  connectBare(): MessageConnection;
}

export interface PeersWorldOptions {
  readonly seed?: number;
  readonly faults?: WorldFaults;
  readonly limits?: Partial<PeerLimits>;
}

const address = "server:7071";

/** Runs a scenario with two nodes. An unhandled rejection fails it. */
export async function inPeersWorld(
  play: (world: PeersWorld) => Promise<void>,
  options: PeersWorldOptions = {},
): Promise<void> {
  using world = createWorld({
    seed: options.seed ?? 1,
    turn,
    compression: noCompression,
    faults: options.faults ?? noFaults,
    unhandledRejections: (hear) => {
      process.on("unhandledRejection", hear);
      return () => process.off("unhandledRejection", hear);
    },
  });
  const [server, client] = [world.node("server"), world.node("client")];
  const node = new PlayedNode();
  const listen = () => {
    const { network, clock, logger, metrics } = server.ports;
    const limits = options.limits ?? {};
    return world.run(
      servePeers({ network, clock, logger, metrics, identity: identityOf(2), api: node.api, address, limits }),
    );
  };
  const listener = await listen();
  const { network, clock } = client.ports;
  const peer = connectPeers({ network, clock, identity: identityOf(1) }).connect(address, 2);
  const revive = () => {
    server.boot();
    return listen();
  };
  const connectBare = () => network.connect(address, { messageBytesMax: peerMessageBytesMax });
  await play({ world, server, client, node, listener, peer, revive, connectBare });
}
