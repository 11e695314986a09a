// A minimal Kafka client over the TCP port, for the simulator and for requests that real clients do not send.

import { ClusterError } from "@varve/model";
import type { TcpNetwork } from "@varve/runtime";
import {
  type ApiSchema,
  type Decoded,
  type Draft,
  decodeResponse,
  encodeRequest,
  FrameBuffer,
} from "@varve/transport-kafka";

export interface WireClient extends Disposable {
  readonly isOpen: boolean;
  /** For a request that has no response: Produce with acks=0. */
  send<Api extends ApiSchema>(api: Api, version: number, request: Draft<Api["request"]>): void;
  /** Pipelined. Rejects with NETWORK_EXCEPTION if the connection closes first. */
  call<Api extends ApiSchema>(
    api: Api,
    version: number,
    request: Draft<Api["request"]>,
  ): Promise<Decoded<Api["response"]>>;
}

export async function connectWire(
  tcp: TcpNetwork,
  address: string,
  signal: AbortSignal = new AbortController().signal,
): Promise<WireClient> {
  const frames = new FrameBuffer();
  const pending: ((frame: Uint8Array | undefined) => void)[] = [];
  let nextId = 0;
  let isClosed = false;
  const data = (chunk: Uint8Array) => {
    frames.push(chunk);
    while (frames.size() !== undefined) {
      const frame = frames.frame();
      if (frame === undefined) return;
      pending.shift()!(frame);
    }
  };
  const closed = () => {
    isClosed = true;
    for (const settle of pending.splice(0)) settle(undefined);
  };
  const socket = await tcp.connect(address, { data, closed }, signal);
  const send: WireClient["send"] = (api, version, request) =>
    socket.write(encodeRequest(api, { version, correlationId: nextId++, clientId: "wire-client" }, request), () => {});
  return {
    get isOpen() {
      return !isClosed;
    },
    send,
    async call(api, version, request) {
      const correlationId = nextId;
      const frame = await new Promise<Uint8Array | undefined>((resolve) => {
        if (isClosed) return resolve(undefined);
        send(api, version, request);
        pending.push(resolve);
      });
      if (frame === undefined) throw new ClusterError("NETWORK_EXCEPTION", `${address} closed the connection`);
      const decoded = decodeResponse(api, version, frame);
      if (decoded.correlationId !== correlationId)
        throw new Error(`request ${correlationId} got response ${decoded.correlationId}`);
      return decoded.response;
    },
    [Symbol.dispose]: () => socket.destroy(),
  };
}
