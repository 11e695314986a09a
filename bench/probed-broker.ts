// Runs a broker whose live memory, CPU time and event loop blocks a row can read.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Reading } from "./broker-probe.ts";
import { type BrokerOptions, type BrokerProcess, callerWhenListening, retry, spawnBroker } from "./broker-process.ts";
import { cpuSeconds } from "./load/proc.ts";

/** Disposing of it calls `remove`. */
export interface ProbedBroker extends BrokerProcess, AsyncDisposable {
  /** The heap and the buffers, after a garbage collection. */
  liveBytes(): Promise<number>;
  /** The most CPU time between two timer turns since the last call. The first call starts that timer. */
  longestBlockMs(): Promise<number>;
  /** The CPU time of all threads since the start. */
  cpuSeconds(): number;
  /** The sum of a metric's series. `name` may include the labels, as they are scraped. */
  metric(name: string): Promise<number>;
}

/** Resolves once the broker accepts connections. */
export async function spawnProbedBroker(options: BrokerOptions): Promise<ProbedBroker> {
  await using stack = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), "varve-bench-probe-"));
  stack.defer(() => rmSync(directory, { recursive: true }));
  const broker = await spawnBroker({
    ...options,
    nodeFlags: ["--expose-gc", `--import=${import.meta.resolve("./broker-probe.ts")}`, ...(options.nodeFlags ?? [])],
    environment: { ...options.environment, BENCH_PROBE_DIRECTORY: directory },
  });
  stack.defer(() => broker.remove());
  await (await callerWhenListening(broker.address)).close();
  const read = (reading: Reading) => {
    const response = join(directory, "response");
    rmSync(response, { force: true });
    writeFileSync(join(directory, "request"), reading);
    process.kill(broker.pid, "SIGUSR2");
    return retry(async () => JSON.parse(readFileSync(response, "utf8")) as number);
  };
  const owned = stack.move();
  return {
    ...broker,
    liveBytes: () => read("liveBytes"),
    longestBlockMs: () => read("longestBlockMs"),
    cpuSeconds: () => cpuSeconds(broker.pid),
    async metric(name) {
      const lines = (await (await fetch(`http://${broker.httpAddress}/metrics`)).text()).split("\n");
      const series = lines.filter((line) => line.startsWith(`${name} `) || line.startsWith(`${name}{`));
      return series.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(" "))), 0);
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}
