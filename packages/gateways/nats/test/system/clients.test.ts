// The same scenarios against three Varve nodes and against nats-server. docs/reference/nats.md lists the differences.

import { readFileSync } from "node:fs";
import {
  connect,
  createInbox,
  headers,
  type Msg,
  type NatsConnection,
  type NodeConnectionOptions,
} from "@nats-io/transport-node";
import { runReplay } from "@varve/replay";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { isMissing, startPeer } from "../../../../../test/peers/peer-servers.ts";
import { type ProtocolCluster, startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { TextClient } from "../../../../../test/support/protocols/text-client.ts";

const patience = { timeout: 10_000, interval: 10 };
const timeout = 10_000;

let cluster: ProtocolCluster<"nats">;
beforeAll(async () => {
  cluster = await startProtocolCluster({ enable: ["nats"] });
});
afterAll(() => cluster?.stop());

async function open(port: number, options: NodeConnectionOptions = {}): Promise<NatsConnection> {
  const client = await connect({ servers: `127.0.0.1:${port}`, reconnect: false, ...options });
  onTestFinished(() => client.close());
  return client;
}

/** Resolves once the server has confirmed the subscription. */
async function collect(client: NatsConnection, subject: string, options: { queue?: string; max?: number } = {}) {
  const got: Msg[] = [];
  const subscription = client.subscribe(subject, { ...options, callback: (_, message) => void got.push(message) });
  await client.flush();
  return { got, subscription, texts: () => got.map((message) => message.string()) };
}

async function openText(port: number, options?: object): Promise<TextClient> {
  const client = await TextClient.connect(port);
  await client.readThrough("\r\n");
  if (options !== undefined)
    client.send(`CONNECT ${JSON.stringify({ verbose: false, pedantic: false, ...options })}\r\n`);
  return client;
}

const numbers = (count: number) => Array.from({ length: count }, (_, at) => `${at}`);
const inOrder = (texts: readonly string[]) => texts.toSorted((one, other) => Number(one) - Number(other));

for (const server of ["Varve", "nats-server"]) {
  describe.skipIf(server !== "Varve" && isMissing("nats-server"))(server, () => {
    let [one, two, three] = [0, 0, 0];
    beforeAll(async () => {
      const peer = server === "Varve" ? undefined : await startPeer("nats-server");
      [one = 0, two = one, three = one] = peer === undefined ? cluster.ports.nats : [peer.port];
      return () => peer?.stop();
    });

    test("wildcards match whole tokens, and one publisher's order holds across subjects", async () => {
      const [publisher, subscriber] = [await open(one), await open(two)];
      publisher.publish("w.a", "early");
      await publisher.flush();
      const [star, rest] = [await collect(subscriber, "w.*"), await collect(subscriber, "w.>")];
      const subjects = ["w.a", "w.é.b", "w", "wa.b"];
      for (const text of numbers(2_000)) publisher.publish(subjects[Number(text) % 4]!, text);
      await publisher.flush();
      await subscriber.drain();

      expect(star.texts()).toEqual(numbers(2_000).filter((_, at) => at % 4 === 0));
      expect(rest.texts()).toEqual(numbers(2_000).filter((_, at) => at % 4 < 2));
      expect(rest.got[1]!.subject).toBe("w.é.b");
    });

    test("headers keep their case, order, repeats and status; a client without them gets the payload", async () => {
      using modern = await openText(two, { headers: true });
      using old = await openText(three, {});
      for (const client of [modern, old]) await client.exchange("SUB h 9\r\nPING\r\n", "PONG\r\n");
      using publisher = await openText(one, { headers: true });
      const block = "NATS/1.0 404 Not Found\r\nb: 1\r\nContent-Type: text/plain\r\nA: \r\nb: x: \xc3\xa9\r\n\r\n";
      const sizes = `${block.length} ${block.length + 2}`;
      publisher.send(`HPUB h back ${sizes}\r\n${block}hi\r\n`);

      expect(await modern.readThrough("hi\r\n")).toBe(`HMSG h 9 back ${sizes}\r\n${block}hi\r\n`);
      expect(await old.readThrough("hi\r\n")).toBe("MSG h 9 back 2\r\nhi\r\n");
    });

    test("a request gets its reply, or at once the news that there are no responders", async () => {
      const [requester, responder] = [await open(one), await open(three)];
      const noResponders = /no responders/;
      await expect(requester.request("double", "1", { timeout })).rejects.toThrow(noResponders);
      await expect(requester.request("$JS.API.INFO", "", { timeout })).rejects.toThrow(noResponders);
      await expect(requester.request(createInbox(), "", { timeout, noMux: true })).rejects.toThrow(noResponders);

      const service = responder.subscribe("double", {
        queue: "doublers",
        callback: (_, request) =>
          void request.respond(`${2 * Number(request.string())}`, { headers: headers(200, "OK") }),
      });
      await responder.flush();
      const replies = await Promise.all(
        numbers(50).map((text, at) => requester.request("double", text, { timeout, noMux: at % 2 === 0 })),
      );
      expect(replies.map((reply) => Number(reply.string()))).toEqual(numbers(50).map((_, at) => 2 * at));
      expect(replies[0]!.headers?.code).toBe(200);
      await service.drain();
      await expect(requester.request("double", "1", { timeout })).rejects.toThrow(noResponders);
    });

    test("each queue group gives a message to one member, evenly, whatever subject it used", async () => {
      const clients = [await open(one), await open(two), await open(two), await open(three)];
      const members = await Promise.all(
        clients.map((client, at) => collect(client, at ? "q.a" : "q.*", { queue: "x" })),
      );
      const other = await collect(clients[3]!, "q.a", { queue: "y" });
      for (const text of numbers(2_000)) clients[0]!.publish("q.a", text);
      await clients[0]!.flush();
      await expect.poll(() => members.reduce((sum, { got }) => sum + got.length, 0), patience).toBe(2_000);
      await Promise.all(clients.map((client) => client.drain()));

      expect(inOrder(members.flatMap(({ texts }) => texts()))).toEqual(numbers(2_000));
      for (const { got } of members) expect(got.length).toBeGreaterThan(380);
      expect(other.texts()).toEqual(numbers(2_000));
    });

    test("members that drain and join under load neither lose nor repeat a message", async () => {
      const publisher = await open(one);
      const members = [await collect(await open(two), "churn", { queue: "x" })];
      let sent = 0;
      let isRunning = true;
      const publishing = (async () => {
        for (; isRunning; await publisher.flush())
          for (let at = 0; at < 20; at += 1) publisher.publish("churn", `${sent++}`);
      })();
      for (const port of [three, one, two, three, two]) {
        members.push(await collect(await open(port), "churn", { queue: "x" }));
        await members.at(-2)!.subscription.drain();
      }
      isRunning = false;
      await publishing;
      await members.at(-1)!.subscription.drain();
      expect(inOrder(members.flatMap(({ texts }) => texts()))).toEqual(numbers(sent));
    });

    test("PONG follows a connection's own messages, in order across plain and queue subscriptions", async () => {
      using client = await openText(three, {});
      const operations = "SUB o.a x 1\r\nSUB o.b 2\r\nPUB o.a 1\r\n1\r\nPUB o.b 1\r\n2\r\nPUB o.a 0\r\n\r\nPING\r\n";
      expect(await client.exchange(operations, "PONG\r\n")).toBe(
        "MSG o.a 1 1\r\n1\r\nMSG o.b 2 1\r\n2\r\nMSG o.a 1 0\r\n\r\nPONG\r\n",
      );
    });

    test("UNSUB ends a subscription at once or after a count", async () => {
      using client = await openText(two, {});
      const publish = (text: string) => `PUB u 1\r\n${text}\r\n`;
      const operations = `SUB u 1\r\nUNSUB 1 2\r\n${[..."abc"].map(publish).join("")}SUB u 1\r\n${publish("d")}UNSUB 1\r\n`;
      expect(await client.exchange(`${operations}${publish("e")}PING\r\n`, "PONG\r\n")).toBe(
        "MSG u 1 1\r\na\r\nMSG u 1 1\r\nb\r\nMSG u 1 1\r\nd\r\nPONG\r\n",
      );
    });

    test("without echo, a connection's messages go to the other subscribers and members", async () => {
      const [quiet, other] = [await open(one, { noEcho: true }), await open(two)];
      const own = [await collect(quiet, "e"), await collect(quiet, "e", { queue: "x" })];
      const theirs = await collect(other, "e", { queue: "x" });
      for (const text of numbers(20)) quiet.publish("e", text);
      await expect.poll(() => inOrder(theirs.texts()), patience).toEqual(numbers(20));
      await quiet.drain();
      expect(own.flatMap(({ got }) => got)).toEqual([]);
    });

    test("a terminal needs no CONNECT, and gets +OK and errors in order", async () => {
      using client = await openText(one);
      expect(
        await client.exchange("sub\tt.a  1\r\npub t.b 2\r\nhi\r\nSUB t..a 2\r\nunsub 1\r\nping\r\n", "PONG\r\n"),
      ).toBe("+OK\r\n+OK\r\n-ERR 'Invalid Subject'\r\n+OK\r\nPONG\r\n");
      expect(await client.exchange("PUB t.* 0\r\n\r\nPING\r\n", "PONG\r\n")).toContain(
        "-ERR 'Invalid Publish Subject'\r\n",
      );
    });

    test("a payload may have max_payload bytes and no more", async () => {
      const [publisher, subscriber] = [await open(one), await open(two)];
      expect(publisher.info?.max_payload).toBe(1_048_576);
      const { got } = await collect(subscriber, "big");
      publisher.publish("big", new Uint8Array(1_048_576));
      await expect.poll(() => got[0]?.data.length, patience).toBe(1_048_576);
      using client = await openText(one, {});
      client.send("PUB big 1048577\r\n");
      expect(await client.readToEnd()).toBe("-ERR 'Maximum Payload Violation'\r\n");
    });

    test("an unknown operation closes the connection", async () => {
      using client = await openText(one, {});
      client.send("GET / HTTP/1.1\r\n");
      expect(await client.readToEnd()).toBe("-ERR 'Unknown Protocol Operation'\r\n");
    });
  });
}

describe("unlike nats-server", () => {
  test("a producer's record cannot break a frame", async () => {
    using client = await openText(cluster.ports.nats[1]!, { headers: true });
    await client.exchange("SUB f.> 1\r\nPING\r\n", "PONG\r\n");
    const value = "x";
    for (const key of ["f.a b", "f.a\r\nPING", "f..a", Uint8Array.of(102, 46, 255)])
      await cluster.varve.send("nats", { key, value });
    const odd = {
      "a b": "1",
      c: "1\r\nd: 2",
      "varve.reply.subject": "r 5",
      "varve.via.nats.status": "\r\n",
      kept: "yes",
    };
    await cluster.varve.send("nats", { key: "f.a", value, headers: odd });
    expect(await client.readThrough("x\r\n")).toBe("HMSG f.a 1 23 24\r\nNATS/1.0\r\nkept: yes\r\n\r\nx\r\n");
    await cluster.varve.send("nats", { key: "f.a", value, headers: { "varve.via.nats.status": "5" } });
    expect(await client.readThrough("x\r\n")).toBe("MSG f.a 1 1\r\nx\r\n");
  });

  test("a replay reaches one member of the group as it is now", async () => {
    const [one, two, three] = await Promise.all(cluster.ports.nats.map((port) => open(port)));
    const former = await collect(one!, "again", { queue: "x" });
    for (const text of numbers(100)) one!.publish("again", text);
    await former.subscription.drain();
    const members = [await collect(two!, "again", { queue: "x" }), await collect(three!, "again", { queue: "x" })];

    await runReplay(cluster.varve, { topic: "nats", where: 'key == "again"', to: { topic: "nats" } });
    await expect.poll(() => inOrder(members.flatMap(({ texts }) => texts())), patience).toEqual(numbers(100));
    for (const { got } of members) expect(got.length).toBeGreaterThan(40);
  });

  test("a stopping node announces lame duck mode, and its members' share moves to the others", async () => {
    const [publisher, staying, stopping] = await Promise.all(cluster.ports.nats.map((port) => open(port)));
    const members = [await collect(staying!, "stop", { queue: "x" }), await collect(stopping!, "stop", { queue: "x" })];
    const statuses = Array.fromAsync(stopping!.status(), ({ type }) => type);
    const stopped = cluster.supervisor.stop([3], 60_000);
    let sent = 0;
    for (; !stopping!.isClosed(); await publisher!.flush()) publisher!.publish("stop", `${sent++}`);
    await stopped;

    expect(await statuses).toContain("ldm");
    await expect.poll(() => inOrder(members.flatMap(({ texts }) => texts())), patience).toEqual(numbers(sent));
  });
});

test("TLS starts after INFO, and a password or a certificate logs in", async () => {
  await using secure = await startProtocolCluster({ enable: ["nats"], nodes: 1, isSecure: true });
  const { caFile, certFile, keyFile, user, passwordFile } = secure.security!;
  const port = secure.ports.nats[0]!;
  const options = { servers: `localhost:${port}`, tls: { caFile } };
  await expect(open(port, options)).rejects.toThrow("Authorization Violation");

  const publisher = await open(port, { ...options, user, pass: readFileSync(passwordFile, "utf8").trim() });
  const { texts } = await collect(await open(port, { ...options, tls: { caFile, certFile, keyFile } }), "secret");
  publisher.publish("secret", "hi");
  await expect.poll(texts, patience).toEqual(["hi"]);
});
