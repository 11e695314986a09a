// libzmq's sockets against three nodes, with sender and receiver on different ones, and against `zmq_proxy`.

import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import * as zmq from "zeromq";
import { freePort } from "../../../../../test/peers/free-port.ts";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";

const cluster = await startProtocolCluster({ enable: ["zeromq"], settings: { "gateway.routes": "plant/#=telemetry" } });
afterAll(cluster.stop);
const nodes = cluster.protocolAddresses.zeromq.map((address) => `tcp://${address}`) as [string, string, string];

async function startProxy(front: zmq.Socket, back: zmq.Socket): Promise<[string, string]> {
  await Promise.all([front, back].map((socket) => socket.bind("tcp://127.0.0.1:*")));
  const addresses: [string, string] = [front.lastEndpoint!, back.lastEndpoint!];
  const proxy = new zmq.Proxy(front, back);
  const running = proxy.run();
  afterAll(() => {
    proxy.terminate();
    return running;
  });
  return addresses;
}

const unlimited = { linger: 0, sendHighWaterMark: 0 };
const [proxyPub, proxySub] = await startProxy(new zmq.XSubscriber(unlimited), new zmq.XPublisher(unlimited));
const [proxyPush, proxyPull] = await startProxy(new zmq.Pull({ linger: 0 }), new zmq.Push(unlimited));
const [proxyRequest, proxyReply] = await startProxy(new zmq.Router({ linger: 0 }), new zmq.Dealer(unlimited));

type Receiver = zmq.Socket & zmq.Readable;

/** zeromq.js names a socket's monitor after its memory address, which a collected socket would pass on. */
const neverCollected: unknown[] = [];

function open<Socket extends zmq.Socket>(socket: Socket, address: string): Socket {
  onTestFinished(() => {
    if (socket.closed) return;
    socket.linger = 0;
    socket.close();
  });
  // Events are recorded from the first use of this getter on.
  neverCollected.push(socket, socket.events);
  socket.connect(address);
  return socket;
}

function event(socket: zmq.Socket, type: zmq.EventType): Promise<unknown> {
  return new Promise((resolve) => socket.events.on(type, resolve));
}

/** Frames as Latin-1, which keeps every byte. */
async function take(socket: Receiver, count: number): Promise<string[][]> {
  const messages: string[][] = [];
  while (messages.length < count) {
    messages.push((await socket.receive()).map((frame) => frame.toString("latin1")));
  }
  return messages;
}

function send(socket: zmq.Writable, frames: readonly string[]): Promise<void> {
  return socket.send(frames.map((frame) => Buffer.from(frame, "latin1")));
}

/** ZeroMQ confirms no subscription, so this publishes until a new one, and with it every earlier change, works. */
async function synchronize(publisher: zmq.Writable, subscriber: zmq.Subscriber | zmq.XSubscriber): Promise<void> {
  const marker = randomBytes(8).toString("hex");
  const prefix = `\0${marker}`;
  if (subscriber instanceof zmq.Subscriber) subscriber.subscribe(prefix);
  else await subscriber.send(`\x01${prefix}`);
  for (let count = 0; !subscriber.readable; count += 1) {
    await publisher.send([prefix, String(count)]);
    await sleep(10);
  }
  await publisher.send([prefix, "last"]);
  while ((await take(subscriber, 1))[0]![1] !== "last");
}

const numbers = (count: number): string[][] => Array.from({ length: count }, (_, at) => [String(at).padEnd(200)]);

