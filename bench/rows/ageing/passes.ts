// The longest block of a broker's event loop in each pass over its state, with much state of every kind.

import { setTimeout as delay } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import { offsetZero } from "@varve/model";
import type { GrpcCaller } from "@varve/transport-grpc";
import { generate } from "mqtt-packet";
import { freePort } from "../../../test/peers/free-port.ts";
import { type BrokerOptions, callerWhenListening, createTopic, retry, settled } from "../../broker-process.ts";
import type { Sample } from "../../figures.ts";
import { spawnProbedBroker } from "../../probed-broker.ts";
import { open } from "../../protocols/wire.ts";
import { type Row, rowOfPairs } from "../../row.ts";
import { fill } from "./fill.ts";

const counts = { groups: 50_000, ids: 100_000, retained: 100_000, schedules: 20_000, topics: 10_000 };
const passes = ["fill", "idle", "monitoring", "listings", "load", "deletion", "expiry"] as const;
const partitionCount = 50;
/** The entities of one admin call or MQTT connection. */
const bulkCount = 100;
/** Longer than the interval of the group lag's survey and of the checkpoints. */
const idleMs = 11_000;
const listings = ["cluster", "cluster/lag", "topics", "groups", "transactions", "schedules", "queues"];
const signal = () => new AbortController().signal;

export const ageingPasses: Row = rowOfPairs(
  {
    name: "ageing-passes",
    about:
      "one broker with 50,000 groups of 50 offsets, 100,000 transactional ids, 100,000 retained messages, " +
      "20,000 schedules and 10,000 topics: the longest block in each pass over them",
    measures: Object.fromEntries(
      passes.map((pass) => [pass, { unit: "ms of CPU", goal: { kind: "at most", value: 100 } }]),
    ),
    pairs: 1,
    longSeconds: 1,
  },
  async ({ directory, isQuick }) => {
    await using stack = new AsyncDisposableStack();
    const [mqttPort, apiPort] = await Promise.all([freePort(), freePort()]);
    const start = async (options: Partial<BrokerOptions>) => {
      const broker = stack.use(await spawnProbedBroker({ ...options, directory }));
      await broker.longestBlockMs();
      const caller = stack.adopt(await callerWhenListening(broker.address), (opened) => opened.close());
      return { broker, caller, varve: stack.use(await retry(() => connect(broker.address))) };
    };
    let node = await start({
      flags: [`--mqtt-listener=127.0.0.1:${mqttPort}`, `--gateway-listener=127.0.0.1:${apiPort}`],
    });
    // A restart leaves the gateways out, since loading their modules would count as a pass.
    const restart = async (...flags: string[]) => {
      await node.varve.close();
      await node.broker.end("SIGTERM");
      node = await start({ dataDirectory: node.broker.dataDirectory, flags });
    };
    const get = async (path: string) => {
      const response = await fetch(`http://127.0.0.1:${apiPort}/v1/${path}`);
      const text = await response.text();
      if (!response.ok) throw new Error(`${path}: ${text}`);
    };
    const samples: Record<string, Sample> = {};
    const measure = async (pass: (typeof passes)[number], run: () => Promise<unknown>) => {
      await run();
      await settled(node.broker.pid);
      samples[pass] = { value: await node.broker.longestBlockMs() };
    };
    const list = async () => {
      for (const path of listings) await retry(() => get(path));
    };

    // The first requests load modules.
    await list();
    await node.broker.metric("varve_group_lag");
    await node.broker.longestBlockMs();
    await measure("fill", () => addState(node, mqttPort, isQuick ? 0.01 : 1));
    await measure("idle", () => delay(isQuick ? 0 : idleMs));
    await measure("monitoring", () =>
      node.broker.metric("varve_group_lag").then(() => node.varve.admin.describeHealth()),
    );
    await measure("listings", list);
    await measure("load", () => restart().then(() => retry(() => node.varve.admin.groups.list())));
    await measure("deletion", () => node.varve.admin.deleteTopic("read").then(() => delay(isQuick ? 0 : idleMs)));
    await measure("expiry", async () => {
      await restart("--transactional-id-expiration-ms=1000");
      while ((await retry(() => node.varve.admin.transactions.list())).length > 0) await delay(1_000);
    });
    return samples;
  },
);

async function addState({ caller, varve }: { caller: GrpcCaller; varve: Varve }, mqttPort: number, scale: number) {
  const ids = await createTopic(caller, "read", partitionCount, {});
  const offsets = ids.map((id) => ({ id, offset: offsetZero, leaderEpoch: 0, metadata: "" }));
  await retry(() => caller.groups.findCoordinator("first", signal()));
  await fill(scale * counts.groups, 64, (at) =>
    retry(() => caller.groups.commitOffsets({ groupId: `group-${at}`, member: undefined, offsets }, signal())),
  );
  await retry(() => caller.transactions.findTransactionCoordinator("first", signal()));
  await fill(scale * counts.ids, 64, (at) => {
    const request = { transactionalId: `id-${at}`, timeoutMs: 60_000, current: undefined };
    return retry(() => caller.transactions.initTransactions(request, signal()));
  });
  await createTopic(caller, "ticks", 1, {});
  await fill(scale * counts.schedules, 64, (at) =>
    varve.admin.schedules.upsert(`schedule-${at}`, { topic: "ticks", record: { value: "x" }, everyMs: 86_400_000 }),
  );
  const inBulks = (count: number, add: (names: readonly string[]) => Promise<unknown>) =>
    fill((scale * count) / bulkCount, 2, (bulk) => add(Array.from({ length: bulkCount }, (_, at) => `n${bulk}-${at}`)));
  await inBulks(counts.retained, (names) => retain(mqttPort, names));
  await inBulks(counts.topics, (names) => {
    const topics = names.map((name) => ({ name, partitionCount: 1, replicationFactor: 1, config: new Map() }));
    return caller.admin.createTopics(topics, false, signal());
  });
}

/** Resolves when a retained message on each topic is acked. */
async function retain(port: number, topics: readonly string[]): Promise<void> {
  const ackBytes = 4;
  const frames = [
    generate({ cmd: "connect", protocolVersion: 4, clientId: topics[0]!, clean: true, keepalive: 0 }),
    ...topics.map((topic, at) =>
      generate({ cmd: "publish", topic, payload: "x", qos: 1, messageId: at + 1, dup: false, retain: true }),
    ),
  ];
  const socket = await open(port, Buffer.concat(frames), ({ length }) => length >= ackBytes * frames.length);
  socket.destroy();
}
