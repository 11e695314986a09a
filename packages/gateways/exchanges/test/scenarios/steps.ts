// Settings and steps that the scenarios of AMQP's and STOMP's queues share.

import { ExchangeError, type Message } from "@varve/gateway-exchanges";
import { bothRoles } from "../../../../../test/sim/server-plans.ts";
import type { ExchangesWorld, TestClient } from "./world.ts";

export const single = { shape: [bothRoles] };
export const smallDisk = { "disk.free.bytes": 8_000_000, "log.retention.check.interval.ms": 1_000 };
export const textOf = ({ body }: Message) => new TextDecoder().decode(body);
export const toDead = { "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead" };

export async function sendAll(client: TestClient, queue: string, texts: readonly string[], more?: Partial<Message>) {
  const results = await Promise.all(texts.map((text) => client.publish("", queue, text, more)));
  return results.map((result) => (result instanceof ExchangeError ? result.kind : result));
}

export async function getAll({ session }: TestClient, queue: string): Promise<string[]> {
  const texts: string[] = [];
  for (let got = await session.get(queue); got !== undefined; got = await session.get(queue)) {
    texts.push(textOf(got.message));
    got.delivery.settle("accept");
  }
  return texts;
}

export async function depthOf({ session }: TestClient, queue: string): Promise<number> {
  return (await session.checkQueue(queue)).messages;
}

export async function leaderOf({ varve, run }: ExchangesWorld, topic: string): Promise<number> {
  return (await run(varve.admin.describeTopic(topic))).partitions[0]!.leader!;
}
