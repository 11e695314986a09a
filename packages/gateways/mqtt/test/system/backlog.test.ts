// What a client with a backlog or a full window gets, with mqtt.js on three secure nodes and on Mosquitto.

import { readFileSync } from "node:fs";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { isMissing, startPeer } from "../../../../../test/peers/peer-servers.ts";
import { type ProtocolCluster, startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { connectTo, endClients, eventually } from "./mqtt-js.ts";

afterEach(endClients);

const stored = (clientId, more = {}) => ({
  clientId,
  clean: false,
  properties: { sessionExpiryInterval: 300, ...more },
});
const numbers = (count: number) => Array.from({ length: count }, (_, at) => String(at));
const payloads = (packets) => packets.map(({ payload }) => String(payload));

/** Sends no PUBACK until the returned function is called. */
function holdAcks(client): () => void {
  const send = client._sendPacket.bind(client);
  const held = [];
  client._sendPacket = (packet, done, ...rest) => {
    if (packet.cmd !== "puback") return send(packet, done, ...rest);
    held.push(packet);
    done?.();
  };
  return () => {
    client._sendPacket = send;
    for (const packet of held) send(packet);
  };
}

function scenarios(
  connect: (node: number, options?: object, prepare?: (client) => void) => ReturnType<typeof connectTo>,
) {
  /** Leaves 40 messages for the session, and returns with a window of 5 and its acks held. */
  async function withBacklog(name: string, filter: string, topic: string, options = {}) {
    const [publisher, first] = await Promise.all([connect(0), connect(1, stored(name))]);
    await first.subscribeAsync(filter, { qos: 1 });
    await first.endAsync();
    await Promise.all(numbers(40).map((payload) => publisher.send(topic, payload, options)));
    let release!: () => void;
    const client = await connect(2, stored(name, { receiveMaximum: 5 }), (client) => {
      release = holdAcks(client);
    });
    return { client, release };
  }

  test("overlapping subscriptions get a copy for each identifier, live and after a return", async () => {
    const [publisher, first] = await Promise.all([connect(0), connect(1, stored("flows"))]);
    await first.subscribeAsync("nr/#", { qos: 1, properties: { subscriptionIdentifier: 1 } });
    await first.subscribeAsync("nr/a", { qos: 1, properties: { subscriptionIdentifier: 2 } });
    const identifiers = async (client) =>
      (await client.take(2)).map(({ properties }) => properties.subscriptionIdentifier).sort();
    await publisher.send("nr/a", "live");
    expect(await identifiers(first)).toEqual([1, 2]);
    await first.endAsync();
    await publisher.send("nr/a", "queued");
    expect(await identifiers(await connect(2, stored("flows")))).toEqual([1, 2]);
  });

  test("a backlog survives a subscription's change to QoS 0", async () => {
    const { client, release } = await withBacklog("lowered", "low/#", "low/t");
    await client.subscribeAsync("low/#", { qos: 0 });
    release();
    expect(payloads(await client.take(40))).toEqual(numbers(40));
  });

  test("a backlog survives the replacement of its filter", async () => {
    const { client, release } = await withBacklog("widened", "wide/+/t", "wide/a/t");
    await client.subscribeAsync("wide/#", { qos: 1 });
    await client.unsubscribeAsync("wide/+/t");
    release();
    expect(payloads(await client.take(40))).toEqual(numbers(40));
  });

  test("the retained copy for a repeated SUBSCRIBE follows the backlog", async () => {
    const { client, release } = await withBacklog("again", "state/#", "state/n", { retain: true });
    await client.subscribeAsync("state/#", { qos: 1 });
    release();
    expect(payloads(await client.take(41))).toEqual([...numbers(40), "39"]);
  });

  test("a client gets as many unacknowledged messages as its Receive Maximum", async () => {
    const [publisher, batcher] = await Promise.all([
      connect(0),
      connect(1, stored("batch", { receiveMaximum: 1_000 })),
    ]);
    holdAcks(batcher);
    await batcher.subscribeAsync("batch", { qos: 1 });
    await Promise.all(numbers(1_000).map((payload) => publisher.send("batch", payload)));
    expect(payloads(await batcher.take(1_000))).toEqual(numbers(1_000));
  });

  test("QoS 0 messages pass a full window", async () => {
    const [publisher, worker] = await Promise.all([connect(0), connect(1, { properties: { receiveMaximum: 1 } })]);
    const release = holdAcks(worker);
    await worker.subscribeAsync("work/#", { qos: 1 });
    for (const job of ["a", "b"]) await publisher.send("work/job", job);
    for (const payload of numbers(5)) await publisher.send("work/cancel", payload, { qos: 0 });
    expect(payloads(await worker.take(6))).toEqual(["a", ...numbers(5)]);
    release();
    await publisher.send("work/job", "c");
    expect(payloads(await worker.take(2))).toEqual(["b", "c"]);
  });

  test("a QoS 2 publish succeeds although its PUBCOMP was lost", async () => {
    const client = await connect(0, { ...stored("exact"), reconnectPeriod: 50 });
    const repeat = ({ cmd }) => {
      if (cmd !== "pubrel") return;
      client.off("packetsend", repeat);
      // The server handles the PUBREL, and the client never reads the response.
      client.stream.unpipe();
      client.stream.once("data", () => client.stream.destroy()).resume();
    };
    client.on("packetsend", repeat);
    await expect(client.send("exact", "once", { qos: 2 })).resolves.toMatchObject({ cmd: "pubrel" });
  });

  test("No Local does not hide a client's own retained message", async () => {
    const first = await connect(0, { clientId: "lamp" });
    await first.send("lamp/state", "on", { retain: true });
    await first.endAsync();
    const second = await connect(1, { clientId: "lamp" });
    await second.subscribeAsync("lamp/state", { qos: 1, nl: true });
    expect(await second.lines(1)).toEqual(["lamp/state=on"]);
  });
}

describe("Varve", () => {
  const password = "a long enough password";
  const acl = { resourceType: "topic", resourceName: "mqtt" } as const;
  let cluster: ProtocolCluster<"mqtt">;
  beforeAll(async () => {
    const settings = { "log.retention.check.interval.ms": "200" };
    cluster = await startProtocolCluster({ enable: ["mqtt"], isSecure: true, settings });
    const { security } = cluster.varve.admin;
    await security.createUser("app", password);
    await security.createAcls(
      (["read", "write"] as const).map((operation) => ({ ...acl, principal: "User:app", operation })),
    );
    await (await connect(0)).send("first", "");
  });
  afterAll(() => cluster?.stop());
  const connect = (node, options = {}, prepare = undefined) => {
    const login = { ca: readFileSync(cluster.security.caFile), username: "app", password };
    return connectTo(`mqtts://127.0.0.1:${cluster.ports.mqtt[node]}`, { ...login, ...options }, prepare);
  };

  scenarios(connect);

  test("a shared subscription outlasts a denial, and resumes with its messages when the permission returns", async () => {
    const { security } = cluster.varve.admin;
    const [publisher, first] = await Promise.all([connect(0), connect(1, stored("worker"))]);
    await first.subscribeAsync("$share/g/job", { qos: 1 });
    const denial = { ...acl, principal: "User:app", operation: "read", permission: "deny" } as const;
    await security.createAcls([denial]);
    await eventually(() => expect(first.subscribeAsync("probe")).rejects.toThrow("Not authorized"));
    await publisher.send("job", "during");
    await eventually(() => expect(first.connected).toBe(false));
    const second = await connect(1, stored("worker"));
    expect(second.connack.sessionPresent).toBe(true);
    await security.deleteAcls(denial);
    expect(await second.lines(1)).toEqual(["job=during"]);
    await second.endAsync();
    await publisher.send("job", "after");
    expect(await (await connect(1, stored("worker"))).lines(1)).toEqual(["job=after"]);
  });

  test("the gateway bounds the size of its topic", async () => {
    const entries = await cluster.varve.admin.describeConfigs("mqtt");
    expect(Number(entries.find(({ key }) => key === "retention.bytes")!.value)).toBeGreaterThanOrEqual(67_108_864);
  });

  test("a session whose messages retention has deleted is not present", async () => {
    const { admin } = cluster.varve;
    const filters = { plain: "sleep", shared: "$share/g/sleep" };
    for (const [name, filter] of Object.entries(filters)) {
      const client = await connect(1, stored(name));
      await client.subscribeAsync(filter, { qos: 1 });
      await client.endAsync();
    }
    const publisher = await connect(0);
    for (const qos of [1, 2, 1]) await publisher.send("sleep", "command", { qos });
    const [end] = await admin.listOffsets("mqtt", "latest");
    await admin.alterConfigs("mqtt", { set: { "retention.ms": 100 } });
    await eventually(async () =>
      expect(await admin.listOffsets("mqtt", "earliest")).toMatchObject([{ offset: end!.offset }]),
    );
    const present = [];
    for (const name of Object.keys(filters)) present.push((await connect(2, stored(name))).connack.sessionPresent);
    expect(present).toEqual([false, false]);
  });
});

describe.skipIf(isMissing("mosquitto"))("Mosquitto", () => {
  let port = 0;
  beforeAll(async () => {
    const peer = await startPeer("mosquitto", () => ["set_tcp_nodelay true"]);
    port = peer.port;
    return () => peer.stop();
  });

  scenarios((_, options, prepare) => connectTo(`mqtt://127.0.0.1:${port}`, options, prepare));
});
