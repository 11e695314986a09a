// Steps that several scenarios share.

import type { SupervisedServer } from "../supervised-server.ts";
import type { SmallCluster } from "./small-world.ts";

type Fixture = Pick<SmallCluster, "world" | "varve">;

export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}${at}`);
}

export async function sendAll({ world, varve }: Fixture, topic: string, values: readonly string[]): Promise<void> {
  await world.run(Promise.all(values.map((value) => varve.send(topic, { value }))), 60_000);
}

export function readAll({ world, varve }: Fixture, topic: string): Promise<string[]> {
  const read = async () => {
    const values: string[] = [];
    for await (const record of varve.consume(topic, { from: "earliest", until: "end" })) values.push(record.text());
    return values;
  };
  return world.run(read(), 60_000);
}

/** Stops the server cleanly. From then on, only `start` restarts it. */
export function stop({ world }: Fixture, server: SupervisedServer): Promise<void> {
  return world.run(new Promise<void>((resolve) => server.stopForGood(resolve)), 60_000);
}

export async function start({ world }: Fixture, server: SupervisedServer): Promise<void> {
  server.start();
  await world.runUntil(() => server.isUp, 60_000);
}
