// The cluster of one test file, and pairs of Socket.IO servers on it.

import { randomUUID } from "node:crypto";
import type { AdapterOptions } from "@varve/socket.io-adapter";
import { startCluster } from "@varve/testing";
import type { ServerOptions } from "socket.io";
import { afterAll, expect } from "vitest";
import { type App, closeAll, eventually, startApp } from "./servers.ts";

export const recovering = { connectionStateRecovery: {} };

interface SharedCluster {
  readonly cluster: Awaited<ReturnType<typeof startCluster>>;
  startPair(
    options?: Partial<ServerOptions>,
    given?: AdapterOptions,
  ): Promise<{ one: App; two: App; start: () => Promise<App>; topic: string }>;
}

/** The cluster and all servers close after the file's last test. */
export async function startSharedCluster(): Promise<SharedCluster> {
  const cluster = await startCluster({ brokers: 1 });
  afterAll(async () => {
    await closeAll();
    await cluster[Symbol.asyncDispose]();
  });

  async function startPair(options: Partial<ServerOptions> = {}, given: AdapterOptions = {}) {
    const adapter = { ...given, topic: randomUUID() };
    const start = (): Promise<App> => startApp(cluster, adapter, options);
    const [one, two] = await Promise.all([start(), start()]);
    // A request cannot wait for a server that has not reached the topic yet.
    for (const { io } of [one, two])
      await eventually(async () => expect(await io.sockets.adapter.serverCount()).toBe(2));
    return { one, two, start, topic: adapter.topic };
  }

  return { cluster, startPair };
}
