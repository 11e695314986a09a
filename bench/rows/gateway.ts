// REST produce against a bare fastify route, and the memory that a live subscriber takes.

import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "../../test/peers/free-port.ts";
import { bareDefaults } from "../bare/protocol.ts";
import { startServer } from "../bare/server-process.ts";
import { retry, settled, spawnBroker } from "../broker-process.ts";
import { post, postRepeatedly, type Subscribe, subscribeBySocket, subscribeBySse } from "../load/http-load.ts";
import { cpuSeconds, residentBytes } from "../load/proc.ts";
import { interleaved, type Row, type RunContext, rowOfPairs, shown } from "../row.ts";

const topic = "bench";
const recordsPath = `/v1/topics/${topic}/records`;
const batchRecords = 500;
const connections = 8;

/** About 170 bytes. */
function order(id: number): object {
  const items = [{ sku: `sku-${id % 97}`, quantity: 1 + (id % 3) }];
  return {
    key: `customer-${id}`,
    value: { id, status: "paid", total: 19.9 + id, currency: "EUR", at: "2026-05-01T12:00:00Z", items },
  };
}

async function startGateway({
  directory,
}: RunContext): Promise<AsyncDisposable & { readonly pid: number; readonly address: string }> {
  const address = `127.0.0.1:${await freePort()}`;
  await using setup = new AsyncDisposableStack();
  const broker = setup.adopt(await spawnBroker({ directory, flags: ["--gateway-listener", address] }), (started) =>
    started.remove(),
  );
  await retry(() => post(`http://${address}/v1/topics`, JSON.stringify({ name: topic, partitions: 1 })));
  await settled(broker.pid);
  setup.move();
  return { pid: broker.pid, address, [Symbol.asyncDispose]: () => broker.remove() };
}

export const restProduce: Row = rowOfPairs(
  {
    name: "rest-produce",
    about: `POST of ${batchRecords} JSON records, ${connections} connections, fsync: against a fastify route that only parses the body`,
    measures: {
      throughput: { unit: "records/s", goal: { kind: "ratio at least", ratio: 0.5 } },
      "CPU per million records": { unit: "server CPU s", goal: shown },
    },
  },
  async (context, at) => {
    const body = Buffer.from(JSON.stringify(Array.from({ length: batchRecords }, (_, id) => order(id))));
    const load = (address: string, pid: number) =>
      postRepeatedly({ url: `http://${address}${recordsPath}`, pid, body, connections }, context);
    const [ours, bare] = await interleaved(at, [
      async () => {
        await using gateway = await startGateway(context);
        return await load(gateway.address, gateway.pid);
      },
      async () => {
        const server = await startServer("fastify", bareDefaults);
        return load(`127.0.0.1:${server.port}`, server.pid).finally(() => server.stop());
      },
    ] as const);
    const perMillion = 1e6 / batchRecords;
    return {
      throughput: { value: ours.requestsPerSecond * batchRecords, floor: bare.requestsPerSecond * batchRecords },
      "CPU per million records": {
        value: ours.cpuSecondsPerRequest * perMillion,
        floor: bare.cpuSecondsPerRequest * perMillion,
      },
    };
  },
);

const fanOutRecords = 20;
const fanOutMsMax = 60_000;
/** Subscribers connect in groups, which fit in the listener's backlog. */
const groupSize = 100;

/** Each record reaches every subscriber before the next is produced. */
async function fanOut(
  context: RunContext,
  subscribe: Subscribe,
): Promise<{ readonly kb: number; readonly cpuMicros: number }> {
  const count = context.isQuick ? groupSize : 5_000;
  await using gateway = await startGateway(context);
  using closers = new DisposableStack();
  let [subscribed, expected, received] = [0, 0, 0];
  const add = async () => {
    closers.defer(
      await subscribe(gateway.address, topic, (text) => {
        if (text.includes('"offset"')) received += 1;
      }),
    );
    subscribed += 1;
  };
  const deliver = async (id: number) => {
    expected += subscribed;
    await post(`http://${gateway.address}${recordsPath}`, JSON.stringify(order(id)));
    for (const untilMs = performance.now() + fanOutMsMax; received < expected; await delay(5)) {
      if (performance.now() > untilMs)
        throw new Error(`${expected - received} records did not reach their subscribers`);
    }
  };
  // The first subscriber loads the code and starts the shared read.
  await add();
  await deliver(0);
  const bytesBefore = residentBytes(gateway.pid);
  while (subscribed < count) await Promise.all(Array.from({ length: Math.min(groupSize, count - subscribed) }, add));
  const cpuBefore = cpuSeconds(gateway.pid);
  for (let id = 1; id <= fanOutRecords; id += 1) await deliver(id);
  return {
    kb: (residentBytes(gateway.pid) - bytesBefore) / 1_000 / (count - 1),
    cpuMicros: ((cpuSeconds(gateway.pid) - cpuBefore) * 1e6) / (count * fanOutRecords),
  };
}

const memoryGoal = { unit: "KB per subscriber", goal: { kind: "at most", value: 50 } } as const;
const cpuShown = { unit: "µs per record and subscriber", goal: shown };

export const subscribers: Row = rowOfPairs(
  {
    name: "subscribers",
    about: `5,000 connections follow one topic and get ${fanOutRecords} records one by one: growth of the broker's resident memory`,
    measures: {
      "SSE memory": memoryGoal,
      "WebSocket memory": memoryGoal,
      "SSE CPU": cpuShown,
      "WebSocket CPU": cpuShown,
    },
    pairs: 3,
  },
  async (context, at) => {
    const [sse, socket] = await interleaved(at, [
      () => fanOut(context, subscribeBySse),
      () => fanOut(context, subscribeBySocket),
    ] as const);
    return {
      "SSE memory": { value: sse.kb },
      "WebSocket memory": { value: socket.kb },
      "SSE CPU": { value: sse.cpuMicros },
      "WebSocket CPU": { value: socket.cpuMicros },
    };
  },
);
