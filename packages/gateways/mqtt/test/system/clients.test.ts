// MQTT with mqtt.js and Mosquitto's command-line clients. The same scenarios run against three nodes,
// with each client on another one, and against Mosquitto.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { freePort } from "@varve/local-cluster";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { isMissing, type Peer, startPeer } from "../../../../../test/peers/peer-servers.ts";
import { type ProtocolCluster, startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { connectTo, endClients, eventually } from "./mqtt-js.ts";

const run = promisify(execFile);

afterEach(endClients);

/** @param server has `ports`, one per node, and `webSocketUrl` once the tests run. */
function scenarios(server) {
  const connect = (node, options) => connectTo(`mqtt://127.0.0.1:${server.ports[node]}`, options);
  const stored = (clientId) => ({ clientId, clean: false, properties: { sessionExpiryInterval: 300 } });

  test.each([3, 4, 5])("version %i delivers at the lower of the two QoS levels", async (protocolVersion) => {
    const options = { protocolVersion, protocolId: protocolVersion === 3 ? "MQIsdp" : "MQTT" };
    const [publisher, low, high] = await Promise.all([0, 1, 2].map((node) => connect(node, options)));
    const topic = `qos/${protocolVersion}/größe`;
    await low.subscribeAsync(topic, { qos: 1 });
    await high.subscribeAsync(topic, { qos: 2 });
    const payload = Buffer.of(0, 255, 13, 10);
    for (const qos of [0, 1, 2]) await publisher.send(topic, payload, { qos });
    expect(await low.take(3)).toMatchObject([0, 1, 1].map((qos) => ({ topic, payload, qos })));
    expect(await high.take(3)).toMatchObject([0, 1, 2].map((qos) => ({ topic, payload, qos })));
  });

  test("wildcards match levels, skip $ topics, and end with an unsubscribe", async () => {
    const [publisher, subscriber] = await Promise.all([connect(0), connect(1)]);
    await subscriber.subscribeAsync(["wild/#", "+/+/heat", "end"], { qos: 1 });
    for (const topic of ["wild", "wilder", "wild//x", "a/7/heat", "$a/7/heat", "a/7/heat/x", "end"])
      await publisher.send(topic, "");
    expect(await subscriber.lines(4)).toEqual(["wild=", "wild//x=", "a/7/heat=", "end="]);
    await subscriber.unsubscribeAsync("wild/#");
    for (const topic of ["wild", "end"]) await publisher.send(topic, "2");
    expect(await subscriber.lines(1)).toEqual(["end=2"]);
  });

  test("properties arrive unchanged, and a request gets its response", async () => {
    const [caller, service] = await Promise.all([connect(0), connect(2)]);
    await service.subscribeAsync("rpc/call", { qos: 1, properties: { subscriptionIdentifier: 300 } });
    await caller.subscribeAsync("rpc/reply");
    const properties = {
      payloadFormatIndicator: true,
      contentType: "text/plain",
      responseTopic: "rpc/reply",
      correlationData: Buffer.of(0, 200),
      userProperties: {
        unit: ["°C", "K"],
        "content-type": "other",
        "varve.expires.at": "1",
        "varve.via.mqtt.qos": "0",
      },
    };
    await caller.send("rpc/call", "ping", { properties: { ...properties, messageExpiryInterval: 600 } });
    const [request] = await service.take(1);
    expect(request).toMatchObject({ qos: 1, properties: { ...properties, subscriptionIdentifier: 300 } });
    expect(request.properties.messageExpiryInterval).toBeGreaterThan(500);
    await service.send(request.properties.responseTopic, "pong");
    expect(await caller.lines(1)).toEqual(["rpc/reply=pong"]);
  });

  test("a topic alias stands for its topic, and No Local skips a client's own messages", async () => {
    const [own, other] = await Promise.all([connect(0), connect(1)]);
    await own.subscribeAsync("chat", { qos: 1, nl: true });
    await other.subscribeAsync("chat", { qos: 1 });
    for (const topic of ["chat", ""]) await own.send(topic, "own", { properties: { topicAlias: 1 } });
    await other.send("chat", "other");
    expect(await other.lines(3)).toEqual(["chat=own", "chat=own", "chat=other"]);
    expect(await own.lines(1)).toEqual(["chat=other"]);
  });

  test("a new subscriber gets the last retained message of each topic, and then live ones", async () => {
    const [publisher, subscriber, other] = await Promise.all([connect(0), connect(1), connect(2)]);
    const retain = (topic, payload, more) => publisher.send(topic, payload, { retain: true, ...more });
    await Promise.all([
      retain("home/bridge/state", "offline"),
      retain("home/bridge/state", "online", { qos: 0 }),
      retain("home/old/state", "x"),
      retain("home/old/state", ""),
      retain("home/lamp/config", "{}"),
    ]);
    await subscriber.subscribeAsync("home/+/state", { qos: 1 });
    await other.subscribeAsync("home/#", { qos: 1, rh: 2, rap: true });
    await retain("home/lamp/state", "on");
    expect(await subscriber.take(2)).toMatchObject([
      { topic: "home/bridge/state", payload: Buffer.from("online"), qos: 0, retain: true },
      { topic: "home/lamp/state", qos: 1, retain: false },
    ]);
    expect(await other.take(1)).toMatchObject([{ topic: "home/lamp/state", retain: true }]);
  });

  test("500 filters in one SUBSCRIBE find their retained messages", async () => {
    const [publisher, subscriber] = await Promise.all([connect(0, { protocolVersion: 4 }), connect(1)]);
    const names = Array.from({ length: 500 }, (_, at) => `fleet/${at}`);
    await Promise.all(names.map((name) => publisher.send(`${name}/state`, name, { retain: true })));
    await subscriber.subscribeAsync(names.map((name, at) => `${name}/${at % 2 ? "+" : "state"}`));
    expect(await subscriber.lines(500)).toEqual(names.map((name) => `${name}/state=${name}`));
  });

  test("clients that subscribe during updates end with the last value", async () => {
    const publisher = await connect(0);
    const subscribers = await Promise.all([1, 2, 1, 2, 1, 2, 1, 2].map((node) => connect(node)));
    await Promise.all(
      subscribers.flatMap((subscriber, at) => [
        sleep(3 * at).then(() => publisher.send("race", String(at), { retain: true })),
        sleep(4 * at).then(() => subscriber.subscribeAsync("race", { qos: 1 })),
      ]),
    );
    await publisher.send("race", "end");
    for (const { packets } of subscribers) {
      await eventually(() => expect(String(packets.at(-1)?.payload)).toBe("end"));
      expect(String(packets.at(-2).payload)).toBe("7");
    }
  });

  test("a will is published when the connection breaks, but not after a DISCONNECT", async () => {
    const will = (name) => ({ will: { topic: `will/${name}`, payload: "gone", qos: 1, retain: true } });
    const [polite, broken, watcher] = await Promise.all([connect(0, will("a")), connect(1, will("b")), connect(2)]);
    await watcher.subscribeAsync("will/#", { qos: 1 });
    await polite.endAsync();
    broken.stream.destroy();
    expect(await watcher.lines(1)).toEqual(["will/b=gone"]);
    await watcher.subscribeAsync("will/+", { qos: 1 });
    expect(await watcher.take(1)).toMatchObject([{ topic: "will/b", retain: true }]);
  });

  test("a session resumes on another node with the messages that have not expired", async () => {
    const [publisher, first] = await Promise.all([connect(0), connect(1, stored("meter"))]);
    await first.subscribeAsync("meter/#", { qos: 2 });
    await first.endAsync();
    await publisher.send("meter/a", "1");
    await publisher.send("meter/b", "stale", { properties: { messageExpiryInterval: 1 } });
    await publisher.send("meter/c", "2", { qos: 2 });
    // Mosquitto counts whole seconds.
    await sleep(server.isMosquitto ? 2_100 : 1_100);
    const second = await connect(2, stored("meter"));
    expect(second.connack.sessionPresent).toBe(true);
    expect(await second.lines(2)).toEqual(["meter/a=1", "meter/c=2"]);

    const reasons = [];
    second.on("disconnect", ({ reasonCode }) => reasons.push(reasonCode));
    const closed = new Promise((resolve) => second.once("close", resolve));
    expect((await connect(0, { clientId: "meter" })).connack.sessionPresent).toBe(false);
    await closed;
    // Mosquitto 2.0.11 closes the older connection without the DISCONNECT that MQTT-3.1.4-3 asks for.
    if (!server.isMosquitto) expect(reasons).toEqual([0x8e]);
  });

  test("each group of a shared subscription gets a message once, and no retained one", async () => {
    const [publisher, one, two, audit] = await Promise.all([0, 1, 2, 0].map((node) => connect(node)));
    // Mosquitto 2.0.11 would send it, against section 4.8.2 of MQTT 5.
    if (!server.isMosquitto) await publisher.send("jobs/old", "retained", { retain: true });
    await one.subscribeAsync("$share/workers/jobs/+", { qos: 1 });
    await two.subscribeAsync("$share/workers/jobs/+", { qos: 0 });
    await audit.subscribeAsync("$share/audit/jobs/#", { qos: 1 });
    const sent = [];
    while (sent.length < 20 || one.packets.length === 0 || two.packets.length === 0) {
      expect(sent.length).toBeLessThan(500);
      await publisher.send("jobs/new", String(sent.length));
      sent.push(`jobs/new=${sent.length}`);
    }
    expect((await audit.lines(sent.length)).sort()).toEqual(sent.sort());
    await eventually(() => expect(one.packets.length + two.packets.length).toBe(sent.length));
    expect([...(await one.lines(one.packets.length)), ...(await two.lines(two.packets.length))].sort()).toEqual(sent);
  });

  test("a shared subscription keeps messages for a stored session, and ends with its last member", async () => {
    const [publisher, first] = await Promise.all([connect(0), connect(1, stored("worker"))]);
    await first.subscribeAsync("$share/g/tasks", { qos: 1 });
    await first.endAsync();
    await publisher.send("tasks", "kept");
    const second = await connect(2, stored("worker"));
    expect(await second.lines(1)).toEqual(["tasks=kept"]);
    await second.unsubscribeAsync("$share/g/tasks");
    await publisher.send("tasks", "unwanted");
    await second.subscribeAsync("$share/g/tasks", { qos: 1 });
    await publisher.send("tasks", "new");
    expect(await second.lines(1)).toEqual(["tasks=new"]);
  });

  test("a WebSocket client exchanges large messages with a TCP client", async () => {
    const [browser, device] = await Promise.all([connectTo(server.webSocketUrl), connect(1)]);
    await browser.subscribeAsync("ws/down", { qos: 1 });
    await device.subscribeAsync("ws/up", { qos: 1 });
    // Mosquitto takes seconds for more.
    const payload = Buffer.alloc(server.isMosquitto ? 10_000 : 300_000, "varve");
    await browser.send("ws/up", payload);
    await device.send("ws/down", (await device.take(1))[0].payload);
    expect((await browser.take(1))[0].payload.equals(payload)).toBe(true);
  });

  test("a wildcard in a published topic closes the connection", async () => {
    const client = await connect(0);
    client.stream.write(Buffer.of(0x30, 4, 0, 1, 0x23, 0));
    const [{ reasonCode }] = await once(client, "disconnect");
    // Topic Name invalid. Mosquitto reports a protocol error.
    expect(reasonCode).toBe(server.isMosquitto ? 0x82 : 0x90);
  });

  test("a control character in a published topic closes the connection", async () => {
    const client = await connect(0);
    client.publish("a\tb", "");
    expect(await once(client, "disconnect")).toMatchObject([{ reasonCode: 0x81 }]);
  });

  test.skipIf(isMissing("mosquitto"))("a Mosquitto bridge forwards both ways without a loop", async () => {
    const central = await connect(0);
    await central.subscribeAsync("edge/#", { qos: 1 });
    await central.send("edge/config", "1", { retain: true });
    const bridge = ["connection edge", `address 127.0.0.1:${server.ports[1]}`, "topic edge/# both 1"];
    await using peer = await startPeer("mosquitto", () => [...bridge, "notifications false"]);
    const device = await connectTo(`mqtt://127.0.0.1:${peer.port}`);
    await device.subscribeAsync("edge/#", { qos: 1 });
    expect(await device.lines(1)).toEqual(["edge/config=1"]);
    await device.send("edge/up", "2");
    expect(await central.lines(2)).toEqual(["edge/config=1", "edge/up=2"]);
    await central.send("edge/down", "3");
    expect(await device.lines(2)).toEqual(["edge/up=2", "edge/down=3"]);
  });

  test.skipIf(isMissing("mosquitto_pub")).each(["mqttv31", "mqttv311", "mqttv5"])(
    "mosquitto_pub reaches mosquitto_sub with %s",
    async (version) => {
      const flags = (node) => ["-h", "127.0.0.1", "-p", String(server.ports[node]), "-V", version, "-t", version];
      await run("mosquitto_pub", [...flags(0), "-q", "1", "-r", "-m", "retained"]);
      const subscriber = spawn("mosquitto_sub", [...flags(1), "-q", "2", "-C", "3", "-W", "30", "-F", "%q %r %p"]);
      const exited = once(subscriber, "close");
      let output = "";
      subscriber.stdout.on("data", (text) => (output += text));
      await eventually(() => expect(output).toContain("retained"));
      // It disconnects without waiting for anything.
      await run("mosquitto_pub", [...flags(2), "-q", "0", "-m", "zero"]);
      await eventually(() => expect(output).toContain("zero"));
      await run("mosquitto_pub", [...flags(0), "-q", "2", "-m", "two"]);
      expect(await exited).toEqual([0, null]);
      expect(output).toBe("1 1 retained\n0 0 zero\n2 0 two\n");
    },
  );
}

describe("Varve", () => {
  const server = { isMosquitto: false };
  const connect = (node, options) => connectTo(`mqtt://127.0.0.1:${server.ports[node]}`, options);
  let cluster: ProtocolCluster<"mqtt">;
  beforeAll(async () => {
    const settings = { "gateway.routes": "plant/#=telemetry" };
    cluster = await startProtocolCluster({ enable: ["mqtt"], hasHttp: true, settings });
    server.ports = cluster.ports.mqtt;
    server.webSocketUrl = `${cluster.gatewayUrls[0].replace("http", "ws")}/mqtt`;
  });
  afterAll(() => cluster?.stop());
  // mqtt.js leaves its promises pending when the server closes the connection, and the log says why it did.
  afterEach(({ task }) => {
    if (task.result?.state === "fail") console.error(cluster.log.join("\n"));
  });

  scenarios(server);

  test("a message is a record, and writing a record delivers it", async () => {
    const [device, subscriber] = await Promise.all([connect(0, { clientId: "oven" }), connect(1)]);
    await subscriber.subscribeAsync("plant/+/heat", { qos: 2 });
    const properties = { contentType: "text/plain", userProperties: { unit: "C" } };
    await device.send("plant/7/heat", "21", { qos: 2, properties });
    const [live] = await subscriber.take(1);
    for await (const { key, value, headers } of cluster.varve.consume("telemetry", { from: "earliest" })) {
      expect(`${Buffer.from(key)}=${Buffer.from(value)}`).toBe("plant/7/heat=21");
      const pairs = headers.map((header) => [header.key, header.value]);
      expect(Object.fromEntries(pairs.map(([name, bytes]) => [name, `${Buffer.from(bytes)}`]))).toMatchObject({
        unit: "C",
        "content-type": "text/plain",
        "varve.via.mqtt.client": "oven",
      });
      await cluster.varve.send("telemetry", { key, value, headers: pairs });
      break;
    }
    expect(await subscriber.take(1)).toMatchObject([{ payload: live.payload, qos: 2, properties }]);

    await cluster.varve.send("telemetry", { key: "plant/#/heat", value: "no topic name" });
    await cluster.varve.send("telemetry", { key: "plant/8/heat", value: "22", headers: { unit: "F" } });
    expect(await subscriber.take(1)).toMatchObject([
      { topic: "plant/8/heat", qos: 1, properties: { userProperties: { unit: "F" } } },
    ]);
  });

  // Mosquitto keeps such a message in the member's session, and drops it with that session.
  test("a message that a member of a shared subscription did not acknowledge goes to another", async () => {
    const [publisher, crashing, other] = await Promise.all([connect(0), connect(1), connect(2)]);
    crashing.handleMessage = () => {};
    await crashing.subscribeAsync("$share/g/crash", { qos: 1 });
    await publisher.send("crash", "job");
    await crashing.take(1);
    await other.subscribeAsync("$share/g/crash", { qos: 1 });
    crashing.stream.destroy();
    expect(await other.lines(1)).toEqual(["crash=job"]);
  });
});

describe("Varve with TLS and ACLs", () => {
  test("a device can use only its own prefix, also for retained messages and shared subscriptions", async () => {
    await using cluster = await startProtocolCluster({ enable: ["mqtt"], nodes: 1, isSecure: true });
    const { admin } = cluster.varve;
    const password = "a long enough password";
    for (const name of ["pump", "valve"]) await admin.security.createUser(name, password);
    const acl = { principal: "User:*", host: "*", permission: "allow", resourceType: "topic", patternType: "literal" };
    const own = { ...acl, resourceName: "mqtt", keyPrefix: "devices/${user}/" };
    await admin.security.createAcls(["read", "write"].map((operation) => ({ ...own, operation })));
    const ca = readFileSync(cluster.security.caFile);
    const login = (username, more) =>
      connectTo(`mqtts://127.0.0.1:${cluster.ports.mqtt[0]}`, { ca, username, password, ...more });

    await expect(login("pump", { password: "wrong" })).rejects.toMatchObject({ code: 0x86 });
    const [pump, valve] = [await login("pump"), await login("valve")];
    await pump.send("devices/pump/state", "on", { retain: true });
    await valve.send("devices/valve/state", "open", { retain: true });
    await expect(valve.send("devices/pump/state", "off", { retain: true })).rejects.toMatchObject({ code: 0x87 });
    await expect(valve.subscribeAsync("devices/pump/#")).rejects.toThrow("Not authorized");
    await expect(valve.subscribeAsync("$share/g/devices/#")).rejects.toThrow("Not authorized");

    await pump.subscribeAsync("devices/#", { qos: 1 });
    await valve.send("devices/valve/state", "shut");
    await pump.send("devices/pump/end", "");
    expect(await pump.lines(2)).toEqual(["devices/pump/state=on", "devices/pump/end="]);
  });
});

describe.skipIf(isMissing("mosquitto"))("Mosquitto", () => {
  const server = { isMosquitto: true };
  let peer: Peer;
  beforeAll(async () => {
    const webSocketPort = await freePort(0, new Set());
    peer = await startPeer("mosquitto", () => [
      "set_tcp_nodelay true",
      `listener ${webSocketPort} 127.0.0.1`,
      "protocol websockets",
      "socket_domain ipv4",
    ]);
    server.ports = [peer.port, peer.port, peer.port];
    server.webSocketUrl = `ws://127.0.0.1:${webSocketPort}/mqtt`;
  });
  afterAll(() => peer?.stop());

  scenarios(server);
});
