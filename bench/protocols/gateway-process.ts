// Runs a broker that serves one messaging protocol.

import type { ProtocolName } from "@varve/model";
import { freePort } from "../../test/peers/free-port.ts";
import { type BrokerProcess, retry, settled, spawnBroker } from "../broker-process.ts";

export async function startGateway(
  directory: string,
  protocol: ProtocolName,
  flags: readonly string[] = [],
  environment: Readonly<Record<string, string>> = {},
): Promise<BrokerProcess & AsyncDisposable & { readonly port: number }> {
  const port = await freePort();
  const broker = await spawnBroker({
    directory,
    flags: [`--${protocol}-listener=127.0.0.1:${port}`, ...flags],
    environment,
  });
  await retry(async () => {
    if (!(await fetch(`http://${broker.httpAddress}/readyz`)).ok) throw new Error("the broker is not ready");
  });
  return { ...broker, port, [Symbol.asyncDispose]: broker.remove };
}

/** The broker's remaining work must not slow the next cell down. */
export async function thenSettled<T>(pid: number, cell: Promise<T>): Promise<T> {
  const value = await cell;
  await settled(pid);
  return value;
}
