// Runs the peer contract suite on the simulated network and on grpc-js.

import type { Clock } from "@varve/runtime";
import { nodeClock } from "@varve/runtime/node";
import { createWorld } from "@varve/sim";
import { grpcNetwork } from "../src/node/network.ts";
import type { PeersStage } from "./peer-fixtures.ts";
import { peersContract } from "./peers-contract.ts";
import { noCompression, turn } from "./rig.ts";
import { Relay } from "./tcp-relay.ts";

peersContract("sim", async (script) => {
  using world = createWorld({ seed: 11, turn, compression: noCompression });
  const [server, client] = [world.node("server"), world.node("client")];
  const stage: PeersStage = {
    server: server.ports.network,
    client: client.ports.network,
    serverClock: server.ports.clock,
    listenAddress: "server:0",
    route: async (address) => address,
    cut: () => world.network.breakConnections("heard"),
    cutAfter: (bytes) => world.network.breakAfter("server", bytes),
  };
  await world.run(script(stage, client.ports.clock));
});

peersContract("grpc-js", async (script: (stage: PeersStage, clock: Clock) => Promise<void>) => {
  const relay = new Relay();
  try {
    const stage: PeersStage = {
      server: grpcNetwork(),
      client: grpcNetwork(),
      serverClock: nodeClock,
      listenAddress: "127.0.0.1:0",
      route: (address) => relay.route(address),
      cut: () => relay.cut(),
      cutAfter: (bytes) => relay.cutAfter(bytes),
    };
    await script(stage, nodeClock);
  } finally {
    await relay.close();
  }
});
