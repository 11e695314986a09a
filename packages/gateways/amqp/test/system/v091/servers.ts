// Runs a list of scenarios against three Varve nodes, and with VARVE_TEST_PEERS=1 against RabbitMQ too.

import { beforeAll, describe } from "vitest";
import { startRabbitMq } from "../../../../../../test/peers/rabbitmq-server.ts";
import {
  type ProtocolCluster,
  startProtocolCluster,
} from "../../../../../../test/support/processes/protocol-cluster.ts";

export interface Server {
  readonly isVarve: boolean;
  /** Of three nodes, once the tests run. RabbitMQ has one node, three times. */
  readonly urls: readonly string[];
}

const hasPeers = process.env.VARVE_TEST_PEERS === "1";

/** @param cluster by default, one is started for these scenarios. */
export function describeServers(scenarios: (server: Server) => void, cluster?: ProtocolCluster<"amqp">): void {
  for (const name of hasPeers ? ["Varve", "RabbitMQ"] : ["Varve"]) {
    describe(name, () => {
      const urls: string[] = [];
      beforeAll(async () => {
        const server =
          name === "Varve" ? (cluster ?? (await startProtocolCluster({ enable: ["amqp"] }))) : await startRabbitMq();
        const ports = "ports" in server ? server.ports.amqp : Array(3).fill(server.amqpPort);
        urls.push(...ports.map((port) => `amqp://guest:guest@127.0.0.1:${port}`));
        return server === cluster ? undefined : () => server.stop();
      }, 240_000);
      scenarios({ isVarve: name === "Varve", urls });
    });
  }
}
