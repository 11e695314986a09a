// HTTP/1.1 on the simulated network, which splits and merges reads at random.

import { anonymousBodiesBytesMax, type HttpRequest, httpHeadMsMax, httpIdleMsMax, serveHttp } from "@varve/listener";
import { Allowance, sleep } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";
import { createWorld } from "@varve/sim";
import { expect, test } from "vitest";
import { BodyMemory } from "../src/http/body-memory.ts";
import { Client, createHost } from "./rig.ts";

const mib = 1_048_576;
const head = (line: string, ...fields: string[]) =>
  [`${line} HTTP/1.1`, "Host: broker", ...fields, "", ""].join("\r\n");
const statusesOf = ({ text }: Client) => [...text.matchAll(/HTTP\/1\.1 (\d+)/g)].map(([, status]) => Number(status));
const bodiesOf = ({ text }: Client) => [...text.matchAll(/<(.*?)>/g)].map(([, body]) => body);

async function start(world, options) {
  const { ports, logBook } = world.node("broker");
  const { tcp, clock } = world.node("client").ports;
  const { host } = createHost(ports, options);
  const requests: HttpRequest[] = [];
  const server = serveHttp({
    bodyBytesMax: 2 * mib,
    allowedHosts: ["Queue.example.com"],
    async handle(request) {
      const { target, body, draining } = request;
      requests.push(request);
      if (target === "/bug") throw new TypeError("a secret of the service");
      if (target === "/slow") await sleep(ports.clock, 500);
      if (target === "/poll") await sleep(ports.clock, 200_000, draining).catch(() => {});
      const text = body.length > 100 ? body.length : new TextDecoder().decode(body);
      return { status: 200, headers: { "x-note": "a\r\nb" }, body: `<${target} ${text}>` };
    },
    reject: (status, message) => ({ status, body: message }),
  });
  const address = await host.listen("sqs", server, "broker:9324");
  const pass = (durationMs = 100) => sleep(clock, durationMs);
  const connect = async (...first: (string | Uint8Array)[]) => {
    const client = new Client();
    client.socket = await tcp.connect(address, client, new AbortController().signal);
    client.send(...first);
    await pass();
    return client;
  };
  return { host, connect, pass, requests, log: () => logBook.text() };
}

function simulated(scenario: (rig: Awaited<ReturnType<typeof start>>) => Promise<void>, options = {}) {
  return async () => {
    using world = createWorld({ seed: 1, turn: () => new Promise(setImmediate), compression: nodeCompression });
    await world.run(start(world, options).then(scenario), 7_200_000);
  };
}

test(
  "pipelined requests get their responses in order, whatever frames their bodies",
  simulated(async ({ connect, pass, requests }) => {
    const client = await connect(
      `${head("POST /slow", "Content-Length: 3", "X-A: 1", "x-a:  2 ")}one\r\n`,
      `${head("POST /b?c=%20", "Transfer-Encoding: Chunked")}2;x=y\r\ntw\r\n1\r\no\r\n0\r\nSum: 1\r\n\r\n`,
      head("HEAD /hidden"),
      head("GET http://broker/last", "Connection: close"),
      head("GET /ignored"),
    );
    await pass(1_000);
    expect(statusesOf(client)).toEqual([200, 200, 200, 200]);
    expect(bodiesOf(client)).toEqual(["/slow one", "/b?c=%20 two", "/last "]);
    expect(requests[0].headers.get("x-a")).toBe("1,2");
    expect(client.text).toContain("x-note: a??b\r\n");
    expect(client.isClosed).toBe(true);
  }),
);

test(
  "a first request of 1 MiB is read before any login, after 100 Continue",
  simulated(
    async ({ connect, pass }) => {
      const client = await connect(head("POST /", `Content-Length: ${mib}`, "Expect: 100-continue"));
      expect(statusesOf(client)).toEqual([100]);
      client.send(new Uint8Array(mib));
      await pass(1_000);
      expect(bodiesOf(client)).toEqual([`/ ${mib}`]);
    },
    { mode: "enforce" },
  ),
);

