// Minimal clients of each listener, which present a certificate or nothing.

import { once } from "node:events";
import { get } from "node:https";
import { text } from "node:stream/consumers";
import { connect } from "node:tls";
import { type MessageNetwork, splitAddress, type TcpNetwork, type TlsMaterial } from "@varve/runtime";
import { nodeClock } from "@varve/runtime/node";
import { grpcCaller, loadHttp2Network } from "@varve/transport-grpc";
import type { GrpcClient } from "../../integration/security/matrix/rule.ts";
import { connectWire, type WireClient } from "../clients/wire-client.ts";

const http2 = await loadHttp2Network();

/** @param paths collects the methods that the client calls. */
export function grpcClient(address: string, material: TlsMaterial, paths: Set<string> = new Set()): GrpcClient {
  const network: MessageNetwork = {
    listen: http2.listen,
    connect(to, options) {
      const connection = http2.connect(to, { ...options, tls: { material: () => material } });
      const open = connection.open.bind(connection);
      connection.open = (path, events) => {
        paths.add(path);
        return open(path, events);
      };
      return connection;
    },
  };
  return { ...grpcCaller({ network, address, clock: nodeClock }), network };
}

export function kafkaClient(address: string, material: TlsMaterial): Promise<WireClient> {
  const tls: Pick<TcpNetwork, "connect"> = {
    async connect(to, events) {
      const socket = connect({ ...splitAddress(to), ...material });
      await once(socket, "secureConnect");
      socket
        .on("data", events.data)
        .on("close", events.closed)
        .on("error", () => {});
      return { write: (chunks) => void socket.write(Buffer.concat(chunks)), destroy: () => void socket.destroy() };
    },
  };
  return connectWire(tls, address);
}

export async function httpGet(address: string, path: string, material: TlsMaterial, authorization?: string) {
  const headers = authorization === undefined ? {} : { authorization };
  const [response] = await once(
    get({ ...splitAddress(address), ...material, path, headers, agent: false }),
    "response",
  );
  return { status: response.statusCode, body: await text(response) };
}
