// Checks the table-driven codecs against the code that protobufjs generates, and against corrupt input.

import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { ClusterError } from "@varve/model";
import * as fc from "fast-check";
import protobuf from "protobufjs";
import { expect, test } from "vitest";
import {
  adminMethods,
  clusterMethods,
  coordinationMethods,
  fetchMethod,
  healthMethods,
  loadPackageDefinition,
  messageCodec,
  metadataMethod,
  presenceMethod,
  produceMethod,
  queueMethods,
  quorumMethod,
  replicateMethod,
  snapshotMethod,
  transactionMethods,
} from "../src/index.ts";
import * as tables from "../src/tables.gen.ts";

const root = new protobuf.Root();
root.resolvePath = (_, target) => fileURLToPath(new URL(`../../../../proto/${target}`, import.meta.url));
const files = readdirSync(root.resolvePath("", "varve/v1")!).map((name) => `varve/v1/${name}`);
root.loadSync([...files, "grpc/health/v1/health.proto"]).resolveAll();

/** What protobufjs decodes, without its `_name` marks of optional fields, and with bytes as `Uint8Array`s. */
function theirForm(value: unknown, type?: protobuf.ReflectionObject | null): unknown {
  if (value instanceof Uint8Array) return Uint8Array.from(value);
  if (Array.isArray(value)) return value.map((element) => theirForm(element, type));
  if (!(type instanceof protobuf.Type) || value === null) return value;
  const entries = Object.entries(value as object).filter(([name]) => !name.startsWith("_"));
  return Object.fromEntries(entries.map(([name, field]) => [name, theirForm(field, type.fields[name]?.resolvedType)]));
}

const plainForm = { longs: Number, defaults: true, oneofs: true };

/** Any message of a type, as a plain object with all that encoding takes. */
function messages(type: protobuf.Type): fc.Arbitrary<Record<string, unknown>> {
  const fields: Record<string, fc.Arbitrary<unknown>> = {};
  for (const field of type.fieldsArray) {
    field.resolve();
    if (field.map) fields[field.name] = fc.dictionary(fc.string(), fc.string(), { noNullPrototype: true, maxKeys: 4 });
    else if (field.repeated) fields[field.name] = fc.array(values(field), { maxLength: 4 });
    else fields[field.name] = values(field);
  }
  return fc.record(fields, { requiredKeys: [], noNullPrototype: true });
}

function values(field: protobuf.Field): fc.Arbitrary<unknown> {
  if (field.resolvedType instanceof protobuf.Type) return messages(field.resolvedType);
  if (field.resolvedType instanceof protobuf.Enum) return fc.integer({ min: 0, max: 3 });
  switch (field.type) {
    case "string":
      return fc.string({ unit: "grapheme" });
    case "bytes":
      return fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes));
    case "bool":
      return fc.boolean();
    case "int32":
    case "sint32":
    case "sfixed32":
      return fc.integer();
    case "uint64":
      return fc.maxSafeNat();
    case "uint32":
      return fc.nat(0xffffffff);
    case "int64":
      return fc.maxSafeInteger();
    case "double":
      return fc.double();
    default:
      throw new Error(`no values for ${field.type}`);
  }
}

const unary = { ...adminMethods, ...healthMethods };
const kinds = Object.entries(tables).map(([name, table]) => ({
  name,
  type: root.lookupType(name.startsWith("HealthCheck") ? `grpc.health.v1.${name}` : `varve.v1.${name}`),
  ...messageCodec(table),
}));

test("every message has the bytes and the fields that protobufjs gives it", async () => {
  for (const { name, type, encode, decode } of kinds) {
    await fc.assert(
      fc.property(messages(type), (message) => {
        const theirs = type.encode(type.fromObject(message)).finish();
        expect(Buffer.from(encode(message)).equals(theirs), name).toBe(true);
        expect(decode(theirs), name).toStrictEqual(theirForm(type.toObject(type.decode(theirs), plainForm), type));
      }),
      { numRuns: 15 },
    );
  }
});

