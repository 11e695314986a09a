// The small-writes workload: one client sends keyed JSON events one per call, and a group reads them back.

import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectOptions, connect } from "@varve/client";
import { whenInSync } from "../cluster-processes.ts";

export const eventBytes = 300;
export const eventPartitions = 12;

const topic = "events";
const keyCount = 1_000;

/** A client of one system that sends events and reads them back. */
export interface EventClient extends AsyncDisposable {
  /** Resolves when the event is acked. */
  send(key: string, value: string): Promise<unknown>;
}

/** @param received called for each event that the client's reader gets. */
export type OpenEventClient = (received: () => void) => Promise<EventClient>;

export function sendEvent(client: EventClient, index: number): Promise<unknown> {
  const key = `order-${index % keyCount}`;
  const frame = JSON.stringify({ key, index, note: "" });
  return client.send(key, JSON.stringify({ key, index, note: "n".repeat(eventBytes - frame.length) }));
}

/** The SDK with its defaults, on a topic with three replicas. */
export function varveEvents(bootstrap: readonly string[], options: ConnectOptions = {}): OpenEventClient {
  return async (received) => {
    await using resources = new AsyncDisposableStack();
    const varve = resources.use(await connect(bootstrap, options));
    await varve.admin.createTopic({ name: topic, partitions: eventPartitions, replicationFactor: 3 });
    await whenInSync(varve, topic);
    const consumer = resources.use(varve.consume(topic, { group: "readers", from: "earliest" }));
    void (async () => {
      for await (const _ of consumer) received();
    })();
    const owned = resources.move();
    return {
      send: (key, value) => varve.send(topic, { key, value }),
      [Symbol.asyncDispose]: () => owned.disposeAsync(),
    };
  };
}

export interface LockStep extends AsyncDisposable {
  /** Sends events at this pace, but each only once the previous one was acked and read. */
  run(count: number, perSecond: number): Promise<void>;
}

/** Events that never overlap share no work, so what each costs does not depend on the machine's speed. */
export async function openLockStep(open: OpenEventClient): Promise<LockStep> {
  let read = Promise.withResolvers<void>();
  let sent = 0;
  const client = await open(() => read.resolve());
  return {
    async run(count, perSecond) {
      const startMs = performance.now();
      for (let done = 1; done <= count; done++) {
        read = Promise.withResolvers();
        await Promise.all([sendEvent(client, sent++), read.promise]);
        const waitMs = startMs + (done * 1_000) / perSecond - performance.now();
        if (waitMs > 0) await sleep(waitMs);
      }
    },
    [Symbol.asyncDispose]: async () => client[Symbol.asyncDispose](),
  };
}
