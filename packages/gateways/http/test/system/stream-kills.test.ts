// A standard EventSource and WebSocket follow a topic while their node and a partition leader are killed.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "@varve/client";
import { LocalCluster } from "@varve/local-cluster";
import { EventSource } from "eventsource";
import { expect, onTestFinished, test } from "vitest";
import { bareEnvironment, varve as program } from "../../../../../test/support/processes/server-process.ts";

interface Received {
  readonly partition: number;
  readonly offset: number;
  readonly value: string;
}

const patiently = { timeout: 60_000, interval: 50 };

/** @param address stands in for a load balancer. */
function followBySse(address: () => string): { readonly records: Received[]; readonly isOpen: () => boolean } {
  const records: Received[] = [];
  const source = new EventSource(`http://${address()}/v1/stream?topic=ord*`, {
    fetch: (url, init) => fetch(Object.assign(new URL(url), { host: address() }), init),
  });
  let hasPosition = false;
  source.addEventListener("position", () => {
    hasPosition = true;
  });
  source.addEventListener("message", ({ data }) => records.push(JSON.parse(data)));
  onTestFinished(() => source.close());
  return { records, isOpen: () => hasPosition };
}

function followBySocket(address: () => string): { readonly records: Received[]; readonly isOpen: () => boolean } {
  const records: Received[] = [];
  let cursor: string | undefined;
  let socket: WebSocket;
  const send = (message: object) => socket.send(JSON.stringify({ id: 1, ...message }));
  const open = () => {
    socket = new WebSocket(`ws://${address()}/v1/socket`);
    socket.onopen = () => send({ type: "subscribe", topics: ["orders"], cursor, credit: 50 });
    socket.onclose = open;
    socket.onmessage = ({ data }) => {
      const message = JSON.parse(data);
      if (message.type === "problem") return socket.close();
      cursor = message.cursor;
      if (message.type !== "records") return;
      records.push(...message.records);
      send({ type: "credit", credit: message.records.length });
    };
  };
  open();
  onTestFinished(() => {
    socket.onclose = null;
    socket.close();
  });
  return { records, isOpen: () => cursor !== undefined };
}

test("both clients get every record once, in order", { timeout: 240_000 }, async ({ signal }) => {
  const directory = mkdtempSync(join(tmpdir(), "varve-streams-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const errors: string[] = [];
  const cluster = await LocalCluster.open({
    folder: directory,
    brokers: 3,
    areRolesApart: false,
    port: 0,
    gatewayPort: 0,
    program: {
      file: process.execPath,
      args: [program],
      environment: { ...bareEnvironment(), VARVE_LOG_LEVEL: "error" },
    },
    isPretty: false,
    tell: (nodeId, event) => event.kind === "line" && errors.push(`node ${nodeId}: ${event.text}`),
    say: (line) => errors.push(line),
  });
  onTestFinished(async () => void (await cluster.stop(60_000)));
  const { supervisor, bootstrap, layout } = cluster;
  supervisor.start();
  await supervisor.whenServing(signal);
  await using varve = await connect(bootstrap);
  await varve.admin.createTopic({ name: "orders", partitions: 6 });
  const partitions = async () => (await varve.admin.describeTopic("orders")).partitions;

  let node = layout.nodes[0]!;
  const address = () => `127.0.0.1:${node.ports.gateway}`;
  await expect.poll(async () => (await fetch(`http://${address()}/v1/topics/orders`)).status, patiently).toBe(200);
  const clients = [followBySse(address), followBySocket(address)];
  await expect.poll(() => clients.every(({ isOpen }) => isOpen()), patiently).toBe(true);

  const sent: Received[] = [];
  let isProducing = true;
  const producing = (async () => {
    for (; isProducing && !signal.aborted; await delay(10)) {
      const records = Array.from({ length: 30 }, (_, at) => ({ partition: at % 6, value: `${sent.length + at}` }));
      const receipts = await varve.send("orders", records);
      sent.push(...records.map((record, at) => ({ ...record, offset: receipts[at]!.offset! })));
    }
  })();
  const flows = async () => {
    const count = sent.length + 300;
    await expect
      .poll(() => Math.min(...clients.map(({ records }) => records.length)), patiently)
      .toBeGreaterThan(count);
  };

  await flows();
  const first = node.nodeId;
  node = layout.nodes[1]!;
  await supervisor.kill(first);
  await flows();
  supervisor.start([first]);
  await supervisor.whenServing(signal);
  await expect
    .poll(async () => (await partitions()).every(({ inSyncReplicas }) => inSyncReplicas.length === 3), patiently)
    .toBe(true);
  await supervisor.kill((await partitions()).find(({ leader }) => leader !== node.nodeId)!.leader!);
  await flows();
  isProducing = false;
  await producing;

  const linesOf = (records: readonly Received[]) =>
    records
      .toSorted((one, other) => one.partition - other.partition)
      .map(({ partition, offset, value }) => `${partition} ${offset} ${value}`);
  for (const { records } of clients) {
    await expect.poll(() => records.length, patiently).toBeGreaterThanOrEqual(sent.length);
    expect(linesOf(records)).toEqual(linesOf(sent));
  }
  expect(errors).toEqual([]);
});