test("corrupt bytes are decoded as protobufjs decodes them, or rejected with INVALID_REQUEST", async () => {
  for (const { name, type, decode } of kinds) {
    const corrupt = fc
      .tuple(
        messages(type),
        fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 }),
        fc.nat(),
        fc.uint8Array({ maxLength: 4 }),
      )
      .map(([message, flips, cut, tail]) => {
        const bytes = Buffer.concat([type.encode(type.fromObject(message)).finish(), tail]);
        for (const [at, value] of flips) if (bytes.length > 0) bytes[at % bytes.length] = value;
        return bytes.subarray(0, bytes.length - (cut % (bytes.length + 1)));
      });
    await fc.assert(
      fc.property(corrupt, (bytes) => {
        let decoded: unknown;
        try {
          decoded = decode(bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(ClusterError);
          expect((error as ClusterError).code).toBe("INVALID_REQUEST");
          return;
        }
        const theirs = type.toObject(type.decode(new protobuf.Reader(bytes)), plainForm);
        expect(decoded, name).toEqual(theirForm(theirs, type));
      }),
      { numRuns: 15 },
    );
  }
});

test("a list of numbers is read packed or not, and a field of the wrong wire type is rejected", () => {
  const { decode } = messageCodec(tables.ReplicaList);
  expect(decode(Uint8Array.of(0x08, 1, 0x0a, 2, 2, 3, 0x08, 4))).toEqual({ replicas: [1, 2, 3, 4] });
  expect(() => decode(Uint8Array.of(0x0d, 1, 0, 0, 0))).toThrow("not a ReplicaList: field 1 has wire type 5");
});

test("a truncated string is rejected, also in a Buffer", () => {
  const whole = Buffer.from(adminMethods.CreatePartitions.request.encode({ name: "orders" }));
  expect(() => adminMethods.CreatePartitions.request.decode(whole.subarray(0, -1))).toThrow(
    /not a CreatePartitionsRequest/,
  );
});

test("groups nested 200 deep are rejected", () => {
  const open = new Uint8Array(200).fill((15 << 3) | 3);
  expect(() => adminMethods.ListTopics.request.decode(open)).toThrow(/nesting depth/);
});

test("the key __proto__ of a map is a key like any other", () => {
  const config = JSON.parse('{"__proto__":"x"}') as Record<string, string>;
  const decoded = adminMethods.CreateTopics.request.decode(
    adminMethods.CreateTopics.request.encode({ topics: [{ name: "a", config }] }),
  );
  expect(Object.entries(decoded.topics[0]!.config)).toEqual([["__proto__", "x"]]);
  expect(({} as { x?: string }).x).toBeUndefined();
});

test("a short string that was cut inside an emoji is read as it was stored", () => {
  const stored = Uint8Array.of(0x0a, 5, 0x61, 0x62, 0xed, 0xa0, 0xbd);
  expect(healthMethods.Check.request.decode(stored).service).toBe("ab\ud83d");
});

test("the paths of the methods are those of proto-loader's definitions", async () => {
  const definition = await loadPackageDefinition();
  const paths = [
    "varve.v1.Data",
    "varve.v1.Admin",
    "varve.v1.Cluster",
    "varve.v1.Transactions",
    "varve.v1.Queues",
    "varve.v1.Coordination",
    "grpc.health.v1.Health",
  ].flatMap((name) => Object.values(definition[name] as Record<string, { path: string }>).map((method) => method.path));
  const streams = [
    produceMethod,
    fetchMethod,
    quorumMethod,
    snapshotMethod,
    metadataMethod,
    replicateMethod,
    presenceMethod,
  ];
  const calls = [unary, clusterMethods, transactionMethods, queueMethods, coordinationMethods]
    .flatMap(Object.values)
    .map((method) => method.path);
  expect([...streams, ...calls].sort()).toEqual(paths.sort());
});
