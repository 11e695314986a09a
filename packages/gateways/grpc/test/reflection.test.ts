// The responses of server reflection. packages/gateways/grpc/test/system/grpcurl.test.ts compares its descriptors with a compiler's.

import { loadReflectedFiles } from "@varve/proto";
import descriptors from "protobufjs/ext/descriptor/index.js";
import protobuf from "protobufjs/index.js";
import { expect, test } from "vitest";
import { Reflection } from "../src/reflection.ts";

const { root } = protobuf.parse(`
  syntax = "proto3";
  message Request {
    oneof kind { string file = 3; string symbol = 4; bytes extension = 5; string extension_numbers = 6; string list = 7; }
  }
  message Response { Request request = 2; Files files = 4; Numbers numbers = 5; Services services = 6; Failure error = 7; }
  message Files { repeated bytes file = 1; }
  message Numbers { string type = 1; repeated int32 numbers = 2; }
  message Services { repeated Service service = 1; }
  message Service { string name = 1; }
  message Failure { int32 code = 1; string message = 2; }
`);
const reflection = new Reflection(await loadReflectedFiles());
const ask = (request: object) =>
  root.lookupType("Response").decode(reflection.respond(root.lookupType("Request").encode(request).finish()));
const filesOf = (request: object) =>
  ask(request).files.file.map((bytes) => descriptors.FileDescriptorProto.decode(bytes).name);

test("lists the services of the client listener", () => {
  const own = [
    "Admin",
    "Connections",
    "Data",
    "Exchanges",
    "Groups",
    "Jobs",
    "Keys",
    "Queues",
    "Records",
    "Schedules",
    "Schemas",
    "Security",
    "Transactions",
  ].map((name) => `varve.v1.${name}`);
  expect(ask({ list: "" }).services.service.map(({ name }) => name)).toEqual(["grpc.health.v1.Health", ...own]);
});

test("finds a file by its name or a symbol in it, and adds all that it imports", () => {
  const expected = ["transactions", "groups", "admin"].map((name) => `varve/v1/${name}.proto`);
  expect(filesOf({ file: expected[0] })).toEqual(expected);
  for (const symbol of [
    "Transactions",
    "Transactions.EndTransaction",
    "ProducerIdentity",
    "EndTransactionRequest.transactional_id",
  ])
    expect(filesOf({ symbol: `varve.v1.${symbol}` })).toEqual(expected);
  expect(ask({ extensionNumbers: "varve.v1.Error" }).numbers).toMatchObject({ type: "varve.v1.Error", numbers: [] });
});

test("does not show the services between nodes", () => {
  const requests = [
    { symbol: "varve.v1.Cluster" },
    { symbol: "varve.v1.Coordination" },
    { file: "varve/v1/metadata.proto" },
  ];
  for (const request of requests) expect(ask(request)).toMatchObject({ request, error: { code: 5 } });
});

test("rejects an empty or oversized request", () => {
  expect(() => ask({})).toThrow("asks for nothing");
  expect(() => ask({ symbol: "x".repeat(5_000) })).toThrow("the limit is 4096");
});
