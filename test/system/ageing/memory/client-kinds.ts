// The connections of gRPC, Kafka and HTTP clients.

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { nodeClock } from "@varve/runtime/node";
import { type GrpcCaller, grpcCaller, loadGrpcNetwork } from "@varve/transport-grpc";
import { each, type Kind } from "./kind.ts";
import { signal } from "./small-cluster.ts";

const clients = { remedy: "close unused clients" } as const;

/** Connections to node 1. With a `streamCount`, the entities are their produce and fetch streams. */
function grpcKind(name: string, streamCount: number): Kind {
  return {
    ...clients,
    name,
    async open(cluster) {
      const network = await loadGrpcNetwork();
      const address = `127.0.0.1:${cluster.portsOf(1).client}`;
      const callers: GrpcCaller[] = [];
      return {
        entities: Math.max(1, streamCount),
        depth: 8,
        async add() {
          const caller = grpcCaller({ network, address, clock: nodeClock, isData: true });
          const events = { ready() {}, closed() {} };
          for (let at = 0; at < streamCount; at += 2) {
            caller.openProduce(events);
            caller.openFetch(events);
          }
          await caller.admin.describeCluster(signal()).catch(async (error) => {
            await caller.close();
            throw error;
          });
          callers.push(caller);
        },
        // All clients must get back in once their node has returned.
        async verify() {
          await cluster.retry(() => cluster.varve.admin.listTopics());
          if (cluster.supervisor.stateOf(1).kind !== "serving") return;
          await each(callers, 8, (caller) => cluster.retry(() => caller.admin.describeCluster(signal())));
        },
        makeWay: () => each(callers.splice(-100), 8, (caller) => caller.close()),
        free: () => each(callers, 8, (caller) => caller.close()),
      };
    },
  };
}

export const grpcConnections = grpcKind("gRPC connections", 0);
export const grpcStreams = grpcKind("gRPC streams", 50);

/** Connections to node 1 that send one request, and stay open. */
function socketKind(name: string, listener: "kafka" | "gateway", request: Buffer): Kind {
  return {
    ...clients,
    name,
    async open(cluster) {
      const sockets: Socket[] = [];
      return {
        entities: 1,
        depth: 16,
        async add() {
          const socket = connect(cluster.portsOf(1)[listener]!, "127.0.0.1").on("error", () => {});
          sockets.push(socket);
          socket.write(request);
          await Promise.race([once(socket, "data"), once(socket, "close")]).catch(() => {});
          if (socket.destroyed) throw new Error("the listener is full");
        },
        verify: async () => void (await cluster.retry(() => cluster.varve.admin.listTopics())),
        free: async () => sockets.forEach((socket) => void socket.destroy()),
      };
    },
  };
}

/** Metadata, version 1, without a client id or topics. */
const metadata = Buffer.from("0000000e0003000100000001ffff00000000", "hex");
export const kafkaConnections = socketKind("Kafka connections", "kafka", metadata);

const listTopics = Buffer.from("GET /v1/topics HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n");
export const httpConnections = socketKind("HTTP connections", "gateway", listTopics);
