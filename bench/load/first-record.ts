// Times an in-process cluster from start to first ack, and prints {"elapsedMs","cpuMs"}. Module
// loading is excluded, because a test file pays for it only once.

import { startCluster } from "@varve/testing";

const topic = "bench";

const startMs = performance.now();
const startCpu = process.cpuUsage();
const cluster = await startCluster({ brokers: 3 });
const varve = await cluster.connect();
await varve.admin.createTopic({ name: topic, partitions: 1, replicationFactor: 3 });
await varve.send(topic, { value: "first" });
const elapsedMs = performance.now() - startMs;
const { user, system } = process.cpuUsage(startCpu);
process.stdout.write(`${JSON.stringify({ elapsedMs, cpuMs: (user + system) / 1_000 })}\n`);
process.exit(0);
