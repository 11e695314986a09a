// Ports for the third-party servers that tests and benchmarks start.

import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";

const givenPorts = new Set<number>();

/** A free loopback port below the ephemeral range, so that no outgoing connection takes it during a restart. */
export async function freePort(): Promise<number> {
  for (;;) {
    const probe = createServer().listen(10_000 + Math.floor(Math.random() * 5_000), "127.0.0.1");
    if (!(await once(probe, "listening").catch(() => false))) continue;
    const { port } = probe.address() as AddressInfo;
    await once(probe.close(), "close");
    if (givenPorts.has(port)) continue;
    givenPorts.add(port);
    return port;
  }
}
