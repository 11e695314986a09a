// Runs a pipeline as two instances, of which one comes and goes, with handlers that sometimes fail or stall.

import type { Pipeline } from "@varve/client";
import { sleep } from "@varve/runtime";
import type { Client } from "../workload.ts";
import { closeAtShutdown, pipelineOptions } from "./resources.ts";

/** What a pipeline's instance is started with. */
export interface Instance {
  readonly options: typeof pipelineOptions;
  /** Ends each handler call. It may throw, or outlast the transaction. */
  disturb(): Promise<void> | undefined;
}

const retries = { retry: { attempts: Number.POSITIVE_INFINITY, backoffMs: 5 }, onError() {} };
/** The longest time for which the second instance runs, or stays away. */
const stayMsMax = 10_000;
const rerunDelayMs = 2_000;

/** Resolves once the client has shut down. @throws if an instance fails. */
export async function serveInstances(
  client: Client,
  start: (instance: Instance) => Pipeline,
  isBounded = false,
): Promise<void> {
  const { random, ports, signal } = client;
  const hasRetries = random.chance(0.5);
  let callsUntilStall = random.below(100);
  const instance: Instance = {
    options: { ...pipelineOptions, ...(hasRetries && retries) },
    disturb() {
      if (hasRetries && random.chance(0.05)) throw new Error("a planned failure");
      return callsUntilStall-- === 0 ? sleep(ports.clock, pipelineOptions.timeoutMs + 500) : undefined;
    },
  };
  async function runUntil(ended: AbortSignal): Promise<void> {
    do {
      const running = start(instance);
      await closeAtShutdown({ ...client, signal: ended }, running, running);
      if (isBounded) await sleep(ports.clock, rerunDelayMs, ended).catch(() => {});
    } while (isBounded && !ended.aborted);
  }
  const wait = () => sleep(ports.clock, random.below(stayMsMax), signal).catch(() => {});
  async function comeAndGo(): Promise<void> {
    for (let visits = random.below(3); visits > 0; visits -= 1) {
      await wait();
      if (signal.aborted) return;
      const leaving = new AbortController();
      await Promise.all([runUntil(leaving.signal), wait().then(() => leaving.abort())]);
    }
  }
  await Promise.all([runUntil(signal), comeAndGo()]);
}
