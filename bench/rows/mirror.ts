// A mirror against MirrorMaker 2. Each copies the same filled topic of Apache Kafka into a new Varve broker.

import { readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import { formatProperties, startJava, whyNoKafka } from "../../test/peers/kafka/jvm.ts";
import { retry, settled, spawnBroker } from "../broker-process.ts";
import { cpuSeconds } from "../load/proc.ts";
import { interleaved, type Row, shown } from "../row.ts";
import { Cluster, freeAddress } from "../versus/cluster.ts";

const topic = "orders";
const valueBytes = 1_000;
/** The copy is timed from this share on, which leaves out the start of a process and most of its warm-up. */
const warmUpShare = 0.25;
const copyMsMax = 300_000;
const pollMs = 50;
/** The heap and collector of connect-mirror-maker.sh. */
const mirrorMakerJvm = ["-Xms256m", "-Xmx2g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"];

interface Source {
  readonly address: string;
  readonly recordCount: number;
  readonly directory: string;
}

interface Copy {
  readonly megabytesPerSecond: number;
  readonly brokerCpuPerGb: number;
  /** Of the broker and MirrorMaker together. */
  readonly cpuPerGb: number;
}

export const mirror: Row = {
  name: "mirror",
  about: "1 GB of 1 kB records in 8 partitions from one Kafka broker into one Varve broker, against MirrorMaker 2",
  pairs: 2,
  longSeconds: 5,
  measures: {
    throughput: { unit: "MB/s", goal: { kind: "ratio at least", ratio: 2 } },
    cpu: { unit: "CPU s/GB, without Kafka's", goal: { kind: "ratio at most", ratio: 0.5 } },
    "broker's share": { unit: "broker CPU s/GB", goal: shown },
  },
  async open({ directory, megabytes, isQuick }) {
    const whyNot = whyNoKafka();
    if (whyNot !== undefined) throw new Error(whyNot);
    await using resources = new AsyncDisposableStack();
    const properties = { "num.partitions": 8 };
    const kafka = resources.use(await Cluster.start("Kafka", 1, directory || tmpdir(), { properties }));
    const recordCount = ((megabytes ?? (isQuick ? 200 : 1_000)) * 1e6) / valueBytes;
    const source = { address: kafka.bootstrap("kafka")[0]!, recordCount, directory: kafka.directory };
    await fill(source);
    const owned = resources.move();
    return {
      async pair(at) {
        const [ours, theirs] = await interleaved(at, [
          () => copy(source, "mirror"),
          () => copy(source, "MirrorMaker"),
        ] as const);
        return {
          throughput: { value: ours.megabytesPerSecond, floor: theirs.megabytesPerSecond },
          cpu: { value: ours.cpuPerGb, floor: theirs.cpuPerGb },
          "broker's share": { value: ours.brokerCpuPerGb, floor: theirs.brokerCpuPerGb },
        };
      },
      close: () => owned.disposeAsync(),
    };
  },
};

async function fill({ address, recordCount }: Source): Promise<void> {
  const load = `--topic ${topic} --num-records ${recordCount} --record-size ${valueBytes} --throughput -1`;
  const config = `--bootstrap-server ${address} --command-property batch.size=131072 linger.ms=20`;
  await (await startJava("org.apache.kafka.tools.ProducerPerformance", `${load} ${config}`.split(" "), [])).output();
}

async function copy(source: Source, by: "mirror" | "MirrorMaker"): Promise<Copy> {
  await using resources = new AsyncDisposableStack();
  const listener = await freeAddress();
  const flags = ["--kafka-listener", listener, "--mirror-allowed-hosts", "127.0.0.1"];
  const broker = resources.adopt(await spawnBroker({ directory: source.directory, flags }), (started) =>
    started.remove(),
  );
  const varve = resources.use(await connect(broker.address));
  await retry(() => varve.admin.groups.offsets("ready"));
  await settled(broker.pid);
  const pids = [broker.pid];
  if (by === "mirror") await varve.admin.mirrors.create({ name: "bench", from: `kafka://${source.address}` });
  else pids.push(resources.use(await startMirrorMaker(source, listener)).child.pid!);

  const sampleAt = async (share: number) => {
    const count = await untilCopied(varve, share * source.recordCount);
    const cpu = pids.map((pid) => cpuSeconds(pid));
    return { count, ms: performance.now(), brokerCpu: cpu[0]!, cpu: cpu.reduce((sum, one) => sum + one) };
  };
  const [first, last] = [await sampleAt(warmUpShare), await sampleAt(1)];
  const gigabytes = ((last.count - first.count) * valueBytes) / 1e9;
  return {
    megabytesPerSecond: (gigabytes * 1e6) / (last.ms - first.ms),
    brokerCpuPerGb: (last.brokerCpu - first.brokerCpu) / gigabytes,
    cpuPerGb: (last.cpu - first.cpu) / gigabytes,
  };
}

function startMirrorMaker({ address, directory }: Source, target: string) {
  const replicated = ["", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic."];
  const stored = ["config.storage.", "offset.storage.", "status.storage."];
  const overrides = formatProperties({
    "kafka.bootstrap.servers": address,
    "varve.bootstrap.servers": target,
    "varve.plugin.discovery": "service_load",
    ...Object.fromEntries([...replicated, ...stored].map((prefix) => [`${prefix}replication.factor`, 1])),
    // Tuned for throughput. The defaults are one task and batches of 16 KiB.
    "tasks.max": 2,
    "offset.lag.max": 100_000,
    "varve.producer.batch.size": 524_288,
    "varve.producer.linger.ms": 20,
    "varve.producer.send.buffer.bytes": -1,
    "kafka.consumer.receive.buffer.bytes": -1,
    "kafka.consumer.max.poll.records": 5_000,
  });
  const config = join(directory, "mm2.properties");
  const tested = readFileSync(join(import.meta.dirname, "../../test/frameworks/mm2.properties"), "utf8");
  writeFileSync(config, tested + overrides);
  return startJava("org.apache.kafka.connect.mirror.MirrorMaker", [config, "--clusters", "varve"], mirrorMakerJvm);
}

/** @returns the number of committed records, once it is at least `wanted`. */
async function untilCopied({ admin }: Varve, wanted: number): Promise<number> {
  for (const deadlineMs = performance.now() + copyMsMax; performance.now() < deadlineMs; await delay(pollMs)) {
    const [sizes] = await admin.describeSizes([topic]).catch(() => []);
    const count = sizes?.records ?? 0;
    if (count >= wanted) return count;
  }
  throw new Error(`${wanted} records were not copied within ${copyMsMax} ms`);
}
