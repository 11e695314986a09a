// Sends the small-writes workload to one system at a fixed pace, and measures its acks and its brokers' CPU.

import { percentiles } from "../bare/meter.ts";
import { totalCpuSeconds } from "../load/proc.ts";
import { sendPaced } from "../versus/clients/paced-sends.ts";
import { until, withTimeout } from "../versus/polling.ts";
import { hotSpotCompilerSeconds } from "../versus/warm-up.ts";
import { sendEvent } from "./events.ts";
import type { Brokers } from "./systems.ts";

export interface PacedResult {
  /** CPU time of all brokers per event, times the rate. It leaves out a JVM's compilers, whose work ends one day. */
  readonly cores: number;
  /** From the call to the ack. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Whether acks or deliveries fell behind the pace. */
  readonly isSaturated: boolean;
}

export interface PacedLoad extends AsyncDisposable {
  /** Resolves once every event was acked and read. @throws if one was not. */
  run(perSecond: number, seconds: number): Promise<PacedResult>;
}

/** A system has fallen behind if it needs more than this share of a run's length to finish afterwards. */
const lateShareMax = 0.1;

export async function openPacedLoad({ pids, openClient }: Brokers): Promise<PacedLoad> {
  let [sentCount, readCount] = [0, 0];
  const client = await openClient(() => {
    readCount += 1;
  });
  const cpuSeconds = () => totalCpuSeconds(pids) - hotSpotCompilerSeconds(pids);
  return {
    async run(perSecond, seconds) {
      const events = Math.ceil(perSecond * seconds);
      const ackMs: number[] = [];
      const failure = Promise.withResolvers<never>();
      function send(): Promise<void> {
        const calledMs = performance.now();
        return sendEvent(client, sentCount++).then(() => void ackMs.push(performance.now() - calledMs), failure.reject);
      }
      const cpuBefore = cpuSeconds();
      const startMs = performance.now();
      const sending = sendPaced(perSecond, (sent) => sent === events, send);
      await withTimeout("the acks", Promise.race([failure.promise, sending]), seconds * 1_000);
      await until("the reader", () => readCount >= sentCount, { intervalMs: 1 });
      const isSaturated = performance.now() - startMs > (1 + lateShareMax) * seconds * 1_000;
      const { p50, p99 } = percentiles(ackMs);
      return { cores: ((cpuSeconds() - cpuBefore) / events) * perSecond, p50Ms: p50, p99Ms: p99, isSaturated };
    },
    [Symbol.asyncDispose]: async () => client[Symbol.asyncDispose](),
  };
}
