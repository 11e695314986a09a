// A steady acks=all producer, and a reader to compare its acks with.

import { setTimeout as sleep } from "node:timers/promises";
import type { Varve } from "@varve/client";

/** Produces until `stop`, which resolves with the acknowledged values by position and rejects if any send failed. */
export function startLoad(varve: Varve, topic: string) {
  const acked = new Map<string, string>();
  let isStopped = false;
  const send = async (value: string) => {
    const { partition, offset } = await varve.send(topic, { key: value, value });
    acked.set(`${partition}@${offset}`, value);
  };
  const running = (async () => {
    for (let round = 0; !isStopped; round += 1)
      await Promise.all([sleep(50), ...Array.from({ length: 20 }, (_, at) => send(`${round}.${at}`))]);
    return acked;
  })();
  running.catch(() => {});
  return {
    stop() {
      isStopped = true;
      return running;
    },
  };
}

/** The values of a topic, by position. */
export async function readAll(varve: Varve, topic: string): Promise<Map<string, string | null>> {
  const found = new Map<string, string | null>();
  for await (const record of varve.consume(topic, { from: "earliest", until: "end" }))
    found.set(`${record.partition}@${record.offset}`, record.text());
  return found;
}