describe.each([
  { name: "Varve", pub: nodes[0], sub: nodes[1], push: nodes[0], pulls: [nodes[1], nodes[2]] },
  { name: "zmq_proxy", pub: proxyPub, sub: proxySub, push: proxyPush, pulls: [proxyPull, proxyPull] },
])("$name", ({ name, pub, sub, push, pulls }) => {
  const isVarve = name === "Varve";
  const [request, reply] = isVarve ? [nodes[0], nodes[2]] : [proxyRequest, proxyReply];

  test("each REQ and DEALER socket gets the replies to its own requests, from REP and ROUTER sockets", async () => {
    for (const server of [open(new zmq.Reply(), reply), open(new zmq.Router(), reply)]) {
      void (async () => {
        for await (const frames of server) await server.send([...frames.slice(0, -1), `re: ${frames.at(-1)}`]);
      })().catch(() => {});
      await event(server, "handshake");
    }
    const ask = async (socket: zmq.Request, name: string) => {
      for (let count = 0; count < 20; count += 1) {
        await socket.send(["part", `${name} ${count}`]);
        expect(await take(socket, 1)).toEqual([["part", `re: ${name} ${count}`]]);
      }
    };
    await Promise.all(
      [false, true].map((correlate) => ask(open(new zmq.Request({ correlate }), request), `${correlate}`)),
    );
    const dealer = open(new zmq.Dealer(), request);
    for (const frames of numbers(100)) await send(dealer, ["", ...frames]);
    const expected = numbers(100).map(([text]) => ["", `re: ${text}`]);
    expect((await take(dealer, 100)).sort()).toEqual(expected.sort());
  });

  test("a subscriber gets each message that starts with one of its prefixes once, with all its frames", async () => {
    const publisher = open(new zmq.Publisher(), pub);
    const subscriber = open(new zmq.XSubscriber(), sub);
    for (const prefix of ["a", "a/b", "\xff\x00"]) await send(subscriber, [`\x01${prefix}`]);
    await synchronize(publisher, subscriber);
    const matching = [
      ["a/b/c", "value"],
      ["a lone frame"],
      ["ab", "", "middle", "\x00\xff", ""],
      ["\xff\x00\x80", randomBytes(1_000_000).toString("latin1")],
      ["a".repeat(70_000), "a long first frame"],
      ["a", ...Array.from({ length: 1_023 }, String)],
    ];
    for (const frames of [["b", "a"], ["b a"], ["", "a"], [""], ...matching, ["a end"]]) await send(publisher, frames);
    expect(await take(subscriber, matching.length + 1)).toEqual([...matching, ["a end"]]);
  });

  test("a cancelled prefix matches nothing, and the empty one even empty frames", async () => {
    const publisher = open(new zmq.Publisher(), pub);
    const subscriber = open(new zmq.XSubscriber(), sub);
    await send(subscriber, ["\x01gone"]);
    await synchronize(publisher, subscriber);
    for (const change of ["\x00gone", "\x01kept"]) await send(subscriber, [change]);
    await synchronize(publisher, subscriber);
    for (const frame of ["gone", "kept"]) await send(publisher, [frame]);
    expect(await take(subscriber, 1)).toEqual([["kept"]]);
    await send(subscriber, ["\x01"]);
    await synchronize(publisher, subscriber);
    for (const frames of [[""], ["", ""]]) await send(publisher, frames);
    expect(await take(subscriber, 2)).toEqual([[""], ["", ""]]);
  });

  test("a prefix that was subscribed twice outlasts one cancellation", async () => {
    const publisher = open(new zmq.Publisher(), pub);
    const subscriber = open(new zmq.Subscriber(), sub);
    subscriber.subscribe("twice", "twice", "end");
    subscriber.unsubscribe("twice");
    await synchronize(publisher, subscriber);
    for (const frame of ["twice", "end"]) await send(publisher, [frame]);
    expect(await take(subscriber, 2)).toEqual([["twice"], ["end"]]);
  });

  test("a publisher that closes right after a burst loses nothing", async () => {
    const publisher = open(new zmq.XPublisher({ sendHighWaterMark: 0 }), pub);
    const subscriber = open(new zmq.Subscriber({ receiveHighWaterMark: 0 }), sub);
    subscriber.subscribe("burst");
    await synchronize(publisher, subscriber);
    // The proxy passes its subscribers' prefixes on. Varve stores every message, so it asks for all.
    expect(String((await publisher.receive())[0]) === "\x01").toBe(isVarve);
    const burst = numbers(20_000).map((frames) => ["burst", ...frames]);
    for (const frames of burst) await send(publisher, frames);
    publisher.close();
    expect((await take(subscriber, burst.length)).join() === burst.join()).toBe(true);
  });

  test("jobs that were pushed before any worker connected arrive in order", async () => {
    const pusher = open(new zmq.Push({ sendHighWaterMark: 0 }), push);
    const jobs = [["key", "middle", "value"], ...numbers(2_000)];
    for (const frames of jobs) await send(pusher, frames);
    pusher.close();
    expect(await take(open(new zmq.Pull(), pulls[0]!), jobs.length)).toEqual(jobs);
  });

  test("workers share the jobs, and get no published message", async () => {
    const workers = pulls.map((address) => open(new zmq.Pull(), address));
    await Promise.all(workers.map((worker) => event(worker, "handshake")));
    const taken = workers.map((worker) => {
      const jobs: string[] = [];
      void (async () => {
        for await (const [job] of worker) jobs.push(String(job));
      })();
      return jobs;
    });
    const publisher = open(new zmq.Publisher(), pub);
    const subscriber = open(new zmq.Subscriber(), sub);
    subscriber.subscribe("");
    await synchronize(publisher, subscriber);
    const pusher = open(new zmq.Push(), push);
    const jobs = numbers(200);
    for (const frames of jobs) await send(pusher, frames);
    await expect.poll(() => taken.flat().length, { timeout: 30_000 }).toBe(jobs.length);
    expect(taken.flat().sort()).toEqual(jobs.flat().sort());
    // The proxy takes strict turns. Varve's nodes take a few jobs at a time, each at its own pace.
    for (const { length } of taken) expect(length).toBeGreaterThanOrEqual(isVarve ? 10 : 90);
    await send(publisher, ["published"]);
    expect(await take(subscriber, 1)).toEqual([["published"]]);
  });

  test("heartbeats keep an idle connection open", async () => {
    const subscriber = open(new zmq.Subscriber({ heartbeatInterval: 20, heartbeatTimeout: 1_000 }), sub);
    const disconnected = event(subscriber, "disconnect").then(() => "disconnected");
    await event(subscriber, "handshake");
    expect(await Promise.race([disconnected, sleep(1_200, "open")])).toBe("open");
  });

  test("other socket types and CURVE fail the handshake", async () => {
    const pair = open(new zmq.Pair(), sub);
    const keys = zmq.curveKeyPair();
    const curve = { curveServerKey: keys.publicKey, curvePublicKey: keys.publicKey, curveSecretKey: keys.secretKey };
    const encrypted = open(new zmq.Subscriber(curve), sub);
    const failures = [pair, encrypted].map((socket) =>
      Promise.race([event(socket, "disconnect").then(() => "failed"), event(socket, "handshake")]),
    );
    expect(await Promise.all(failures)).toEqual(["failed", "failed"]);
    if (!isVarve) return;
    await expect.poll(() => cluster.log.join("\n")).toMatch("PAIR sockets are not supported");
    await expect.poll(() => cluster.log.join("\n")).toMatch("CURVE is not supported");
  });
});

