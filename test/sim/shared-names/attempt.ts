// One attempt of a client at a random node. Its connections close when it ends or times out.

import type { ClientPorts } from "@varve/client";
import { type TcpNetwork, type TcpSocket, untilAborted } from "@varve/runtime";
import { type FleetPorts, type FleetProtocol, pick } from "../../support/protocols/fleet.ts";

export interface Attempt extends FleetPorts {
  readonly sdk: ClientPorts;
  readonly signal: AbortSignal;
  address(protocol: FleetProtocol): string;
}

const attemptMsMax = 6_000;

/** @throws whatever has made it fail. It may still take effect. */
export async function attempt<Result>(ports: FleetPorts, work: (attempt: Attempt) => Promise<Result>): Promise<Result> {
  const ended = new AbortController();
  const { signal } = ended;
  const timer = ports.clock.setTimer(attemptMsMax, () => ended.abort(new Error("timed out")));
  const sockets: TcpSocket[] = [];
  const connect: TcpNetwork["connect"] = async (address, events, within) => {
    const socket = await ports.tcp.connect(address, events, AbortSignal.any([signal, within]));
    sockets.push(socket);
    if (signal.aborted) socket.destroy();
    return socket;
  };
  const address = (protocol: FleetProtocol) => pick(ports, ports.addresses(protocol));
  try {
    return await untilAborted(
      work({ ...ports, sdk: ports.sdk!, tcp: { connect } as TcpNetwork, signal, address }),
      signal,
    );
  } finally {
    timer.cancel();
    ended.abort(new Error("the attempt has ended"));
    for (const socket of sockets) socket.destroy();
  }
}
