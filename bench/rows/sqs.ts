// The SQS gateway against ElasticMQ, and what waiting long polls cost. The load uses node:http, since AWS's
// SDK takes more CPU than either server.

import { Agent, request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { startElasticMq } from "../../test/peers/elasticmq.ts";
import { cpuSeconds } from "../load/proc.ts";
import { startGateway, thenSettled } from "../protocols/gateway-process.ts";
import { interleaved, type Row, rowOfPairs } from "../row.ts";

interface Output {
  readonly QueueUrl?: string;
  readonly Messages?: readonly { readonly ReceiptHandle: string }[];
  readonly Failed?: readonly unknown[];
}

const [seconds, workers, batchSize, bodyBytes] = [5, 32, 10, 1_024];

function clientOf(port: number) {
  const agent = new Agent({ keepAlive: true, maxFreeSockets: Number.POSITIVE_INFINITY });
  const call = (action: string, input: object) =>
    new Promise<Output>((resolve, reject) => {
      const headers = { "content-type": "application/x-amz-json-1.0", "x-amz-target": `AmazonSQS.${action}` };
      const sent = request({ host: "127.0.0.1", port, method: "POST", headers, agent }, (response) => {
        const parse = (body: string) => {
          const output: Output | undefined = response.statusCode === 200 ? JSON.parse(body || "{}") : undefined;
          if (output === undefined || output.Failed?.length) throw new Error(`${action} failed: ${body}`);
          return output;
        };
        text(response).then(parse).then(resolve, reject);
      });
      sent.on("error", reject).end(JSON.stringify(input));
    });
  return { call, [Symbol.dispose]: () => agent.destroy() };
}

/** Each worker sends a batch, receives one and deletes it. @returns deleted messages per second. */
async function cycle(port: number, QueueName: string, durationMs: number): Promise<number> {
  using client = clientOf(port);
  const { QueueUrl } = await client.call("CreateQueue", { QueueName });
  const Entries = Array.from({ length: batchSize }, (_, at) => ({ Id: `${at}`, MessageBody: "x".repeat(bodyBytes) }));
  const beganMs = performance.now();
  let deleted = 0;
  const work = async () => {
    while (performance.now() - beganMs < durationMs) {
      await client.call("SendMessageBatch", { QueueUrl, Entries });
      const input = { QueueUrl, MaxNumberOfMessages: batchSize, WaitTimeSeconds: 1 };
      const { Messages = [] } = await client.call("ReceiveMessage", input);
      const handles = Messages.map(({ ReceiptHandle }, at) => ({ Id: `${at}`, ReceiptHandle }));
      if (handles.length > 0) await client.call("DeleteMessageBatch", { QueueUrl, Entries: handles });
      deleted += handles.length;
    }
  };
  await Promise.all(Array.from({ length: workers }, work));
  const perSecond = (deleted * 1_000) / (performance.now() - beganMs);
  await client.call("DeleteQueue", { QueueUrl });
  return perSecond;
}

const versusElasticMq: Row = {
  name: "sqs-elasticmq",
  about: `${workers} clients cycle 1 KiB messages in tens: one broker with fsync against ElasticMQ in memory`,
  pairs: 3,
  longSeconds: seconds,
  measures: { throughput: { unit: "messages/s", goal: { kind: "ratio at least", ratio: 1 } } },
  async open({ directory, isQuick }) {
    await using resources = new AsyncDisposableStack();
    const ours = resources.use(await startGateway(directory, "sqs"));
    const theirs = resources.use(await startElasticMq(["-Xms1g", "-Xmx2g"]));
    const durationMs = isQuick ? 1_000 : seconds * 1_000;
    let runs = 0;
    const pair = async (at: number, times = 1) => {
      const cell = (server: { pid: number; port: number }) => () =>
        thenSettled(server.pid, cycle(server.port, `run${runs++}`, times * durationMs));
      const [value, floor] = await interleaved(at, [cell(ours), cell(theirs)] as const);
      return { throughput: { value, floor } };
    };
    // Untimed, for the JIT compilers. The JVM's needs long.
    await pair(0, isQuick ? 1 : 6);
    const owned = resources.move();
    return { pair, close: () => owned.disposeAsync() };
  },
};

const longPolls: Row = rowOfPairs(
  {
    name: "sqs-long-polls",
    about: "CPU of one broker with 5,000 clients that repeat polls of 20 s on 50 empty queues",
    pairs: 1,
    longSeconds: 40,
    measures: { cpu: { unit: "% of a core", goal: { kind: "at most", value: 3 } } },
  },
  async ({ directory, isQuick }) => {
    const [polls, WaitTimeSeconds] = isQuick ? [50, 1] : [5_000, 20];
    const periodMs = WaitTimeSeconds * 1_000;
    await using broker = await startGateway(directory, "sqs");
    using client = clientOf(broker.port);
    const urls: unknown[] = [];
    while (urls.length < Math.ceil(polls / 100))
      urls.push((await client.call("CreateQueue", { QueueName: `queue${urls.length}` })).QueueUrl);
    let isOver = false;
    const poll = async (_: unknown, at: number) => {
      await sleep((at * periodMs) / polls);
      while (!isOver) await client.call("ReceiveMessage", { QueueUrl: urls[at % urls.length], WaitTimeSeconds });
    };
    const measure = async () => {
      await sleep(2 * periodMs);
      const before = cpuSeconds(broker.pid);
      await sleep(2 * periodMs);
      isOver = true;
      return (100 * (cpuSeconds(broker.pid) - before)) / (2 * WaitTimeSeconds);
    };
    const [value] = await Promise.all([measure(), ...Array.from({ length: polls }, poll)]);
    return { cpu: { value } };
  },
);

export const sqsRows: readonly Row[] = [versusElasticMq, longPolls];
