// Queue throughput against RabbitMQ and Kafka's share groups, and the memory of delayed jobs.

import { connect } from "@varve/client";
import { queueHeaders } from "@varve/model";
import { startRabbitMq } from "../../test/peers/rabbitmq-server.ts";
import { spawnBroker } from "../broker-process.ts";
import { drainVarve, fill, jobValue, partitionCount, workerCount } from "../delivery/jobs.ts";
import { startJavaLoad, startKafka } from "../delivery/kafka.ts";
import { pairedRow } from "../delivery/paired-row.ts";
import { drainRabbitMq } from "../delivery/rabbitmq.ts";
import { WorkerProcesses } from "../delivery/worker-processes.ts";
import { residentBytes } from "../load/proc.ts";
import { type Row, rowOfPairs } from "../row.ts";

const workload = `${workerCount} workers drain a backlog of 1 KiB jobs, one broker with fsync`;

export const queueVersusRabbitMq: Row = pairedRow(
  "queue-rabbitmq",
  `${workload}: the SDK against amqplib on a RabbitMQ quorum queue`,
  { unit: "jobs/s", goal: { kind: "ratio at least", ratio: 2 } },
  async ({ bootstrap, resources, isQuick }) => {
    const url = `amqp://127.0.0.1:${resources.use(await startRabbitMq()).amqpPort}`;
    const count = isQuick ? 2_000 : 100_000;
    return [(topic) => drainVarve(bootstrap, topic, count), (queue) => drainRabbitMq(url, queue, count)];
  },
);

export const queueVersusKafka: Row = pairedRow(
  "queue-kafka",
  `${workload}: the SDK against Java's share consumer on Kafka`,
  { unit: "jobs/s", goal: { kind: "ratio at least", ratio: 0.9 } },
  async ({ varve, bootstrap, directory, resources, isQuick }) => {
    const workers = resources.use(new WorkerProcesses(varve, bootstrap));
    const java = await startKafka(directory, resources);
    const count = isQuick ? 2_000 : 200_000;
    return [(topic) => workers.drain(topic, count), (topic) => java("drain", topic, count)];
  },
);

export const queueBatchVersusKafka: Row = pairedRow(
  "queue-kafka-batch",
  `${workload}: the SDK's batch handler against Java's share consumer on Kafka`,
  { unit: "jobs/s", goal: { kind: "ratio at least", ratio: 1.2 } },
  async ({ varve, bootstrap, directory, resources, isQuick }) => {
    const workers = resources.use(new WorkerProcesses(varve, bootstrap, "batch"));
    const java = await startKafka(directory, resources);
    const count = isQuick ? 2_000 : 200_000;
    return [(topic) => workers.drain(topic, count), (topic) => java("drain", topic, count)];
  },
);

export const queueJavaVersusKafka: Row = pairedRow(
  "queue-kafka-java",
  `${workload}: Java's share consumer on Varve against the same on Kafka`,
  { unit: "jobs/s", goal: { kind: "ratio at least", ratio: 1.2 } },
  async ({ kafkaAddress, directory, resources, isQuick }) => {
    const onKafka = await startKafka(directory, resources);
    const onVarve = await startJavaLoad([kafkaAddress], resources);
    const count = isQuick ? 2_000 : 200_000;
    return [(topic) => onVarve("drain", topic, count), (topic) => onKafka("drain", topic, count)];
  },
);

export const queueDelayed: Row = rowOfPairs(
  {
    name: "queue-delayed",
    about:
      "growth of one broker's resident memory while a queue reads past a million 1 KiB jobs that are delayed for a day",
    pairs: 1,
    longSeconds: 3,
    measures: { memory: { unit: "MB", goal: { kind: "at most", value: 100 } } },
  },
  async ({ directory, isQuick }) => {
    await using resources = new AsyncDisposableStack();
    const broker = resources.adopt(
      await spawnBroker({ directory }),
      async (started) => void (await started.end("SIGTERM")),
    );
    const varve = resources.use(await connect([broker.address]));
    await fill(varve, "jobs", isQuick ? 10_000 : 1_000_000, {
      [queueHeaders.deliverAt]: String(Date.now() + 86_400_000),
    });
    for (let partition = 0; partition < partitionCount; partition++)
      await varve.send("jobs", { value: jobValue, partition });
    const before = residentBytes(broker.pid);
    let left = partitionCount;
    for await (const job of varve.work("jobs", { group: "bench", deadLetter: false })) {
      await job.accept();
      if (--left === 0) break;
    }
    return { memory: { value: (residentBytes(broker.pid) - before) / 1e6 } };
  },
);
