// A bootstrap address that can be pointed at another cluster, as a DNS name or a load balancer can.

import { once } from "node:events";
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { onTestFinished } from "vitest";

const portOf = (address: string) => Number(address.split(":")[1]);

/** Listens until the current test ends. Connections go to each of `targets()` in turn. */
export async function startBootstrapProxy(address: string, targets: () => readonly string[]): Promise<void> {
  let count = 0;
  const server = createServer((client) => {
    const all = targets();
    pipeline(client, connect(portOf(all[count++ % all.length]!), "127.0.0.1"), client, () => client.destroy());
  });
  onTestFinished(() => void server.close());
  await once(server.listen(portOf(address), "127.0.0.1"), "listening");
}
