// One simulated node that enforces ACLs and serves every protocol.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Server } from "node:http";
import { Duplex } from "node:stream";
import { Gateway } from "@varve/gateway";
import { loadGrpcGateway } from "@varve/gateway-grpc";
import { protocolNames, protocols } from "@varve/model";
import type { HttpPost, MessageNetwork, TcpNetwork, TcpSocket } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";
import type { OidcLogins } from "@varve/security";
import { loadProtocolModules, startServer } from "@varve/server";
import { createWorld, type World } from "@varve/sim";
import { serveKafka } from "@varve/transport-kafka";
import { type HttpGatewayOptions, serveGateway } from "../../../packages/gateways/http/test/tables.ts";
import { settings } from "../scenarios/small-world.ts";
import { simulatedHashing, superUser } from "../security/plan.ts";
import { bothRoles, planServers } from "../server-plans.ts";
import { turn } from "../turn.ts";

export const addresses: Readonly<Record<string, string>> = {
  ...Object.fromEntries(protocolNames.map((name) => [name, `n1:${protocols[name].defaultPort}`])),
  grpc: "n1:7070",
  kafka: "n1:9092",
  rest: "n1:8000",
  pubsubRest: "n1:8086",
  pulsarAdmin: "n1:8080",
};

/** The push endpoint. The node's requests go to `Cluster.post`, and never to a network. */
export const pushUrl = "http://shop.test/push";

const { config } = planServers([bothRoles], "AAAAAAAAAAAAAAAAAAAAAQ", () => ({
  ...settings,
  ...Object.fromEntries(protocolNames.map((name) => [`${name}.listener`, addresses[name]])),
  "kafka.listener": [addresses.kafka!],
  "gateway.listener": addresses.rest!,
  "pulsar.http.listener": addresses.pulsarAdmin!,
  "pubsub.push.allowed.hosts": [new URL(pushUrl).host],
  "access.control": "enforce",
  "super.users": [superUser.username],
  "journal.file.bytes": 4_194_304,
  "num.partitions": 1,
  "offsets.topic.num.partitions": 1,
  "transaction.state.log.num.partitions": 1,
  "share.coordinator.state.topic.num.partitions": 1,
  "catalog.topic.num.partitions": 1,
}))[0]!;

const modules = {
  protocols: await loadProtocolModules(protocolNames, config),
  grpcGateway: await loadGrpcGateway(),
  gateway: { Gateway },
  kafkaTransport: { serveKafka },
};

export interface Cluster extends AsyncDisposable {
  readonly world: World;
  /** Every route that the HTTP gateway has registered, as `GET /v1/topics`. */
  readonly restRoutes: readonly string[];
  /** Gets the node's HTTP requests. */
  post: HttpPost;
}

export async function startCluster(seed: number): Promise<Cluster> {
  const world = createWorld({
    seed,
    turn,
    compression: nodeCompression,
    unhandledRejections(listener) {
      process.on("unhandledRejection", listener);
      return () => process.off("unhandledRejection", listener);
    },
  });
  const ports = world.node("n1").boot();
  const oidc: OidcLogins = {
    issuer: "https://provider.test",
    redirectUrl: `http://${addresses.rest}/`,
    start: async () => ({ url: "https://provider.test/login", verifier: "v".repeat(43) }),
    finish: async () => ({ user: "shop", person: "sam", expiresMs: ports.clock.wallMs() + 60_000 }),
  };
  const security = { hashing: simulatedHashing, superUserPassword: superUser.password, oidc };
  const post: HttpPost = (...request) => cluster.post(...request);
  let httpOptions!: HttpGatewayOptions;
  const hooks = {
    fatal: (_: unknown, error: Error) => void Promise.reject(error),
    // Fastify starts in real time, so it must wait until the world is paused.
    async serveGateway(options: HttpGatewayOptions) {
      httpOptions = options;
      return { address: options.address, async drain() {} };
    },
  };
  const network: MessageNetwork = {
    ...ports.network,
    // A simulated port has one protocol, so Pub/Sub's REST API gets another.
    async listen(options, accept) {
      if (options.onHttp1 !== undefined) await ports.tcp.listen(addresses.pubsubRest!, options.onHttp1);
      return ports.network.listen(options, accept);
    },
  };
  const all = { ...ports, network, ...modules, security, post, loadNetwork: async () => network };
  const { view } = await world.run(startServer(config, all, hooks, new AbortController().signal), 60_000);
  await world.runUntil(() => view.broker!.metadata.image.users.size > 0, 60_000);

  const restRoutes: string[] = [];
  let server!: Server;
  const watch = ({ fastify }) => {
    server = fastify.server;
    fastify.addHook("onRoute", ({ method, url }) => restRoutes.push(...[method].flat().map((one) => `${one} ${url}`)));
  };
  subscribe("fastify.initialization", watch);
  const http = await serveGateway({ ...httpOptions, address: "127.0.0.1:0" });
  unsubscribe("fastify.initialization", watch);
  await world.run(bridge(ports.tcp, server.unref()));
  const cluster: Cluster = {
    world,
    restRoutes,
    post: async () => 404,
    async [Symbol.asyncDispose]() {
      await http.drain(0);
      world[Symbol.dispose]();
    },
  };
  return cluster;
}

/** Hands simulated connections to Node's HTTP server, whose real port stays unused. */
function bridge(tcp: TcpNetwork, server: Server): Promise<unknown> {
  // The real time would change the hash of the run.
  server.prependListener("request", (_request, response) => response.removeHeader("date"));
  return tcp.listen(addresses.rest!, (socket: TcpSocket) => {
    const stream = new Duplex({
      read() {},
      write(chunk, _encoding, done) {
        socket.write([Uint8Array.from(chunk)], () => {});
        done();
      },
    });
    Object.assign(stream, {
      remoteAddress: "127.0.0.1",
      remotePort: 1,
      setTimeout: () => stream,
      setNoDelay() {},
      destroySoon: stream.destroy,
    });
    server.emit("connection", stream);
    return { data: (chunk: Uint8Array) => void stream.push(Buffer.from(chunk)), closed: () => void stream.destroy() };
  });
}
