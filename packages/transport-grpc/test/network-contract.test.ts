// The network's contract suite, run over the loopback with both gRPC clients.

import { networkContract } from "@varve/runtime/contract";
import { nodeClock } from "@varve/runtime/node";
import { http2Network } from "../src/node/http2/network.ts";
import { grpcNetwork } from "../src/node/network.ts";
import { Relay } from "./tcp-relay.ts";

/** Short, for a test waits for it; and longer than a reader pauses in any other. */
const flushStallMsMax = 1_000;

for (const [name, client] of [
  ["grpc-js", grpcNetwork],
  ["node:http2", http2Network],
] as const)
  networkContract(name, async (script) => {
    const relay = new Relay();
    try {
      await script(
        {
          server: grpcNetwork({ flushStallMsMax }),
          client: client(),
          listenAddress: "127.0.0.1:0",
          route: (address) => relay.route(address),
          cut: () => relay.cut(),
          cutAfter: (bytes) => relay.cutAfter(bytes),
        },
        nodeClock,
      );
    } finally {
      await relay.close();
    }
  });
