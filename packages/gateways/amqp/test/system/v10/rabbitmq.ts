// What AMQP 1.0 offers for RabbitMQ's clients: `/management`, the filters of streams, and direct reply-to.

import rhea, { type Message, type ReceiverOptions, type Source } from "rhea";
import { expect, test } from "vitest";
import type { ProtocolCluster } from "../../../../../../test/support/processes/protocol-cluster.ts";
import { RheaClient } from "./rhea-client.ts";

const { types } = rhea;

export function testRabbitMqExtensions({ ports }: ProtocolCluster<"amqp">): void {
  async function connect() {
    const client = await RheaClient.connect(ports.amqp[0]!);
    const pair = { name: "management", snd_settle_mode: 1, properties: { paired: true } } as const;
    const requests = await client.sender({ ...pair, target: "/management" });
    const responses = await client.receiver({ ...pair, source: "/management" });
    let id = 0;
    const call = async (line: string, body: unknown = null) => {
      const [subject, to] = line.split(" ");
      requests.link.send({ message_id: ++id, subject, to, reply_to: "$me", body } as Message);
      const { message } = await responses.next();
      expect(message.correlation_id).toBe(id);
      return { status: Number(message.subject), body: message.body };
    };
    return { client, call, requests, responses };
  }

  test("only a client that names another product is told Varve's name in open", async () => {
    const productFor = async (properties: object) =>
      (await RheaClient.connect(ports.amqp[0]!, { properties })).connection.properties;
    expect(await productFor({})).toMatchObject({
      product: "RabbitMQ",
      version: "4.2.0",
      "varve:version": expect.any(String),
    });
    expect(await productFor({ product: "QpidJMS" })).toMatchObject({ product: "Varve" });
  });

  test("/management declares, binds, counts, purges and deletes", async () => {
    const { client, call } = await connect();
    expect(await call("PUT /exchanges/m%2Fx", { type: "headers" })).toMatchObject({ status: 204 });
    const queue = { arguments: { "x-queue-type": "quorum" } };
    expect(await call("PUT /queues/m.q", queue)).toMatchObject({
      status: 201,
      body: { name: "m.q", type: "quorum", durable: true, ...queue },
    });
    const binding = { source: "m/x", destination_queue: "m.q", binding_key: "a;b+c", arguments: { kind: "mail" } };
    expect(await call("POST /bindings", binding)).toMatchObject({ status: 204 });
    const sender = await client.sender("/exchanges/m%2Fx");
    await sender.sendAll(["a", "b"], { application_properties: { kind: "mail" } });
    expect(await call("PUT /queues/m.q", queue)).toMatchObject({ status: 200, body: { message_count: 2 } });
    const { body: found } = await call("GET /bindings?src=m%2Fx&dstq=m.q&key=a%3Bb%2Bc");
    expect(found).toMatchObject([binding]);
    expect(await call(`DELETE ${found[0].location}`)).toMatchObject({ status: 204 });
    expect(await sender.send({ body: "c", application_properties: { kind: "mail" } })).toBe("released");
    expect(await call("DELETE /queues/m.q/messages")).toEqual({ status: 200, body: { message_count: 2 } });
    expect(await call("DELETE /queues/m.q")).toEqual({ status: 200, body: { message_count: 0 } });
    expect(await call("PUT /queues/", { exclusive: true })).toMatchObject({
      body: { name: expect.stringMatching(/^amq.gen-/) },
    });
  });

  test("/management takes a request whose empty body precedes its properties", async () => {
    const { requests, responses } = await connect();
    const whole = rhea.message.encode({ message_id: "1", subject: "DELETE", to: "/queues/m.none", body: null });
    const properties = whole.subarray(whole.indexOf(Buffer.of(0, 0x53, 0x73)), -4);
    requests.link.send(Buffer.concat([whole.subarray(-4), properties]), undefined, 0);
    expect((await responses.next()).message).toMatchObject({ subject: "200", correlation_id: "1" });
  });

  test("/management responds to a bad request with a status and a cause", async () => {
    const { call } = await connect();
    await call("PUT /queues/m.taken", {});
    for (const [line, body, status, cause] of [
      ["PUT /queues/m.taken", { durable: false }, 409, "inequivalent"],
      ["PUT /queues/m.bad", { arguments: { "x-max-length": -5 } }, 400, "x-max-length"],
      ["PUT /queues/m.bad", { lazy: true }, 400, "keys must be"],
      ["PUT /queues/m.bad", "text", 400, "must be a map"],
      ["PUT /queues/amq.mine", {}, 403, "reserved prefix"],
      ["GET /queues/m.bad", null, 404, "no queue"],
      ["POST /bindings", { source: "amq.direct" }, 400, "destination"],
      ["PATCH /queues/m.taken", null, 405, "Not Allowed"],
    ] as const)
      expect(await call(line, body)).toEqual({ status, body: expect.stringContaining(cause) });
  });

  test("a stream's receiver starts at an offset, and filters by value, properties and SQL", async () => {
    const { client, call } = await connect();
    await call("PUT /queues/m.log", { arguments: { "x-queue-type": "stream" } });
    const sender = await client.sender("/queues/m.log");
    for (const [at, region] of ["eu", "us", "eu"].entries()) {
      const fields = {
        subject: `order.${region}`,
        application_properties: { at },
        message_annotations: { "x-stream-filter-value": region },
      };
      await sender.sendAll([`${at}`], fields);
    }
    const read = async (filters: Record<string, unknown>) => {
      const all = Object.entries({ "rabbitmq:stream-offset-spec": "first", ...filters });
      const filter = Object.fromEntries(all.map(([key, value]) => [key, types.wrap_described(value, key)]));
      const receiver = await client.receiver({ source: { address: "/queues/m.log", filter }, credit_window: 0 });
      expect(Object.keys(receiver.link.source.filter!)).toEqual(Object.keys(filter));
      await receiver.drain(10);
      return receiver.received.map(
        ({ message }) => `${message.body}@${message.message_annotations!["x-stream-offset"]}`,
      );
    };
    expect(await read({ "rabbitmq:stream-offset-spec": 2 })).toEqual(["2@2"]);
    expect(await read({ "rabbitmq:stream-filter": ["us"] })).toEqual(["1@1"]);
    expect(await read({ "amqp:properties-filter": { subject: "&s:.eu" } })).toEqual(["0@0", "2@2"]);
    expect(await read({ "amqp:application-properties-filter": { at: 1 } })).toEqual(["1@1"]);
    expect(await read({ "amqp:sql-filter": "p.subject = 'order.eu' AND at > 0" })).toEqual(["2@2"]);
    await expect(read({ "amqp:sql-filter": "p.colour = 1" })).rejects.toThrow("amqp:invalid-field");
  });

  test("a paired receiver gets a message's route beside its own annotations", async () => {
    const { client } = await connect();
    await (await client.sender("/queues/m.paired")).sendAll(["a"], { message_annotations: { "x-own": 1 } });
    const receiver = await client.receiver({ source: "/queues/m.paired", properties: { paired: true } });
    expect((await receiver.next()).message.message_annotations).toEqual({
      "x-own": 1,
      "x-exchange": "",
      "x-routing-key": "m.paired",
    });
  });

  test("a volatile dynamic source is an address of direct reply-to, which another node reaches", async () => {
    const source = { dynamic: true, capabilities: ["rabbitmq:volatile-queue"] } as Source;
    const replies = await (await RheaClient.connect(ports.amqp[0]!)).receiver({
      source,
      snd_settle_mode: 1,
    } as ReceiverOptions);
    const { address } = replies.link.source;
    expect(address).toMatch(/^\/queues\/amq.rabbitmq.reply-to./);
    await (await (await RheaClient.connect(ports.amqp[1]!)).sender(address)).sendAll(["pong"]);
    await replies.expectBodies(["pong"]);
  });
}
