// Finds free loopback ports. If another program takes one first, the node reports it and exits.

import { connect, createServer } from "node:net";
import { LocalClusterError } from "./error.ts";
import { PortReservations } from "./port-reservations.ts";

/**
 * The range from which random ports are drawn. It is below the ephemeral range, so that outgoing connections
 * cannot take a stopped node's port.
 */
export const randomRange: { readonly first: number; readonly last: number } = { first: 15_000, last: 29_999 };
const connectMsMax = 200;
const triesMax = 2_000;

/**
 * Finds the first free port at or above `from` (0: random) that is not in `taken`, and adds it.
 * @param reservations holds a random port. By default it stays reserved until the process ends.
 */
export async function freePort(
  from: number,
  taken: Set<number>,
  reservations: PortReservations = new PortReservations(),
  flag = "--port",
): Promise<number> {
  const first =
    from === 0
      ? randomRange.first + Math.floor(Math.random() * (randomRange.last - randomRange.first - triesMax))
      : from;
  for (let port = first; port < Math.min(first + triesMax, 65_536); port += 1) {
    // The reservation comes first, since even the probe's brief bind would fail a node that is starting.
    if (taken.has(port) || (from === 0 && !(await reservations.reserve(port))) || !(await isFree(port))) continue;
    taken.add(port);
    return port;
  }
  throw new LocalClusterError("failed", `no free port at or above ${first}; try another ${flag}, or ${flag} 0`);
}

/**
 * Whether a port can be bound, and nothing accepts connections on it. On macOS and Windows a loopback bind
 * succeeds beside a wildcard listener, and takes its clients.
 */
export async function isFree(port: number): Promise<boolean> {
  return (await canBind(port)) && !(await canConnect(port));
}

function canConnect(port: number): Promise<boolean> {
  const probe = connect({ port, host: "127.0.0.1", timeout: connectMsMax });
  return new Promise<boolean>((resolve) => {
    probe.once("connect", () => resolve(true));
    for (const event of ["error", "timeout"]) probe.once(event, () => resolve(false));
  }).finally(() => probe.destroy());
}

function canBind(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createServer((socket) => socket.destroy());
    probe.once("error", () => resolve(false));
    probe.listen(port, "127.0.0.1", () => probe.close(() => resolve(true)));
  });
}
