// Measures the unsupported uses of Node that are meant to gain speed, on against off, in counts and CPU time. Linux only.
// Usage: node bench/internals/main.ts [NAME…]. docs/internals/node-internals.md has the results.

import { execFile } from "node:child_process";
import { mkdtempDisposableSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { freePort } from "../../test/peers/free-port.ts";
import { callerWhenListening, retry, spawnBroker } from "../broker-process.ts";
import { retentionFlags } from "../load/run-load.ts";
import {
  type BrokerLoad,
  cachedFetch,
  fill,
  largeMqttPublishes,
  mqttPublishes,
  ownProduce,
  singleJobs,
  stockProduce,
} from "./broker-loads.ts";
import type { ClientLoadName } from "./client-process.ts";
import { type Measurement, type Usage, usedBetween } from "./usage.ts";

type Environment = Readonly<Record<string, string>>;

/** By the names that the switch takes: the load, and the unit of its work. */
const cases: Readonly<Record<string, readonly [BrokerLoad | ClientLoadName, string]>> = {
  "buffer-collector": [largeMqttPublishes, "GB"],
  "direct-reads": [ownProduce, "GB"],
  "heap-growth": [singleJobs, "1,000 jobs"],
  "malloc-trim": [largeMqttPublishes, "GB"],
  pretenuring: [mqttPublishes, "million messages"],
  "read-buffers": [stockProduce, "GB"],
  renewed: ["send", "1,000 records"],
  "socket-descriptor": [cachedFetch, "GB"],
  "system-calls": [cachedFetch, "GB"],
  "tls-parent": ["handshakes", "handshake"],
  "young-padding": ["consume", "GB"],
  "zlib-pieces": ["decompress", "batch"],
};

/** Longer than a broker waits before it tunes its heap, or first trims it. A later trim may free more. */
const quietMs = 2_500;

async function startBroker(environment: Environment, extraFlags: readonly string[] = []) {
  await using stack = new AsyncDisposableStack();
  const file = join(stack.use(mkdtempDisposableSync(join(tmpdir(), "varve-bench-usage-"))).path, "usage");
  const broker = await spawnBroker({
    directory: "",
    flags: [...retentionFlags, ...extraFlags],
    nodeFlags: ["--expose-gc", `--import=${import.meta.resolve("./usage.ts")}`],
    environment: { ...environment, BENCH_USAGE_FILE: file },
  });
  stack.defer(() => broker.remove());
  const caller = stack.adopt(await callerWhenListening(broker.address), (opened) => opened.close());
  await retry(async () => {
    if (!(await fetch(`http://${broker.httpAddress}/readyz`)).ok) throw new Error("the broker is not ready");
  });
  const usage = () => {
    rmSync(file, { force: true });
    process.kill(broker.pid, "SIGUSR2");
    return retry(async () => JSON.parse(readFileSync(file, "utf8")) as Usage);
  };
  const owned = stack.move();
  return { address: broker.address, caller, usage, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

async function measureBroker(load: BrokerLoad, environment: Environment): Promise<Measurement> {
  const mqttPort = await freePort();
  const hasMqtt = load === mqttPublishes || load === largeMqttPublishes;
  // V8 sizes the old generation by its usual rules only after a first full collection.
  const collecting = { BENCH_COLLECTS_FIRST: String(load === singleJobs) };
  const flags = hasMqtt ? [`--mqtt-listener=127.0.0.1:${mqttPort}`] : [];
  await using broker = await startBroker({ ...environment, ...collecting }, flags);
  const run = await load({ ...broker, mqttPort });
  await delay(quietMs);
  const before = await broker.usage();
  const work = await run();
  await delay(quietMs);
  return usedBetween(before, await broker.usage(), work);
}

async function measureClient(load: ClientLoadName, environment: Environment): Promise<Measurement> {
  await using broker = load === "consume" || load === "send" ? await startBroker({}) : undefined;
  if (broker !== undefined) await fill(broker.caller);
  const program = [join(import.meta.dirname, "client-process.ts"), load, broker?.address ?? ""];
  const { stdout } = await promisify(execFile)(process.execPath, program, { env: { ...process.env, ...environment } });
  return JSON.parse(stdout) as Measurement;
}

function describe(measured: Measurement, unit: string): string {
  const per = (count: number) => Number((count / measured.work).toPrecision(3));
  return (
    `per ${unit}: ${per(measured.cpuMs)} ms of CPU, ${per(measured.youngCollections)} young and ` +
    `${per(measured.fullCollections)} full collections, ${per(measured.pageFaults)} page faults; ` +
    `the old generation grew by ${measured.oldGenerationMb.toFixed(1)} MB; ` +
    `resident ${Math.round(measured.residentMb)} MB at the end, ${Math.round(measured.peakResidentMb)} MB at most`
  );
}

for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(cases)) {
  if (!(name in cases)) throw new Error(`${name} is none of ${Object.keys(cases).join(", ")}`);
  const [load, unit] = cases[name]!;
  const off: Environment =
    name === "renewed" ? { BENCH_WITHOUT_RENEWED: "true" } : { VARVE_DISABLE_NODE_INTERNALS: name };
  for (const [side, environment] of Object.entries({ on: { VARVE_DISABLE_NODE_INTERNALS: "false" }, off })) {
    const measured = await (typeof load === "string"
      ? measureClient(load, environment)
      : measureBroker(load, environment));
    console.log(`${name} ${side}, ${describe(measured, unit)}`);
  }
}