describe("only Varve", () => {
  test("messages are records, also along a route, and records are messages", async () => {
    const publisher = open(new zmq.Publisher(), nodes[0]);
    const subscriber = open(new zmq.Subscriber(), nodes[2]);
    subscriber.subscribe("pla");
    await synchronize(publisher, subscriber);
    await send(publisher, ["plant/7", "middle", "21.5"]);
    expect(await take(subscriber, 1)).toEqual([["plant/7", "middle", "21.5"]]);
    const [record] = (await cluster.varve.consume("telemetry", { from: "earliest", until: "end" }).take())!;
    expect(record!.toJSON()).toMatchObject({
      key: "plant/7",
      value: "21.5",
      headers: [{ key: "varve.via.zeromq.frame", value: "middle" }],
    });
    await cluster.varve.send("zeromq", [{ key: "plan", value: null, headers: { other: "x" } }, { value: "plain" }]);
    expect(await take(subscriber, 2)).toEqual([["plan", ""], ["plain"]]);
  });

  test("a ventilator, a worker and a sink keep their jobs apart on two ports", async () => {
    const address = `127.0.0.1:${await freePort()}`;
    const settings = { "zeromq.queue.listeners": `results=${address}` };
    await using single = await startProtocolCluster({ enable: ["zeromq"], nodes: 1, settings });
    const [tasks, results] = [`tcp://${single.protocolAddresses.zeromq[0]}`, `tcp://${address}`];
    const [ventilator, sink] = [open(new zmq.Push(), tasks), open(new zmq.Pull(), results)];
    const [input, output] = [open(new zmq.Pull(), tasks), open(new zmq.Push(), results)];
    for (const frames of numbers(20)) await send(ventilator, frames);
    for (const [task] of await take(input, 20)) await send(output, [`done ${task}`]);
    expect(await take(sink, 20)).toEqual(numbers(20).map(([task]) => [`done ${task}`]));
    const { partitions } = await single.varve.admin.queues.describe("zeromq.results.jobs");
    expect(partitions).toMatchObject([{ topic: "zeromq.results.jobs" }]);
  });

  test("a sender with heartbeats that closes while the node is behind loses no job", async () => {
    const options = { sendHighWaterMark: 0, heartbeatInterval: 5, heartbeatTimeout: 60_000 };
    const pusher = open(new zmq.Push(options), nodes[0]);
    const jobs = Array.from({ length: 1_500 }, (_, at) => String(at).padEnd(16_000));
    for (const job of jobs) await pusher.send(job);
    pusher.close();
    const taken = await take(open(new zmq.Pull({ receiveTimeout: 30_000 }), nodes[1]), jobs.length);
    expect(taken.map(Number)).toEqual(jobs.map(Number));
  });

  test("the jobs that did not fit into a stuck worker's queue go to another", async () => {
    const stuck = open(new zmq.Pull({ receiveHighWaterMark: 2 }), nodes[1]);
    const jobs = numbers(300);
    await cluster.varve.send(
      "zeromq.jobs",
      jobs.map(([value]) => ({ value: value! })),
    );
    await expect.poll(() => stuck.readable, { timeout: 30_000 }).toBe(true);
    const other = open(new zmq.Pull({ receiveTimeout: 30_000 }), nodes[2]);
    const taken = new Set((await take(other, 280)).flat());
    stuck.close();
    // At most the two in its queue are lost. The proxy would also lose what the kernels buffer.
    while (taken.size < jobs.length - 2) taken.add((await take(other, 1))[0]![0]!);
    expect(jobs.flat()).toEqual(expect.arrayContaining([...taken]));
  });

  test("a node's restart loses none of the jobs that a client keeps pushing", async () => {
    const pusher = open(new zmq.Push({ sendHighWaterMark: 0 }), nodes[0]);
    await event(pusher, "handshake");
    let isRestarting = true;
    const restarted = cluster.restart(1).finally(() => {
      isRestarting = false;
    });
    const missing = new Set<string>();
    while (isRestarting) {
      missing.add(`job ${missing.size}`);
      await pusher.send(`job ${missing.size - 1}`);
      await sleep(1);
    }
    await restarted;
    const worker = open(new zmq.Pull({ receiveTimeout: 30_000 }), nodes[1]);
    while (missing.size > 0) missing.delete((await take(worker, 1))[0]![0]!);
  });
});
