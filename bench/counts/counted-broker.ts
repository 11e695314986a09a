// A broker that counts its fsyncs, promises, timers, allocations and garbage collection.

import { tmpdir } from "node:os";
import { spawnBroker } from "../broker-process.ts";
import { probeEnvironment, probeFlags, readCounts } from "./probed-counts.ts";

const countNames = ["fsyncs", "promises", "timers", "bytes", "bufferBytes", "collectorMicros", "cpuMicros"] as const;

/**
 * `bytes` are allocated on the heap, and `bufferBytes` outside it. `bufferBytes` and `collectorMicros` are complete only
 * with Node's `--single-threaded-gc`.
 */
export type Counts = Readonly<Record<(typeof countNames)[number], number>>;

export interface CountedBroker extends AsyncDisposable {
  readonly pid: number;
  readonly address: string;
  /** What the broker counts while `work` runs, divided by `units`. */
  count(units: number, work: () => Promise<unknown>): Promise<Counts>;
  /** The heap and buffers in use. With `--expose-gc`, it collects the garbage first. */
  liveBytes(): Promise<number>;
}

export async function startCountedBroker(
  directory: string,
  flags: readonly string[] = [],
  extraNodeFlags: readonly string[] = [],
  { countsCallbacks = true }: { readonly countsCallbacks?: boolean } = {},
): Promise<CountedBroker> {
  const readings = directory || tmpdir();
  const nodeFlags = [...extraNodeFlags, ...probeFlags];
  const environment = probeEnvironment(readings, countsCallbacks);
  const broker = await spawnBroker({ directory, flags, nodeFlags, environment });
  const fsyncs = async () => {
    const metrics = await (await fetch(`http://${broker.httpAddress}/metrics`)).text();
    return Number(/^varve_journal_syncs_total\S* (\d+)/m.exec(metrics)![1]);
  };
  const probe = () => readCounts(readings, broker.pid);
  return {
    pid: broker.pid,
    address: broker.address,
    async count(units, work) {
      // The metrics are read outside the probes, which would count that request too.
      const before = { fsyncs: await fsyncs(), ...(await probe()) };
      await work();
      const after = { ...(await probe()), fsyncs: await fsyncs() };
      return Object.fromEntries(countNames.map((name) => [name, (after[name] - before[name]) / units])) as Counts;
    },
    liveBytes: async () => (await probe()).liveBytes,
    [Symbol.asyncDispose]: () => broker.remove(),
  };
}
