// The same scenarios against three Varve nodes and against Redis. docs/reference/redis.md lists the differences.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import { createAdapter, createShardedAdapter } from "@socket.io/redis-adapter";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { isMissing, startPeer } from "../../../../../test/peers/peer-servers.ts";
import { type ProtocolCluster, startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { TextClient } from "../../../../../test/support/protocols/text-client.ts";

const run = promisify(execFile);
const host = "127.0.0.1";
const patience = { timeout: 10_000, interval: 10 };

let cluster: ProtocolCluster<"redis">;
beforeAll(async () => {
  cluster = await startProtocolCluster({ enable: ["redis"] });
});
afterAll(() => cluster?.stop());

function ioredis(port: number, protocol: 2 | 3 = 3): Redis {
  const client = new Redis({ host, port, protocol });
  onTestFinished(() => client.disconnect());
  return client;
}

async function nodeRedis(port: number, RESP: 2 | 3 = 3) {
  const client = await createClient({ socket: { host, port }, RESP }).connect();
  onTestFinished(() => client.destroy());
  return client;
}

/** An array of bulk strings and integers. */
function array(...items: readonly (string | number)[]): string {
  const encoded = items.map((item) => (typeof item === "number" ? `:${item}\r\n` : `$${item.length}\r\n${item}\r\n`));
  return `*${items.length}\r\n${encoded.join("")}`;
}

function push(...items: readonly (string | number)[]): string {
  return `>${array(...items).slice(1)}`;
}

for (const server of ["Varve", "Redis"]) {
  describe.skipIf(server === "Redis" && isMissing("redis-server"))(server, () => {
    let [one, two, three] = [0, 0, 0];
    beforeAll(async () => {
      const peer = server === "Redis" ? await startPeer("redis-server") : undefined;
      [one = 0, two = one, three = one] = peer === undefined ? cluster.ports.redis : [peer.port];
      return () => peer?.stop();
    });

    test.each([2, 3] as const)("ioredis gets a pipeline in order, with RESP%i", async (protocol) => {
      const [publisher, subscriber] = [ioredis(one, protocol), ioredis(two, protocol)];
      const channel = `order${protocol}`;
      const got: string[] = [];
      subscriber.on("message", (name, text) => got.push(`${name} ${text}`));
      expect(await publisher.publish(`${channel}:a`, "early")).toBe(0);
      expect(await subscriber.subscribe(`${channel}:a`, `${channel}:b`)).toBe(2);

      const sent = Array.from({ length: 2_000 }, (_, at) => [`${channel}:${at % 2 ? "a" : "b"}`, `${at}`] as const);
      const counts = await Promise.all(sent.map(([name, text]) => publisher.publish(name, text)));
      expect(new Set(counts)).toEqual(new Set([1]));
      expect(await subscriber.unsubscribe()).toBe(0);
      expect(got).toEqual(sent.map((message) => message.join(" ")));
      expect(await publisher.publish(`${channel}:a`, "late")).toBe(0);
    });

    test.each([2, 3] as const)(
      "node-redis gets binary messages by pattern and by shard, with RESP%i",
      async (version) => {
        const [publisher, subscriber] = [await nodeRedis(one, version), await nodeRedis(three, version)];
        const got: [string, string, Buffer][] = [];
        const listener = (kind: string) => (payload: Buffer, name: Buffer) => got.push([kind, `${name}`, payload]);
        await subscriber.pSubscribe(`h${version}[ae]llo:*`, listener("pattern"), true);
        await subscriber.sSubscribe(`h${version}allo:1`, listener("shard"), true);
        const payload = Buffer.from([0, 13, 10, 255]);
        const large = Buffer.alloc(1_048_576, 7);

        expect(await publisher.publish(`h${version}allo:1`, payload)).toBe(1);
        expect(await publisher.publish(`h${version}ullo:1`, payload)).toBe(0);
        expect(await publisher.sPublish(`h${version}allo:1`, "")).toBe(1);
        expect(await publisher.publish(`h${version}ello:é:\r\n`, large)).toBe(1);
        await expect.poll(() => got.length, patience).toBe(3);
        expect(got.slice(0, 2)).toEqual([
          ["pattern", `h${version}allo:1`, payload],
          ["shard", `h${version}allo:1`, Buffer.alloc(0)],
        ]);
        expect(got[2]![1]).toBe(`h${version}ello:é:\r\n`);
        expect(got[2]![2].equals(large)).toBe(true);
      },
    );

    test("PUBLISH and PUBSUB count the subscribers of all nodes, until they disconnect", async () => {
      const [asker, second, third] = [ioredis(one), ioredis(two), ioredis(three)];
      await expect.poll(() => asker.pubsub("NUMPAT"), patience).toBe(0);
      await Promise.all([second.subscribe("count:a", "count:b"), third.subscribe("count:a")]);
      await Promise.all([second.psubscribe("count:*"), third.psubscribe("count:*"), third.ssubscribe("count:a")]);

      expect(await asker.publish("count:a", "x")).toBe(4);
      expect(await asker.pubsub("NUMSUB", "count:a", "count:c")).toEqual(["count:a", 2, "count:c", 0]);
      expect(await asker.pubsub("SHARDNUMSUB", "count:a")).toEqual(["count:a", 1]);
      expect(((await asker.pubsub("CHANNELS", "count:?")) as string[]).sort()).toEqual(["count:a", "count:b"]);
      expect(await asker.pubsub("SHARDCHANNELS", "count*")).toEqual(["count:a"]);
      expect(await asker.pubsub("NUMPAT")).toBe(1);
      third.disconnect();
      await expect.poll(() => asker.publish("count:a", "x"), patience).toBe(2);
    });

    test("replies keep their order around publishes, errors and inline commands", async () => {
      using client = await TextClient.connect(one);
      const commands = `PUBLISH a 1\r\nPING\r\n\r\nPUBLISH a\r\nECHO "x\\x41\\n"\nSPUBLISH a 'b c'\r\nSELECT 3\r\nQUIT\r\nPING\r\n`;
      client.send(commands);
      expect(await client.readToEnd()).toBe(
        ":0\r\n+PONG\r\n-ERR wrong number of arguments for 'publish' command\r\n$3\r\nxA\n\r\n:0\r\n+OK\r\n+OK\r\n",
      );
    });

    test("a subscribed RESP2 connection takes only some commands, until RESET", async () => {
      using client = await TextClient.connect(two);
      const commands = ["SUBSCRIBE r r", "SSUBSCRIBE r", "PSUBSCRIBE r*", "PING", "PUBLISH r x", "UNSUBSCRIBE q"];
      const more = ["PUNSUBSCRIBE", "PUNSUBSCRIBE", "RESET", "PUBLISH r x", "ECHO end", ""];
      expect(await client.exchange([...commands, ...more].join("\r\n"), "end\r\n")).toBe(
        [
          array("subscribe", "r", 1).repeat(2),
          array("ssubscribe", "r", 1),
          array("psubscribe", "r*", 2),
          array("pong", ""),
          "-ERR Can't execute 'publish': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context\r\n",
          array("unsubscribe", "q", 2),
          array("punsubscribe", "r*", 1),
          "*3\r\n$12\r\npunsubscribe\r\n$-1\r\n:1\r\n",
          "+RESET\r\n:0\r\n$3\r\nend\r\n",
        ].join(""),
      );
    });

    test("a RESP3 connection publishes while subscribed, and gets one message per subscription", async () => {
      using client = await TextClient.connect(two);
      expect(await client.exchange("HELLO 4\r\n", "\r\n")).toBe("-NOPROTO unsupported protocol version\r\n");
      expect(await client.exchange("HELLO 3 SETNAME me\r\n", "*0\r\n")).toMatch(/^%7\r\n.*proto\r\n:3\r\n/s);
      expect(
        await client.exchange(
          "PSUBSCRIBE s?lf\r\nSUBSCRIBE self\r\nPUBLISH self x\r\nCLIENT GETNAME\r\n",
          "$2\r\nme\r\n",
        ),
      ).toBe(
        [
          push("psubscribe", "s?lf", 1),
          push("subscribe", "self", 2),
          push("message", "self", "x"),
          push("pmessage", "s?lf", "self", "x"),
          ":2\r\n$2\r\nme\r\n",
        ].join(""),
      );
    });

    test("MULTI publishes at EXEC, and nothing after DISCARD or a rejected command", async () => {
      using subscriber = await TextClient.connect(three);
      await subscriber.exchange("SUBSCRIBE tx\r\n", ":1\r\n");
      using client = await TextClient.connect(one);
      const aborted = "MULTI\r\nPUBLISH tx no\r\nDISCARD\r\nMULTI\r\nPUBLISH tx no\r\nPUBLISH\r\nEXEC\r\nEXEC\r\n";
      expect((await client.exchange(aborted, "MULTI\r\n")).split("\r\n").slice(-3)).toEqual([
        "-EXECABORT Transaction discarded because of previous errors.",
        "-ERR EXEC without MULTI",
        "",
      ]);
      const executed = "MULTI\r\nPUBLISH tx 1\r\nMULTI\r\nPING\r\nPUBLISH tx 2\r\nEXEC\r\nECHO end\r\n";
      expect(await client.exchange(executed, "end\r\n")).toBe(
        "+OK\r\n+QUEUED\r\n-ERR MULTI calls can not be nested\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n:1\r\n+PONG\r\n:1\r\n$3\r\nend\r\n",
      );
      expect(await subscriber.readThrough("$1\r\n2\r\n")).toBe(
        array("message", "tx", "1") + array("message", "tx", "2"),
      );
    });

    test("a malformed command closes the connection after the earlier replies", async () => {
      using client = await TextClient.connect(one);
      client.send("PUBLISH a 1\r\n*1\r\n$x\r\nPING\r\n");
      expect(await client.readToEnd()).toBe(":0\r\n-ERR Protocol error: invalid bulk length\r\n");
    });

    test.each(["POST", "PUT"])("the body of an HTTP %s is not run", async (method) => {
      using subscriber = await TextClient.connect(one);
      await subscriber.exchange("SUBSCRIBE web\r\n", ":1\r\n");
      using browser = await TextClient.connect(one);
      browser.send(`${method} / HTTP/1.1\r\nHost: localhost\r\n\r\nPUBLISH web forged\r\n`);
      await browser.readToEnd();
      await ioredis(one).publish("web", "real");
      expect(await subscriber.readThrough("real\r\n")).toBe(array("message", "web", "real"));
    });

    test.skipIf(isMissing("redis-cli"))("redis-cli subscribes and publishes, and redis-benchmark runs", async () => {
      const subscriber = spawn("redis-cli", ["-3", "-h", host, "-p", `${two}`, "psubscribe", "cli.*"]);
      onTestFinished(() => void subscriber.kill());
      let output = "";
      subscriber.stdout.on("data", (text) => {
        output += text;
      });
      await expect.poll(() => output, patience).toBe("psubscribe\ncli.*\n1\n");
      const address = ["-h", host, "-p", `${one}`];
      expect((await run("redis-cli", [...address, "publish", "cli.a", "hi"])).stdout).toBe("1\n");
      await expect.poll(() => output, patience).toContain("pmessage\ncli.*\ncli.a\nhi\n");
      expect((await run("redis-cli", [...address, "command", "docs", "publish"])).stdout).toContain("pubsub");
      const benchmark = await run("redis-benchmark", [...address, ..."-q -n 400 -c 2 -P 50 publish b x".split(" ")]);
      expect(benchmark).toMatchObject({ stdout: expect.stringContaining("requests per second"), stderr: "" });
    });

    test("a subscription starts when its command arrives, also behind another one", async () => {
      const [subscriber, publisher] = [await TextClient.connect(one), await TextClient.connect(one)];
      for (const client of [subscriber, publisher]) {
        client.send(array("PING"));
        await client.readThrough("PONG\r\n");
      }
      for (let round = 0; round < 20; round += 1) {
        const channel = `early:${round}`;
        const before = round % 2 === 0 ? "" : array("SUBSCRIBE", channel) + array("UNSUBSCRIBE", channel);
        subscriber.send(before + array("SUBSCRIBE", channel));
        // Two sockets have no order of their own. A server has read both once it has replied on the second.
        for (const _ of ["read", "replied"]) {
          publisher.send(array("PING"));
          await publisher.readThrough("PONG\r\n");
        }
        publisher.send(array("PUBLISH", channel, "x"));
        expect(await publisher.readThrough("\r\n")).toBe(":1\r\n");
        await subscriber.readThrough(array("message", channel, "x"));
      }
    });

    test.each(["plain", "sharded"])(
      "two Socket.IO servers share rooms and acks through the %s adapter",
      async (kind) => {
        const start = async (port: number) => {
          const [publisher, subscriber] = [await nodeRedis(port), await nodeRedis(port)];
          const adapter =
            kind === "plain" ? createAdapter(publisher, subscriber) : createShardedAdapter(publisher, subscriber);
          const http = createServer().listen(0, host);
          const sockets = new Server(http, { adapter });
          sockets.on("connection", (socket) => socket.join("room"));
          await once(http, "listening");
          const client = io(`http://${host}:${(http.address() as AddressInfo).port}`, { transports: ["websocket"] });
          client.on("ask", (reply) => reply(port));
          onTestFinished(async () => {
            client.disconnect();
            await sockets.close();
            await Promise.all([publisher.ping(), subscriber.ping()]);
          });
          await new Promise<void>((resolve) => client.once("connect", resolve));
          await subscriber.ping();
          return { sockets, client };
        };
        const [first, second] = [await start(one), await start(two)];

        const news = new Promise((resolve) => second.client.once("news", resolve));
        first.sockets.to("room").emit("news", Buffer.from([1, 2]));
        expect(await news).toEqual(Buffer.from([1, 2]));
        expect(await first.sockets.fetchSockets()).toHaveLength(2);
        expect((await first.sockets.timeout(5_000).emitWithAck("ask")).sort()).toEqual([one, two].sort());
      },
    );
  });
}

describe("unlike Redis", () => {
  test("a key command is an error that says why", async () => {
    await expect(ioredis(cluster.ports.redis[0]!).set("key", "value")).rejects.toThrow(
      /unknown command 'set'.*Pub\/Sub only/,
    );
  });

  test("AUTH takes any password while access control is off", async () => {
    expect(await ioredis(cluster.ports.redis[0]!).auth("anyone", "anything")).toBe("OK");
  });

  test("a message above the topic's limit fails alone", async () => {
    const client = ioredis(cluster.ports.redis[0]!);
    const [large, small] = await Promise.allSettled([
      client.publish("big", Buffer.alloc(2_000_000)),
      client.publish("big", "x"),
    ]);
    expect(large).toMatchObject({ reason: { message: expect.stringContaining("MESSAGE_TOO_LARGE") } });
    expect(small).toEqual({ status: "fulfilled", value: 0 });
  });

  test("a producer's record is a message, and a message outlives the node that took it", async () => {
    const subscriber = ioredis(cluster.ports.redis[0]!);
    await subscriber.subscribe("log:in");
    const message = once(subscriber, "message");
    await cluster.varve.send("redis", { key: "log:in", value: "from the log" });
    expect(await message).toEqual(["log:in", "from the log"]);

    const publisher = ioredis(cluster.ports.redis[2]!);
    await publisher.publish("log:out", "kept");
    publisher.disconnect();
    await cluster.kill(3);
    for await (const record of cluster.varve.consume("redis", { from: "earliest", until: "end" }))
      if (record.keyText() === "log:out") return expect(record.text()).toBe("kept");
    expect.unreachable();
  });
});
