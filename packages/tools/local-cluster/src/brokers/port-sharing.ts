// Reserves the gateways' ports for the brokers of one node, which share them with SO_REUSEPORT.

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { type AddressInfo, createServer, type ListenOptions, type Server } from "node:net";
import process from "node:process";
import { isWildcard } from "@varve/model";
import { splitAddress } from "@varve/runtime";

/**
 * Reserves the gateway ports that a node's brokers share, until this process exits.
 * @returns false where the system cannot spread connections over processes, or Node ignores `reusePort`.
 * @throws if an address is taken. The brokers would otherwise share it with another server.
 */
export async function reserveSharedPorts(addresses: readonly string[]): Promise<boolean> {
  if (addresses.length === 0) return true;
  if (process.platform !== "linux") return false;
  for (const address of addresses) {
    await reserve(address).catch((cause: NodeJS.ErrnoException) => {
      const reason = cause.code === "EADDRINUSE" ? "EADDRINUSE: the address is already in use" : cause.message;
      throw new Error(`cannot listen on ${address}: ${reason}`, { cause });
    });
  }
  const shared = { ...splitAddress(addresses[0]!), reusePort: true };
  const first = await listen(shared).catch(() => undefined);
  const second = first && (await listen(shared).catch(() => undefined));
  for (const server of [first, second]) if (server !== undefined) await once(server.close(), "close");
  return second !== undefined;
}

/**
 * Reserves one shared port for this node. Another node could bind the port with SO_REUSEPORT too, while this
 * node's brokers start. So each also binds a name in the abstract namespace of Unix sockets, which has the scope
 * of a port. Source: unix(7).
 */
async function reserve(address: string): Promise<void> {
  const probe = await listen(splitAddress(address));
  const bound = probe.address() as AddressInfo;
  try {
    (await listen({ path: `\0varve-shared-port ${bound.address} ${bound.port}` })).unref();
    const sockets = await readFile("/proc/net/unix", "utf8").catch(() => "");
    const hosts = Array.from(
      sockets.matchAll(new RegExp(`@varve-shared-port (\\S+) ${bound.port}\\b`, "g")),
      ([, host]) => host!,
    );
    const other = hosts.find((host) => host !== bound.address && (isWildcard(host) || isWildcard(bound.address)));
    if (other !== undefined) throw Object.assign(new Error(`a node has reserved ${other}`), { code: "EADDRINUSE" });
  } finally {
    await once(probe.close(), "close");
  }
}

async function listen(options: ListenOptions): Promise<Server> {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(options), "listening");
  return server;
}
