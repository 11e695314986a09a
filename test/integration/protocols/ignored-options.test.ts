// Options that earlier releases accepted and ignored stay accepted, and each is logged once by name.

import { Buffer } from "node:buffer";
import { expect, test } from "vitest";
import { types } from "../../../packages/gateways/pulsar/test/connection.ts";
import { expectFrame, PulsarClient } from "../../../packages/gateways/pulsar/test/driver.ts";
import { avro, registryClient } from "../../../packages/gateways/schema-registry/test/driver.ts";
import { Stage } from "../../support/protocols/stage.ts";

const stage = await Stage.start(1, {}, ["nats", "redis", "stomp", "pulsar", "registry"]);
const { ports } = stage.world.node("client");

/** Uses the protocol twice. @returns the warnings, as "kind: option". */
async function warningsOf(protocol: string, use: () => Promise<void>): Promise<string[]> {
  await use();
  await use();
  return stage
    .logs()
    .flatMap((line) => (line.protocol === protocol && line.option ? `${line.kind}: ${line.option}` : []));
}

async function responseTo(port: number, text: string): Promise<string> {
  let response = "";
  const data = (bytes: Uint8Array) => {
    response += Buffer.from(bytes).toString();
  };
  const socket = await stage.run(ports.tcp.connect(`n1:${port}`, { data, closed() {} }, new AbortController().signal));
  socket.write([Buffer.from(text)], () => {});
  await stage.world.runFor(3_000);
  socket.destroy();
  return response;
}

test("NATS: fields of CONNECT", async () => {
  const connect = { lang: "go", version: "1", tls_required: false, echo: true, jwt: "", nkey: "UABC" };
  const use = async () =>
    expect(await responseTo(4222, `CONNECT ${JSON.stringify(connect)}\r\nPING\r\n`)).toContain("PONG");
  expect(await warningsOf("nats", use)).toEqual(["CONNECT field: nkey"]);
});

test("Redis: filters of listings", async () => {
  const commands = "CLIENT LIST\r\nCLIENT LIST TYPE pubsub\r\nCOMMAND LIST FILTERBY PATTERN p*\r\n";
  const use = async () => expect(await responseTo(6379, commands)).toMatch(/id=.*id=.*publish/s);
  expect(await warningsOf("redis", use)).toEqual(["CLIENT LIST filter: type", "COMMAND LIST filter: filterby"]);
});

test("STOMP: headers of CONNECT and SUBSCRIBE", async () => {
  const connect = "CONNECT\naccept-version:1.2\nhost:/\nrequest-id:1\n\n\0";
  const subscribe =
    "SUBSCRIBE\nid:1\ndestination:/queue/q\nx-max-length:5\nx-priority:high\nno-local:true\nreceipt:r\n\n\0";
  const use = async () => expect(await responseTo(61613, connect + subscribe)).toContain("RECEIPT");
  expect(await warningsOf("stomp", use)).toEqual([
    "CONNECT header: request-id",
    "SUBSCRIBE header: x-priority",
    "SUBSCRIBE header: no-local",
  ]);
});

test("Pulsar: options of clients and consumers", async () => {
  const client = new PulsarClient(ports, "n1:6650");
  const use = async () => {
    const connection = await client.consumer("topic", 0, { 11: 1, 14: 0, 18: { 1: "a", 2: "b" } });
    connection.send(types.lookup, { 1: "topic", 2: 2, 7: "internal" });
    await expectFrame(connection, types.lookupResponse);
    client.destroy();
  };
  expect(await warningsOf("pulsar", () => stage.run(use()))).toEqual([
    "consumer option: readCompacted",
    "consumer option: subscriptionProperties",
    "client option: listenerName",
  ]);
});

test("the schema registry: parameters, fields and settings", async () => {
  const call = registryClient(ports.tcp, "n1:18081");
  const use = async () => {
    const schema = { ...avro(), schemaTagsToAdd: [{}], schemaTagsToRemove: [] };
    const registration = await call(
      "POST /subjects/s/versions?normalize=true&fetchMaxId=false&format=resolved",
      schema,
    );
    expect(registration.status).toBe(200);
    expect((await call("PUT /config", { validateFields: true })).status).toBe(200);
  };
  expect(await warningsOf("registry", () => stage.run(use()))).toEqual([
    "parameter: format",
    "field: schemaTagsToAdd",
    "setting: validateFields",
  ]);
});
