// Pipelines with state against Kafka Streams on Kafka, and the memory of the disk store.

import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Varve } from "@varve/client";
import { drained } from "@varve/testing";
import { rolldown } from "rolldown";
import { compileJava, startJava, whyNoKafka } from "../../test/peers/kafka/jvm.ts";
import { Subprocess } from "../../test/peers/subprocess.ts";
import { spawnBroker } from "../broker-process.ts";
import { interleaved, type OpenRow, type Row, type RunContext, shown } from "../row.ts";
import { Cluster } from "../versus/cluster.ts";

const partitions = 4;
const javaSource = join(import.meta.dirname, "../state/Aggregate.java");
/** Both get the same heap limit. Without one, each runtime sizes its heap by the machine's memory. */
const jvmOptions = ["-Xmx512m"];
const nodeOptions = ["--max-heap-size=512"];
const kafkaProperties = {
  "transaction.state.log.replication.factor": 1,
  "transaction.state.log.min.isr": 1,
  "transaction.state.log.num.partitions": 8,
};

interface Workload {
  readonly kind: "count" | "window" | "disk";
  readonly records: number;
  readonly keys: number;
}

interface Run {
  readonly rate: number;
  readonly peakMb: number;
}

/** An application runs JavaScript. Node's type stripping would add its own memory. */
async function compileProgram(): Promise<string> {
  const dir = join(import.meta.dirname, "../../node_modules/.cache/varve-bench-state");
  const input = join(import.meta.dirname, "../state/aggregate-process.ts");
  await using build = await rolldown({ input, platform: "node", external: /^(?!@varve\/|[./])/ });
  await build.write({ dir, entryFileNames: "[name].mjs", chunkFileNames: "[name].mjs" });
  return join(dir, "aggregate-process.mjs");
}

/** Waits for the process's figure and for `finish`, and then kills it. */
async function measure(started: Subprocess, finish: () => Promise<void> = async () => {}): Promise<Run> {
  await using child = started;
  await Promise.race([once(child.child.stdout, "data"), child.exited]);
  if (!child.isRunning) throw new Error(`the process exited: ${child.stderr.slice(-3_000)}`);
  await finish();
  const peakKb = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${child.child.pid}/status`, "utf8"))![1];
  return { rate: Number.parseFloat(child.stdout), peakMb: (Number(peakKb) * 1_024) / 1e6 };
}

/** The records of Aggregate.java: 10,000 for each second of event time, with the keys in a scattered order. */
async function load(varve: Varve, { records, keys }: Workload): Promise<void> {
  await varve.admin.createTopic({ name: "in", partitions });
  await using producer = varve.producer({ lingerMs: 100 });
  const startMs = Date.now() - Math.floor(records / 10);
  for (let at = 0; at < records; at++) {
    const record = {
      key: `customer-${(at * 7_919) % keys}`,
      value: `${at % 100}`,
      timestamp: startMs + Math.floor(at / 10),
    };
    if (!producer.post("in", record)) await producer.ready();
  }
}

/** @throws unless the last values of all keys and windows add up to the input. */
async function verify(varve: Varve, id: string, { kind, records, keys }: Workload): Promise<void> {
  await drained(varve, id, { timeoutMs: 120_000 });
  const ends = await varve.admin.listOffsets(`${id}.out`, "latest");
  const last = new Map<string, number>();
  for (const { topic, partition, offset } of ends) {
    for await (const record of varve.consume([{ topic, partition }], {
      from: "earliest",
      until: { offset: offset! },
    })) {
      const [value, window] = record.text().split(" ").reverse();
      last.set(`${record.keyText()} ${window}`, Number(value));
    }
  }
  const total = [...last.values()].reduce((sum, value) => sum + value, 0);
  const expected = { count: records, window: records * 49.5, disk: records - keys }[kind];
  if (total !== expected) throw new Error(`the results add up to ${total}, not ${expected}`);
}

/** Starts one broker of each system, with the same input. */
async function open({ directory: parent }: RunContext, workload: Workload): Promise<OpenRow> {
  const { kind, records, keys } = workload;
  await using resources = new AsyncDisposableStack();
  const directory = mkdtempSync(join(parent || tmpdir(), "varve-state-"));
  resources.defer(() => rmSync(directory, { recursive: true, force: true }));
  const broker = resources.adopt(await spawnBroker({ directory }), (started) => started.remove());
  const varve = resources.use(await connect(broker.address));
  const argsOf = (mode: string, bootstrap: string, id: string) => [
    mode,
    bootstrap,
    id,
    `${records}`,
    `${keys}`,
    directory,
  ];
  const program = await compileProgram();
  await load(varve, workload);
  async function ours(id: string): Promise<Run> {
    await varve.admin.createTopic({ name: `${id}.out`, partitions });
    const child = new Subprocess(process.execPath, [...nodeOptions, program, ...argsOf(kind, broker.address, id)]);
    return measure(child, () => verify(varve, id, workload));
  }
  let theirs: (id: string) => Promise<Run | undefined> = async () => undefined;
  if (kind !== "disk") {
    const whyNot = whyNoKafka();
    if (whyNot !== undefined) throw new Error(whyNot);
    const kafka = resources.use(await Cluster.start("Kafka", 1, directory, { properties: kafkaProperties }));
    const classes = join(directory, "classes");
    await compileJava(javaSource, classes);
    const java = (mode: string, id: string) =>
      startJava("Aggregate", argsOf(mode, kafka.bootstrap("kafka")[0]!, id), jvmOptions, classes);
    await (await java("load", "load")).output();
    theirs = async (id) => measure(await java(kind, id));
  }
  const owned = resources.move();
  return {
    async pair(at) {
      const [run, baseline] = await interleaved(at, [() => ours(`run-${at}`), () => theirs(`run-${at}`)] as const);
      return {
        rate: { value: run.rate, ...(baseline && { floor: baseline.rate }) },
        memory: { value: run.peakMb, ...(baseline && { floor: baseline.peakMb }) },
      };
    },
    close: () => owned.disposeAsync(),
  };
}

function versusStreams(kind: "count" | "window", what: string): Row {
  return {
    name: `state-${kind}`,
    about: `${what} of 10,000 keys in memory, exactly once, against Kafka Streams with exactly_once_v2 on Kafka`,
    pairs: 3,
    longSeconds: 3,
    measures: {
      rate: { unit: "records/s", goal: { kind: "ratio at least", ratio: 1.2 } },
      memory: { unit: "MB, peak resident", goal: { kind: "ratio at most", ratio: 0.5 } },
    },
    open: (context) => open(context, { kind, records: context.isQuick ? 100_000 : 1_200_000, keys: 10_000 }),
  };
}

const stateDisk: Row = {
  name: "state-disk",
  about: "a count of 10 million keys in the disk store, and then a second record for 200,000 of them",
  pairs: 1,
  longSeconds: 3,
  measures: {
    rate: { unit: "records/s", goal: shown },
    memory: { unit: "MB, peak resident", goal: { kind: "at most", value: 300 } },
  },
  open(context) {
    const keys = context.isQuick ? 200_000 : 10_000_000;
    return open(context, { kind: "disk", records: keys + keys / 50, keys });
  },
};

export const stateRows: readonly Row[] = [
  versusStreams("count", "a count"),
  versusStreams("window", "a sum per minute"),
  stateDisk,
];
