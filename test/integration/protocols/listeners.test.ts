// The protocol listeners of a test cluster: their real ports, and MQTT over WebSocket on the HTTP port.

import { once } from "node:events";
import { request } from "node:http";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { startCluster } from "@varve/testing";
import { connectAsync } from "mqtt";
import { afterAll, describe, expect, test } from "vitest";

const login = { username: "admin", password: "secret-secret" };
const cluster = await startCluster({
  brokers: 1,
  enable: ["mqtt", "redis"],
  http: true,
  superUser: login,
  config: { "gateway.trusted.proxies": ["127.0.0.1"] },
});
afterAll(() => cluster[Symbol.asyncDispose]());
const httpUrl = `${cluster.httpUrls[0]}/mqtt`;
const overWebSocket = (options = {}) =>
  connectAsync(httpUrl.replace("http", "ws"), { ...login, reconnectPeriod: 0, ...options });

async function pingRedis(): Promise<string> {
  const [host, port] = cluster.protocolAddresses.redis[0]!.split(":");
  const socket = connect(Number(port), host);
  socket.write(`AUTH ${login.username} ${login.password}\r\nPING\r\nQUIT\r\n`);
  return text(socket);
}

/** @returns the status, and the chosen subprotocol or the problem. */
function handshake(headers: Record<string, string>, url = httpUrl): Promise<[number?, string?]> {
  const upgrade = {
    connection: "Upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
  };
  return new Promise((resolve, reject) => {
    request(url, { headers: { ...upgrade, ...headers } })
      .on("upgrade", (response, socket) => {
        socket.destroy();
        resolve([response.statusCode, response.headers["sec-websocket-protocol"]]);
      })
      .on("response", async (response) => resolve([response.statusCode, await text(response)]))
      .on("error", reject)
      .end();
  });
}

describe("MQTT over WebSocket", () => {
  test("exchanges large messages with a client on TCP", async () => {
    const page = await overWebSocket();
    const device = await connectAsync(`mqtt://${cluster.protocolAddresses.mqtt[0]}`, { ...login, reconnectPeriod: 0 });
    const payload = Buffer.from(Array.from({ length: 300_000 }, (_, at) => at % 251));
    for (const [from, to, topic] of [
      [page, device, "down"],
      [device, page, "up"],
    ] as const) {
      await to.subscribeAsync(topic);
      const received = once(to, "message");
      await from.publishAsync(topic, payload, { qos: 1 });
      expect(payload.equals((await received)[1])).toBe(true);
    }
    await Promise.all([page.endAsync(), device.endAsync()]);
  });

  test("negotiates the subprotocol", async () => {
    expect(await handshake({ "sec-websocket-protocol": "chat, mqtt" })).toEqual([101, "mqtt"]);
    expect(await handshake({ "sec-websocket-protocol": "mqttv3.1" })).toEqual([101, "mqttv3.1"]);
    expect(await handshake({ "sec-websocket-protocol": "chat" })).toEqual([
      400,
      expect.stringContaining("subprotocol"),
    ]);
    expect(await handshake({ "sec-websocket-version": "8" })).toEqual([400, expect.stringContaining("Version: 13")]);
    const old = request(httpUrl, { headers: { connection: "Upgrade", upgrade: "websocket" } }).end();
    expect((await once(old, "response"))[0].resume().headers["sec-websocket-version"]).toBe("13");
    expect((await fetch(httpUrl)).status).toBe(426);
  });

  test("admits a page of any site, which must log in", async () => {
    const wsOptions = { origin: "https://other.test" };
    await (await overWebSocket({ wsOptions })).endAsync();
    const anonymous = overWebSocket({ username: undefined, password: undefined, wsOptions });
    await expect(anonymous).rejects.toThrow(/authorized|password/i);
  });

  test("takes no login from the HTTP request", async () => {
    const headers = { authorization: `Basic ${btoa(`${login.username}:${login.password}`)}` };
    const connecting = overWebSocket({ username: undefined, password: undefined, wsOptions: { headers } });
    await expect(connecting).rejects.toThrow(/authorized|password/i);
  });

  test("takes a password through a proxy only if the client used TLS", async () => {
    const via = (scheme: string) => ({
      wsOptions: { headers: { "x-forwarded-for": "192.0.2.7", "x-forwarded-proto": scheme } },
    });
    await expect(overWebSocket(via("http"))).rejects.toThrow(/refused/i);
    const client = await overWebSocket(via("https"));
    expect(client.connected).toBe(true);
    await client.endAsync();
  });
});

test.each(["stop", "kill"] as const)("a %s closes the connections, and a restart keeps the ports", async (how) => {
  const { protocolAddresses } = cluster;
  expect(protocolAddresses).toMatchObject({ mqtt: [expect.stringMatching(/^127\.0\.0\.1:\d+$/)], nats: [] });
  const page = await overWebSocket();
  const closed = new Promise<void>((resolve) => page.on("error", () => {}).once("close", resolve));
  await cluster[how](1);
  await closed;
  await expect(pingRedis()).rejects.toThrow(/ECONNREFUSED/);
  await cluster.restart(1);
  expect([cluster.protocolAddresses, await pingRedis()]).toEqual([protocolAddresses, "+OK\r\n+PONG\r\n+OK\r\n"]);
});

test("an open cluster admits only its own and allowed pages, and says how to enable a protocol", async () => {
  const config = { "gateway.allowed.origins": ["https://app.test"] };
  await using open = await startCluster({ brokers: 1, http: true, enable: ["stomp"], config });
  const own = open.httpUrls[0]!;
  expect(await handshake({}, `${own}/mqtt`)).toEqual([404, expect.stringContaining("mqtt.listener")]);
  for (const [headers, status] of [
    [{ origin: own }, 101],
    [{ origin: "https://app.test" }, 101],
    [{ origin: "http://localhost:8443", host: "localhost" }, 101],
    [{ origin: "http://localhost:3000", host: "localhost:8443" }, 403],
    [{ origin: "https://other.test" }, 403],
    [{ origin: "https://other.test:8443", host: "localhost" }, 403],
    [{ origin: "http://rebound.test:8443", host: "rebound.test" }, 403],
  ] as const)
    expect([headers, (await handshake(headers, `${own}/stomp`))[0]]).toEqual([headers, status]);
});

test("startCluster rejects what it cannot enable", async () => {
  await expect(startCluster({ enable: ["xmpp" as "mqtt"] })).rejects.toThrow(/enable is an array of mqtt, nats/);
  await expect(startCluster({ enable: ["mqtt"], clock: "virtual" })).rejects.toThrow(/real clock/);
  await expect(startCluster({ config: { "gateway.routes": ["a/#"] } })).rejects.toThrow(/FILTER=TOPIC/);
});