test(
  "ambiguous, oversized and cross-site requests are rejected and end the connection",
  simulated(async ({ connect, requests }) => {
    const chunked = head("POST /", "Transfer-Encoding: chunked");
    const cases: [number, string][] = [
      [400, head("POST /", "Content-Length: 1", "Transfer-Encoding: chunked")],
      [400, head("POST /", "Content-Length: 1", "Content-Length: 1")],
      [400, head("POST /", "Content-Length: +1")],
      [400, head("POST /", "Content-Length : 1")],
      [400, head("POST /", "A: b", " folded")],
      [400, head("POST /", "A: b\rc")],
      [400, "GET / HTTP/1.1\nHost: broker\n\n"],
      [400, "GET / HTTP/1.1\r\n\r\n"],
      [400, head("GET http://other/")],
      [400, "\x16\x03\x01"],
      [400, `${chunked}1\r\nab\r\n`],
      [400, `${chunked}1;a\nb\r\n`],
      [400, `${chunked}0x1\r\n`],
      [400, `${chunked}1;a="b\r\n`],
      [400, `${chunked}0\r\nContent-Length: 1\r\n\r\n`],
      [501, head("CONNECT /")],
      [413, `${chunked}200001\r\n`],
      [413, head("POST /", "Content-Length: 2097153", "Expect: 100-continue")],
      [417, head("POST /", "Expect: more")],
      [431, head("GET /", `A: ${"a".repeat(40_000)}`)],
      [501, head("POST /", "Transfer-Encoding: gzip, chunked")],
      [505, "PRI * HTTP/2.0\r\n\r\n"],
      [403, head("POST /", "Origin: http://broker")],
      [403, head("GET /", "Sec-Fetch-Site: cross-site")],
      [403, "GET / HTTP/1.1\r\nHost: rebound.example.com:9324\r\n\r\n"],
    ];
    for (const [status, request] of cases) {
      const client = await connect(request);
      expect([statusesOf(client), client.isClosed], request.slice(0, 100)).toEqual([[status], true]);
    }
    expect(requests).toEqual([]);
  }),
);

test(
  "private and allowed host names may GET, and any name may POST",
  simulated(async ({ connect }) => {
    const hosts = ["[::1]:1", "10.0.0.1", "varve_1:9324", "host.docker.internal", "queue.example.com"];
    const client = await connect(
      ...hosts.map((host) => `GET / HTTP/1.1\r\nHost: ${host}\r\n\r\n`),
      "POST / HTTP/1.1\r\nHost: sqs.example.org\r\n\r\n",
    );
    expect(statusesOf(client)).toEqual([200, 200, 200, 200, 200, 200]);
  }),
);

test(
  "a dripping request times out, an idle connection closes silently, and a long poll outlasts both",
  simulated(async ({ connect, pass }) => {
    const dripping = await connect("GET / HTTP/1.1\r\nA: ");
    const idle = await connect(head("GET /"));
    const polling = await connect(head("GET /poll"));
    for (let waitedMs = 0; waitedMs <= httpHeadMsMax; waitedMs += 5_000) {
      dripping.send("a");
      await pass(5_000);
    }
    expect([statusesOf(dripping), idle.isClosed]).toEqual([[408], false]);
    await pass(httpIdleMsMax);
    expect([statusesOf(idle), idle.isClosed]).toEqual([[200], true]);
    await pass(60_000);
    expect([statusesOf(polling), polling.isClosed]).toEqual([[200], false]);
  }),
);

test(
  "a request's signal aborts when its client leaves, and a drain ends the other polls",
  simulated(async ({ host, connect, pass, requests }) => {
    const leaving = await connect(head("GET /poll"));
    const staying = await connect(head("GET /poll"));
    leaving.socket.end();
    await pass();
    expect(requests.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    await host.drain(10_000);
    await pass();
    expect(statusesOf(staying)).toEqual([200]);
    expect(staying.text).toContain("connection: close");
  }),
);

test(
  "an error of the service is logged, and the client gets a 500 without it",
  simulated(async ({ connect, log }) => {
    const client = await connect(head("GET /bug"));
    expect(statusesOf(client)).toEqual([500]);
    expect(client.text).not.toContain("secret");
    expect(log()).toContain("a secret of the service");
  }),
);

test("beyond the memory for bodies the oldest uploads fail, but no body that is being handled", () => {
  const memory = new BodyMemory(new Allowance(anonymousBodiesBytesMax));
  const evicted: string[] = [];
  const [handled, slow, fast] = ["handled", "slow", "fast"].map((name) => ({ evict: () => void evicted.push(name) }));
  memory.keep(handled, anonymousBodiesBytesMax - mib);
  memory.pin(handled);
  memory.keep(slow, mib);
  memory.keep(fast, mib);
  expect(evicted).toEqual(["slow"]);
  memory.keep(fast, mib + 1);
  expect(evicted).toEqual(["slow", "fast"]);
});
