// @stomp/stompjs against three nodes: publishers on TCP, subscribers on another node's WebSocket.
// With VARVE_TEST_PEERS=1 the same scenarios run against RabbitMQ and Artemis.
// docs/reference/stomp.md lists the differences.

import { type StompConfig, Versions } from "@stomp/stompjs";
import { beforeAll, describe, expect, test } from "vitest";
import { quickJvm, startArtemis } from "../../../../../test/peers/artemis.ts";
import { startRabbitMq } from "../../../../../test/peers/rabbitmq-server.ts";
import type { ProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { openStomp, patience, webSocketUrlOf } from "./stomp-client.ts";

type Broker = "Varve" | "RabbitMQ" | "Artemis";

const brokers: Broker[] = process.env.VARVE_TEST_PEERS === "1" ? ["Varve", "RabbitMQ", "Artemis"] : ["Varve"];

let lastName = 0;
const unique = (prefix: string) => `${prefix}${++lastName}`;

export function testStomp(cluster: ProtocolCluster<"stomp">): void {
  describe.each(brokers)("%s", (broker) => testBroker(broker, cluster));
}

function testBroker(broker: Broker, cluster: ProtocolCluster<"stomp">): void {
  let targets: readonly [number, number | string] = [cluster.ports.stomp[0]!, webSocketUrlOf(cluster)];
  beforeAll(async () => {
    if (broker === "Varve") return;
    const peer = broker === "RabbitMQ" ? await startRabbitMq() : await startArtemis(quickJvm, "MULTICAST");
    const port = "stompPort" in peer ? peer.stompPort : peer.port;
    targets = [port, port];
    return () => peer.stop();
  }, 300_000);
  const writer = (config?: StompConfig) => openStomp(targets[0], config);
  const reader = (config?: StompConfig) => openStomp(targets[1], config);
  const pair = () => Promise.all([writer(), reader()]);
  /** For a feature that these brokers lack. */
  const except = (...lacking: Broker[]) => test.skipIf(lacking.includes(broker));

  test("a queue keeps order, binary bodies, properties and escaped headers", async () => {
    const [[sender, receiver], destination] = [await pair(), unique("/queue/q")];
    const headers = {
      "a:b": "line\nbreak\\ é",
      "correlation-id": "c",
      "content-type": "text/plain",
      persistent: "true",
    };
    await sender.send(destination, ["één", "", "three"], headers);
    const binaryBody = Uint8Array.from({ length: 200_000 }, (_, at) => at);
    sender.stomp.publish({ destination, binaryBody, headers: { "destination-type": "ANYCAST", persistent: "true" } });
    const inbox = await receiver.subscribe(destination);
    expect((await inbox.bodies(4)).slice(0, 3)).toEqual(["één", "", "three"]);
    // stompjs unescapes values, but not names, and escapes only values too.
    const { "a:b": _, ...plain } = headers;
    expect(inbox.messages[0]!.headers).toMatchObject({ ...plain, destination });
    expect(Object.values(inbox.messages[0]!.headers).join()).toContain("line\nbreak\\ é");
    expect(Buffer.compare(inbox.messages[3]!.binaryBody, binaryBody)).toBe(0);
  });

  test.each(["1.0", "1.1", "1.2"])("version %s acknowledges, cumulatively in client mode", async (version) => {
    const config = { stompVersions: new Versions([version]) };
    const [sender, first, destination] = [await writer(config), await reader(config), unique("/queue/q")];
    expect(first.stomp.connectedVersion ?? "1.0").toBe(version);
    await sender.send(destination, ["a", "b", "c"]);
    const inbox = await first.subscribe(destination, { ack: "client" });
    await inbox.bodies(3);
    await first.confirmed((receipt) => inbox.messages[1]!.ack(receipt));
    await first.disconnect();
    const rest = await (await reader(config)).subscribe(destination);
    expect(await rest.bodies(1)).toEqual(["c"]);
    expect(rest.messages[0]!.headers.redelivered).toBe("true");
  });

  // Artemis has a window in bytes, and discards a message on NACK.
  except("Artemis")("prefetch bounds deliveries, and NACK requeues or dead-letters", async () => {
    const [[sender, receiver], destination, dead] = [await pair(), unique("/queue/q"), unique("dead")];
    const rules = { "x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead };
    const letters = await receiver.subscribe(`/queue/${dead}`);
    const inbox = await receiver.subscribe(destination, { ack: "client-individual", "prefetch-count": "1", ...rules });
    await sender.send(destination, ["a", "b"], rules);
    await inbox.bodies(1);
    inbox.messages[0]!.nack();
    expect(await inbox.bodies(2)).toEqual(["a", "a"]);
    inbox.messages[1]!.nack({ requeue: "false" });
    expect([await inbox.bodies(3), await letters.bodies(1)]).toEqual([["a", "a", "b"], ["a"]]);
  });

  test("topics fan out by wildcards, until UNSUBSCRIBE", async () => {
    const [[sender, receiver], topic] = [await pair(), unique("/topic/t")];
    const [one, all] = [await receiver.subscribe(`${topic}.*`, { id: "one" }), await receiver.subscribe(`${topic}.#`)];
    await sender.send(`${topic}.a.b`, "deep");
    await sender.send(`${topic}.a`, "flat");
    expect([await one.bodies(1), await all.bodies(2)]).toEqual([["flat"], ["deep", "flat"]]);
    expect(one.messages[0]!.headers.destination).toBe(`${topic}.a`);
    await receiver.confirmed((receipt) => receiver.stomp.unsubscribe("one", receipt));
    // RabbitMQ may drop a connection that asks for a receipt while it deletes the subscription's queue.
    (await writer()).stomp.publish({ destination: `${topic}.a`, body: "late" });
    await all.bodies(3);
    expect(receiver.replies.messages).toEqual([]);
  });

  except("Artemis")("an exchange routes by its key, and a missing one is an error", async () => {
    const [[sender, receiver], destination] = [await pair(), unique("/exchange/amq.direct/k")];
    const inbox = await receiver.subscribe(destination);
    await sender.send(`${destination}x`, "unroutable");
    await sender.send(destination, "routed");
    expect([await inbox.bodies(1), inbox.messages[0]!.headers.destination]).toEqual([["routed"], destination]);
    await expect(sender.send("/exchange/missing/k", "lost")).rejects.toThrow("not_found");
  });

  const durableForms = [
    ["RabbitMQ", { durable: "true", "auto-delete": "false" }],
    ["Artemis", { "durable-subscription-name": "audit" }],
    ["Artemis", { "activemq.subscriptionName": "audit" }],
  ] as const;
  test.each(durableForms.filter(([owner]) => broker === "Varve" || broker === owner))(
    "a durable subscription as in %s, with %j, keeps messages until it is deleted",
    async (_, form) => {
      const [sender, topic, headers] = [await writer(), unique("/topic/t"), { id: "s", ...form }];
      const config = { connectHeaders: { "client-id": unique("app") } };
      const first = await reader(config);
      await first.subscribe(topic, headers);
      await first.disconnect();
      await sender.send(topic, "kept");
      const second = await reader(config);
      expect(await (await second.subscribe(topic, headers)).bodies(1)).toEqual(["kept"]);
      await second.confirmed((receipt) => second.stomp.unsubscribe("s", { ...form, ...receipt }));
      await sender.send(topic, "dropped");
      const again = await second.subscribe(topic, headers);
      await sender.send(topic, "new");
      expect(await again.bodies(1)).toEqual(["new"]);
    },
  );

  except("RabbitMQ").each(["/queue/q", "/topic/t"])("a selector filters %s", async (prefix) => {
    const [[sender, receiver], destination] = [await pair(), unique(prefix)];
    const inbox = await receiver.subscribe(destination, {
      selector: "convert_string_expressions:color = 'red' AND size > 2",
    });
    await sender.send(destination, "blue", { color: "blue", size: "3" });
    await sender.send(destination, "red", { color: "red", size: "10" });
    expect(await inbox.bodies(1)).toEqual(["red"]);
  });

  test("a transaction's messages appear at COMMIT, and never after ABORT", async () => {
    const [[sender, receiver], destination] = [await pair(), unique("/queue/q")];
    const inbox = await receiver.subscribe(destination);
    const [kept, aborted] = [sender.stomp.begin(), sender.stomp.begin()];
    for (const [body, { id }] of [
      ["a", kept],
      ["x", aborted],
      ["b", kept],
    ] as const)
      sender.stomp.publish({ destination, body, headers: { transaction: id, "destination-type": "ANYCAST" } });
    await sender.send(destination, "first");
    aborted.abort();
    kept.commit();
    await sender.send(destination, "last");
    expect(await inbox.bodies(4)).toEqual(["first", "a", "b", "last"]);
  });

  // Artemis applies an ack at once, whatever its transaction.
  except("Artemis")("an ack in a transaction counts only after COMMIT", async () => {
    const [[sender, receiver], destination] = [await pair(), unique("/queue/q")];
    await sender.send(destination, ["aborted", "committed"]);
    const inbox = await receiver.subscribe(destination, { ack: "client-individual" });
    await inbox.bodies(2);
    for (const message of inbox.messages) {
      const transaction = receiver.stomp.begin();
      message.ack({ transaction: transaction.id });
      transaction[message.body === "aborted" ? "abort" : "commit"]();
    }
    await receiver.disconnect();
    await sender.send(destination, "last");
    expect((await (await sender.subscribe(destination)).bodies(2)).sort()).toEqual(["aborted", "last"]);
  });

  except("Artemis")("a reply reaches the requester's temporary queue", async () => {
    const [[requester, responder], destination] = [await pair(), unique("/queue/q")];
    const requests = await responder.subscribe(destination);
    await requester.send(destination, "ping", { "reply-to": "/temp-queue/replies" });
    await requests.bodies(1);
    await responder.send(requests.messages[0]!.headers["reply-to"]!, "pong");
    expect(await requester.replies.bodies(1)).toEqual(["pong"]);
    expect(requester.replies.messages[0]!.headers.subscription).toBe("/temp-queue/replies");
  });

  test("an expired message is skipped, and a higher priority goes first", async () => {
    const [[sender, receiver], destination] = [await pair(), unique("/queue/q")];
    // RabbitMQ has priorities only on request, and no absolute expiry.
    const rules: Record<string, string> = broker === "RabbitMQ" ? { "x-max-priority": "9" } : {};
    await sender.send(destination, "expired", {
      ...rules,
      ...(broker === "RabbitMQ" ? { expiration: "0" } : { expires: "1" }),
    });
    await sender.send(destination, "low", { ...rules, priority: "1" });
    await sender.send(destination, "high", { ...rules, priority: "8" });
    const inbox = await receiver.subscribe(destination, { ...rules, ack: "client", "prefetch-count": "1" });
    await inbox.bodies(1);
    inbox.messages[0]!.ack();
    expect(await inbox.bodies(2)).toEqual(["high", "low"]);
  });

  except("RabbitMQ")("a scheduled message waits for its time", async () => {
    const [[sender, receiver], destination] = [await pair(), unique("/queue/q")];
    const inbox = await receiver.subscribe(destination);
    await sender.send(destination, "next hour", { AMQ_SCHEDULED_DELAY: "3600000" });
    await sender.send(destination, "soon", { AMQ_SCHEDULED_TIME: String(Date.now() + 200) });
    expect(await inbox.bodies(1)).toEqual(["soon"]);
  });

  // Artemis pins a group to a consumer instead, and sends it the next message at once.
  except("RabbitMQ", "Artemis")("a group's next message waits for the ack, and a browser takes nothing", async () => {
    const [[sender, receiver], destination] = [await pair(), unique("/queue/q")];
    await sender.send(destination, ["a1", "a2"], { JMSXGroupID: "a" });
    await sender.send(destination, "b1", { JMSXGroupID: "b" });
    const browser = await sender.subscribe(destination, { browser: "true" });
    expect([await browser.bodies(4), browser.messages[3]!.headers.browser]).toEqual([["a1", "a2", "b1", ""], "end"]);
    const inbox = await receiver.subscribe(destination, { ack: "client-individual" });
    expect(await inbox.bodies(2)).toEqual(["a1", "b1"]);
    inbox.messages[0]!.ack();
    expect(await inbox.bodies(3)).toEqual(["a1", "b1", "a2"]);
  });

  test("a subscriber that acks each tenth message gets all of a group", async () => {
    const [[sender, receiver], destination] = [await pair(), unique("/queue/q")];
    const bodies = Array.from({ length: 20 }, (_, at) => `m${at}`);
    const inbox = await receiver.subscribe(destination, { ack: "client", "prefetch-count": "10" });
    for (const body of bodies) await sender.send(destination, body, { JMSXGroupID: "a" });
    await expect.poll(() => inbox.messages.length, patience).toBeGreaterThanOrEqual(10);
    inbox.messages[9]!.ack();
    expect(await inbox.bodies(20)).toEqual(bodies);
  });

  except("Artemis")("a subscription with a higher x-priority gets the messages while it has credit", async () => {
    const [[sender, receiver], destination] = [await pair(), unique("/queue/q")];
    const low = await receiver.subscribe(destination);
    const high = await receiver.subscribe(destination, { ack: "client", "prefetch-count": "3", "x-priority": "10" });
    await sender.send(destination, ["a", "b", "c", "d"]);
    expect({ high: await high.bodies(3), low: await low.bodies(1) }).toEqual({ high: ["a", "b", "c"], low: ["d"] });
  });

  test("an idle connection gets heart-beats", async () => {
    let beats = 0;
    const client = await reader({
      heartbeatIncoming: 500,
      heartbeatOutgoing: 0,
      heartbeatToleranceMultiplier: 100,
      onHeartbeatReceived: () => beats++,
    });
    expect((await client.connected).headers["heart-beat"]).toMatch(/^[1-9]/);
    await expect.poll(() => beats, patience).toBeGreaterThan(1);
  });
}
