// Measures how busy the brokers and the benchmark's own process are.

import type { Admin, BrokerTraffic } from "@varve/client";
import { withTimeout } from "@varve/runtime";
import { nodeClock } from "@varve/runtime/node";

/** One broker's averages, including the work for its other clients. Undefined where it does not report a figure. */
export interface BrokerLoad {
  readonly id: number;
  /** The share of the time in which its main thread was not idle, from 0 to 1. */
  readonly busy: number | undefined;
  readonly cpuCores: number | undefined;
}

export interface Load {
  /** As {@link BrokerLoad.busy}, for the benchmark's one thread. */
  readonly clientBusy: number;
  readonly brokers: readonly BrokerLoad[];
  /** Why `brokers` lacks some or all of them. */
  readonly brokersError: string | undefined;
}

/** A hung broker would otherwise hold up the report. */
const readMsMax = 2_000;

/** Starts a measurement, and returns the function that ends it. A broker that does not respond is left out. */
export async function startLoadMeter(admin: Admin, signal: AbortSignal): Promise<() => Promise<Load>> {
  let brokersError: string | undefined;
  const note = ({ message }: Error): undefined => {
    brokersError ??= message;
  };
  const ids = (await admin.describeCluster({ signal }).catch(note))?.brokers.map(({ id }) => id) ?? [];
  const read = (id: number) =>
    withTimeout(nodeClock, readMsMax, `broker ${id} did not respond within ${readMsMax} ms`, signal, (within) =>
      admin.describeTraffic(id, { signal: within }),
    );
  const readAll = () => Promise.all(ids.map((id) => read(id).catch(note)));
  const before = await readAll();
  const clientBefore = performance.eventLoopUtilization();
  return async () => {
    const clientBusy = round(performance.eventLoopUtilization(clientBefore).utilization);
    const after = await readAll();
    const brokers = ids.flatMap((id, at) => (before[at] && after[at] ? loadBetween(id, before[at], after[at]) : []));
    return { clientBusy, brokers, brokersError };
  };
}

function loadBetween(id: number, first: BrokerTraffic, last: BrokerTraffic): BrokerLoad {
  // A broker of 0.5.0 lacks these counters, and a restart resets them.
  const share = (counter: "busyMs" | "cpuMs") =>
    last[counter]! >= first[counter]!
      ? round((last[counter]! - first[counter]!) / (last.timeMs - first.timeMs))
      : undefined;
  return { id, busy: share("busyMs"), cpuCores: share("cpuMs") };
}

function round(value: number): number {
  return Number(value.toFixed(2));
}
