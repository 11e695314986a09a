// The same rhea scenarios against three Varve nodes and, with VARVE_TEST_PEERS=1, against Artemis.
// docs/reference/amqp-1.0.md lists the differences.

import { setTimeout as sleep } from "node:timers/promises";
import rhea, { type Message, type Source } from "rhea";
import { beforeAll, beforeEach, describe, expect, test } from "vitest";
import { startArtemis } from "../../../../../../test/peers/artemis.ts";
import type { ProtocolCluster } from "../../../../../../test/support/processes/protocol-cluster.ts";
import { patience, RheaClient } from "./rhea-client.ts";

const { types, filter } = rhea;
const { connect } = RheaClient;
const numbers = (count: number) => Array.from({ length: count }, (_, at) => `${at}`);
const topic = (address: string, more: Partial<Source> = {}): Source => ({ address, capabilities: ["topic"], ...more });
const durable = { durable: 2, expiry_policy: "never" };
const manual = { autoaccept: false, credit_window: 0 };

const servers = process.env.VARVE_TEST_PEERS === "1" ? ["Varve", "Artemis"] : ["Varve"];

export function testAmqp10(cluster: ProtocolCluster<"amqp">): void {
  describe.each(servers)("%s", (server) => {
    const isVarve = server === "Varve";
    /** A new queue for each test. */
    let work = "";
    let queues = 0;
    beforeEach(() => {
      work = `work-${++queues}`;
    });
    let [one, two, three] = [0, 0, 0];
    beforeAll(async () => {
      const peer = isVarve ? undefined : await startArtemis();
      [one = 0, two = one, three = one] = peer === undefined ? cluster.ports.amqp : [peer.port];
      return () => peer?.stop();
    });

    const senderTo = async (target: string | Source) => (await connect(one)).sender({ target });

    test("a queue is created on first use, and keeps the order of more messages than one grant of credit", async () => {
      const sender = await senderTo(work);
      const bodies = numbers(3_000);
      for (let at = 0; at < bodies.length; at += 1_000) await sender.sendAll(bodies.slice(at, at + 1_000));
      const login = { username: "guest", password: "guest" };
      await (await (await connect(two, login)).receiver(work)).expectBodies(bodies);
    });

    test("bodies, annotations and property types are unchanged", async () => {
      const { wrap_int, wrap_long, wrap_short, wrap_byte, wrap_float, wrap_double, wrap_symbol, wrap_uuid } = types;
      const typed = {
        int: wrap_int(7),
        long: wrap_long(7),
        short: wrap_short(-7),
        byte: wrap_byte(-7),
        float: wrap_float(1.5),
        double: wrap_double(2),
        symbol: wrap_symbol("s"),
        uuid: wrap_uuid(Buffer.alloc(16, 9)),
        time: new Date(1_700_000_000_000),
        bytes: Buffer.of(0, 255),
        none: null,
        yes: true,
      };
      const bodies = [
        "text ✓",
        "",
        null,
        Buffer.of(1, 2),
        { list: [1, "two", wrap_double(3)] },
        rhea.message.data_section(Buffer.of(3, 4)),
        rhea.message.data_sections([Buffer.of(5), Buffer.of(6)]),
        rhea.message.sequence_section([wrap_long(1), "x"]),
      ];
      const messages = bodies.map((body, at) => ({
        body,
        message_id: at % 2 === 0 ? at : Buffer.alloc(16, at),
        correlation_id: "c",
        subject: "s",
        group_sequence: 3,
        message_annotations: { "x-opt-mine": wrap_short(1) },
        application_properties: typed,
        footer: { "x-sum": wrap_int(1) },
      }));
      // rhea decodes all integers alike, so the test compares what its decoder is given.
      const payloads: Buffer[] = [];
      const { decode } = rhea.message;
      rhea.message.decode = (bytes) => decode(payloads[payloads.push(bytes) - 1]!);
      try {
        const sender = await senderTo(work);
        for (const message of messages) expect(await sender.send(message)).toBe("accepted");
        await (await connect(two)).receiver(work);
        await expect.poll(() => payloads.length, patience).toBe(messages.length);
      } finally {
        rhea.message.decode = decode;
      }
      const afterHeader = (bytes: Buffer) => bytes.subarray(bytes.indexOf("005372", 0, "hex")).toString("hex");
      expect(payloads.map(afterHeader)).toEqual(messages.map((message) => afterHeader(rhea.message.encode(message))));
    });

    test("a large message crosses small frames", async () => {
      const body = "0123456789".repeat(50_000);
      await (await senderTo(work)).sendAll([body, "after"]);
      const receiver = await (await connect(two, { max_frame_size: 4_096 })).receiver(work);
      await expect.poll(() => receiver.bodies.length, patience).toBe(2);
      expect(receiver.bodies.map((one) => one === body)).toEqual([true, false]);
    });

    test("credit bounds deliveries, and a drain gives back the rest", async () => {
      await (await senderTo(work)).sendAll(numbers(5));
      const client = await connect(two);
      const receiver = await client.receiver({ source: work, credit_window: 0 });
      receiver.link.add_credit(2);
      await receiver.expectBodies(numbers(2));
      await client.sender(work);
      expect(receiver.bodies).toEqual(numbers(2));
      await receiver.drain(10);
      expect(receiver.bodies).toEqual(numbers(5));
      await receiver.drain(1);
      expect([receiver.bodies.length, receiver.link.has_credit()]).toEqual([5, false]);
    });

    test("released and modified messages come again, and accepted and rejected ones do not", async () => {
      await (await senderTo(work)).sendAll(["a", "b"]);
      const client = await connect(two);
      // Artemis has no receiver that settles second.
      const receiver = await client.receiver({ source: work, ...manual, rcv_settle_mode: isVarve ? 1 : 0 });
      const seen = [];
      for (const outcome of ["release", "modified", "accept", "reject"] as const) {
        receiver.link.add_credit(1);
        const { message, delivery } = await receiver.next();
        seen.push([message.body, message.delivery_count ?? 0]);
        if (outcome === "modified") delivery.modified({ delivery_failed: true });
        else delivery[outcome]();
        if (isVarve) await expect.poll(() => delivery.remote_settled, patience).toBe(true);
        else await client.sender(work);
      }
      await receiver.drain(1);
      expect([seen, receiver.received.length]).toEqual([
        [
          ["a", 0],
          ["a", 0],
          ["a", 1],
          ["b", 0],
        ],
        4,
      ]);
    });

    test("unsettled messages return when their link closes, and count as failed if the connection is lost", async () => {
      await (await senderTo(work)).sendAll(["a"]);
      const first = await (await connect(two)).receiver({ source: work, autoaccept: false });
      await first.next();
      await first.close();
      const client = await connect(three);
      const second = await (await client.receiver({ source: work, autoaccept: false })).next();
      client.destroy();
      const third = await (await (await connect(two)).receiver(work)).next();
      expect(second.message.delivery_count ?? 0).toBe(0);
      // Artemis does not always count a delivery on a lost connection.
      expect(isVarve ? [1] : [0, 1]).toContain(third.message.delivery_count ?? 0);
    });

    test("settled transfers need no outcome in either direction", async () => {
      const client = await connect(one);
      const sender = await client.sender({ target: work, snd_settle_mode: 1 });
      sender.link.send({ body: "once" });
      const receiver = await (await connect(two)).receiver({ source: work, snd_settle_mode: 1, autoaccept: false });
      expect((await receiver.next()).delivery.remote_settled).toBe(true);
      await receiver.close();
      const later = await client.receiver({ source: work, ...manual });
      await later.drain(1);
      expect(later.bodies).toEqual([]);
    });

    test("a selector leaves other messages in the queue, and a browser takes none", async () => {
      const sender = await senderTo(work);
      for (const size of [1, 20, 3, 40]) await sender.sendAll([`${size}`], { application_properties: { size } });
      const client = await connect(two);
      const large = { address: work, filter: filter.selector("size > 10") };
      for (const [source, bodies] of [
        [{ address: work, distribution_mode: "copy" }, ["1", "20", "3", "40"]],
        [{ ...large, distribution_mode: "copy" }, ["20", "40"]],
        [large, ["20", "40"]],
        [{ address: work }, ["1", "3"]],
      ] as const) {
        const receiver = await client.receiver({ source, credit_window: 0 });
        await receiver.drain(10);
        expect(receiver.bodies).toEqual(bodies);
        await receiver.close();
      }
    });

    test("a bad selector or a missing source ends only its link", async () => {
      const client = await connect(one);
      const source = { address: work, filter: filter.selector("size >") };
      await expect(client.receiver({ source })).rejects.toThrow("amqp:invalid-field");
      const unknown = client.connection.open_receiver({ name: "unknown" });
      (unknown as unknown as { local: { attach: { source: unknown } } }).local.attach.source = null;
      await new Promise((resolve) => unknown.once("receiver_error", resolve));
      expect(unknown.error).toMatchObject({ condition: "amqp:not-found" });
      await client.sender(work);
    });

    test("a scheduled message waits, an expired one is dropped, and a higher priority goes first", async () => {
      const sender = await senderTo(work);
      const dueMs = Date.now() + 500;
      await sender.sendAll(["late"], { message_annotations: { "x-opt-delivery-time": types.wrap_long(dueMs) } });
      await sender.sendAll(["expired"], { ttl: 1 });
      await sender.sendAll(["low"], { priority: 1 });
      await sender.sendAll(["default"]);
      await sender.sendAll(["high"], { priority: 9 });
      const receiver = await (await connect(two)).receiver(work);
      await expect.poll(() => receiver.bodies, patience).toContain("late");
      expect(Date.now()).toBeGreaterThanOrEqual(dueMs);
      await expect
        .poll(() => receiver.bodies.filter((body) => body !== "late"), patience)
        .toEqual(["high", "default", "low"]);
    });

    test("competing consumers get each group's messages in order", async () => {
      const handled: Message[] = [];
      for (const port of [two, three]) {
        const receiver = await (await connect(port)).receiver(work);
        receiver.link.on("message", ({ message }) => handled.push(message));
      }
      const sender = await senderTo(work);
      await Promise.all(["g", "h"].map((group_id) => sender.sendAll(numbers(10), { group_id })));
      await expect.poll(() => handled.length, patience).toBe(20);
      for (const group of ["g", "h"])
        expect(handled.filter(({ group_id }) => group_id === group).map(({ body }) => body)).toEqual(numbers(10));
    });

    test("a request through the anonymous relay is answered at a dynamic address, which ends with its link", async () => {
      const [client, service] = [await connect(one), await connect(two)];
      const replies = await client.receiver({ source: { dynamic: true } as Source });
      const requests = await service.receiver(work);
      await (await client.sender()).sendAll(["ping"], { to: work, reply_to: replies.link.source.address });
      const to = (await requests.next()).message.reply_to;
      const relay = await service.sender();
      await relay.sendAll(["pong"], { to });
      await replies.expectBodies(["pong"]);
      await replies.close();
      // Artemis creates a lasting queue with the name of the temporary one.
      expect(await relay.send({ to, body: "late" })).toBe(isVarve ? "amqp:not-found" : "accepted");
    });

    test("a topic's subscribers each get what their address, selector and no-local filter allow", async () => {
      const [publisher, other] = [await connect(one), await connect(two)];
      const noLocal = { "no-local": types.wrap_described([], 0x468c00000003) };
      const receivers = await Promise.all([
        other.receiver({ source: topic("news.eu") }),
        other.receiver({ source: topic("news.#") }),
        // ActiveMQ Classic's wildcard, which Artemis lacks.
        other.receiver({ source: topic(isVarve ? "news.>" : "news.#") }),
        other.receiver({ source: topic("news.eu", { filter: filter.selector("kind = 'b'") }) }),
        publisher.receiver({ source: topic("news.eu", { filter: noLocal }) }),
      ]);
      await (await publisher.sender({ target: topic("news.us") })).sendAll(["us"]);
      await (await publisher.sender({ target: topic("news.eu") })).sendAll(["a"]);
      await (await other.sender({ target: topic("news.eu") })).sendAll(["b"], {
        application_properties: { kind: "b" },
      });
      const expected = [["a", "b"], ["us", "a", "b"], ["us", "a", "b"], ["b"], ["b"]];
      await expect.poll(() => receivers.map(({ bodies }) => bodies), patience).toEqual(expected);
    });

    test("a durable subscription collects messages while detached, until its link is closed", async () => {
      const sender = await senderTo(topic("prices"));
      const subscribe = async (port: number) => {
        const client = await connect(port, { container_id: "shop" });
        return client.receiver({ name: "all", source: topic("prices", durable), credit_window: 0 });
      };
      await (await subscribe(two)).detach();
      await sender.sendAll(["kept"]);
      const resumed = await subscribe(three);
      await resumed.drain(5);
      await expect(subscribe(two)).rejects.toThrow(isVarve ? "amqp:resource-locked" : "amqp:");
      expect(await resumed.close()).toBeUndefined();
      await sender.sendAll(["missed"]);
      const fresh = await subscribe(two);
      await fresh.drain(5);
      expect([resumed.bodies, fresh.bodies]).toEqual([["kept"], []]);
    });

    test.each([
      ["durable", durable],
      ["volatile", {}],
    ])("the consumers of a shared %s subscription get each message once", async (name, durability) => {
      const source = topic("orders", { ...durability, capabilities: ["topic", "shared", "global"] });
      const receivers: Awaited<ReturnType<RheaClient["receiver"]>>[] = [];
      for (const port of [two, three])
        receivers.push(
          await (await connect(port)).receiver({ name: `${name}|${receivers.length}`, source, credit_window: 0 }),
        );
      for (const { link } of receivers) link.add_credit(3);
      await (await senderTo(topic("orders"))).sendAll(numbers(6));
      await expect.poll(() => receivers.flatMap(({ bodies }) => bodies).sort(), patience).toEqual(numbers(6));
    });

    test("heartbeats keep an idle connection open", async () => {
      const client = await connect(one, { idle_time_out: 400 });
      let reads = 0;
      await client.sender(work);
      client.connection.socket.on("data", () => reads++);
      while (reads < 3 && client.connection.is_open()) await sleep(20);
      expect(client.connection.is_open()).toBe(true);
    });

    if (!isVarve) return;

    test("RabbitMQ's addresses work, and a message that matches no queue is released", async () => {
      const client = await connect(two);
      const [queue, bound] = [
        await client.receiver(`/queues/${work}`),
        await client.receiver("/exchanges/amq.direct/a%2Fb"),
      ];
      const relay = await (await connect(one)).sender({});
      const addresses = [
        `/queues/${work}`,
        "/exchanges/amq.direct/a%2Fb",
        "/exchanges/amq.direct/c",
        "/exchanges/none/c",
        undefined,
      ];
      const outcomes = await Promise.all(addresses.map((to) => relay.send({ to, body: to })));
      expect(outcomes).toEqual(["accepted", "accepted", "released", "amqp:not-found", "amqp:precondition-failed"]);
      await queue.expectBodies([addresses[0]]);
      await bound.expectBodies([addresses[1]]);
      await expect(client.sender("/exchanges/none/c")).rejects.toThrow("amqp:not-found");
    });

    test("a malformed message is rejected, and one that is too large ends only its link", async () => {
      const client = await connect(one);
      const sender = await client.sender(work);
      expect(await sender.send(Buffer.from("005374c10502a1", "hex"))).toBe("amqp:decode-error");
      const body = Buffer.alloc(sender.link.max_message_size);
      await expect(sender.send({ body })).rejects.toThrow("amqp:link:message-size-exceeded");
      await client.sender(work);
    });

    test("a queue is a topic that the SDK reads and writes", async () => {
      const fields = { application_properties: { size: 3 }, group_id: "g", correlation_id: "c" };
      await (await senderTo("mixed")).sendAll(["from AMQP"], fields);
      const [record] = await Array.fromAsync(cluster.varve.consume("mixed", { from: "earliest", until: "end" }));
      const headers = Object.fromEntries(record!.headers.map(({ key, value }) => [key, `${Buffer.from(value!)}`]));
      expect([record!.text(), `${Buffer.from(record!.key!)}`]).toEqual(["from AMQP", "g"]);
      expect(headers).toMatchObject({ size: "3", "varve.correlation.id": "c" });
      await cluster.varve.send("mixed", { value: "from the SDK", headers: { color: "red" } });
      await cluster.varve.send("mixed", { value: Uint8Array.of(0, 1) });
      const receiver = await (await connect(two)).receiver("mixed");
      await receiver.expectBodies(["from AMQP", "from the SDK", rhea.message.data_section(Buffer.of(0, 1))]);
      expect(receiver.received[1]!.message).toMatchObject({ to: "mixed", application_properties: { color: "red" } });
    });
  });
}
