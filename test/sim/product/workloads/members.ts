// The members of a workload's consumer group.

import { sleep } from "@varve/runtime";
import type { Client } from "../workload.ts";

/** The longest time for which a group's second member stays, or stays away. */
const stayMsMax = 5_000;

/** Runs two members of a group, of which one comes and goes a few times. */
export async function asMembers(client: Client, run: (member: Client) => Promise<void>): Promise<void> {
  const { random, ports, signal } = client;
  const wait = () => sleep(ports.clock, random.below(stayMsMax), signal).catch(() => {});
  async function comeAndGo(): Promise<void> {
    for (let visits = random.below(4); visits > 0 && !signal.aborted; visits -= 1) {
      const leaving = new AbortController();
      await Promise.all([run({ ...client, signal: leaving.signal }), wait().then(() => leaving.abort())]);
      await wait();
    }
    if (!signal.aborted) await run(client);
  }
  await Promise.all([run(client), comeAndGo()]);
}
