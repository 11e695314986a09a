// Finds free loopback ports. If another process takes one first, the node reports it and exits.

import { createServer } from "node:net";
import { CommandError } from "../process/failure.ts";

/** Below the ephemeral range, so that outgoing connections cannot take a stopped node's port. */
const randomRange = { first: 15_000, last: 29_999 };
const triesMax = 2_000;

/** Finds the first free port at or above `from` (0: random) that is not in `taken`, and adds it. */
export async function freePort(from: number, taken: Set<number>): Promise<number> {
  const first = from === 0 ? randomRange.first + Math.floor(Math.random() * (randomRange.last - randomRange.first - triesMax)) : from;
  for (let port = first; port < Math.min(first + triesMax, 65_536); port += 1) {
    if (taken.has(port) || !(await isFree(port))) continue;
    taken.add(port);
    return port;
  }
  throw new CommandError("failed", `no free port at or above ${first}; try another --port, or --port 0`);
}

export function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createServer();
    probe.once("error", () => resolve(false));
    probe.listen(port, "127.0.0.1", () => probe.close(() => resolve(true)));
  });
}
