// The server receives truncated, merged, garbled and oversized frames while a valid client writes.
// Afterwards the log holds exactly that client's acked records.

import { type ClientHttp2Session, type ClientHttp2Stream, connect as connectHttp2 } from "node:http2";
import { connect as connectTcp } from "node:net";
import { gzipSync } from "node:zlib";
import * as grpc from "@grpc/grpc-js";
import {
  fetchMethod,
  gatewayMethods,
  healthMethods,
  loadPackageDefinition,
  produceMethod,
  securityMethods,
} from "@varve/proto";
import { expect, test } from "vitest";
import { batchOf } from "../../support/clients/batches.ts";
import { callNaively, encodeNaively, onNaiveClients, recordNaively } from "../../support/clients/naive-client.ts";
import { platformatic } from "../../support/clients/outside-codecs.ts";
import { eventually, onRealServer } from "../../support/processes/real-server.ts";

const headersOf = (path: string, encoding = "identity") => ({
  ":method": "POST",
  ":path": path,
  "content-type": "application/grpc",
  "grpc-encoding": encoding,
  te: "trailers",
});

/** Builds a gRPC frame with the given `length` and `flag` in its header. */
function frame(bytes: Uint8Array, length: number = bytes.length, flag = 0): Buffer {
  const header = Buffer.alloc(5);
  header.writeUInt8(flag, 0);
  header.writeUInt32BE(length, 1);
  return Buffer.concat([header, bytes]);
}

/** Sends the bytes on a new stream. Resolves when the stream ends or the server stays silent. */
function send(
  session: ClientHttp2Session,
  path: string,
  bytes: Uint8Array,
  end: "half-close" | "reset",
  encoding?: string,
): Promise<string> {
  return new Promise((resolve) => {
    const stream: ClientHttp2Stream = session.request(headersOf(path, encoding));
    let status = "none";
    const take = (headers: Readonly<Record<string, unknown>>) => {
      if (headers["grpc-status"] !== undefined) status = grpc.status[Number(headers["grpc-status"])] ?? "none";
    };
    stream.on("response", take);
    stream.on("trailers", take);
    stream.on("error", () => {});
    stream.on("data", () => {});
    stream.on("close", () => resolve(status));
    stream.write(bytes);
    if (end === "half-close") stream.end();
    else setImmediate(() => stream.close(8));
  });
}

async function withHttp2(address: string, body: (session: ClientHttp2Session) => Promise<void>): Promise<void> {
  const session = connectHttp2(`http://${address}`);
  session.on("error", () => {});
  try {
    await body(session);
  } finally {
    session.destroy();
  }
}

/** Runs a scenario while a client writes, then checks that the log holds only its acked records. */
function besideAGoodClient(body: (address: string, topicId: Buffer) => Promise<void>): Promise<void> {
  return onRealServer((server) =>
    onNaiveClients(server.address, async ({ admin, data }) => {
      const created = await callNaively(admin, "CreateTopics", { topics: [{ name: "orders", partitionCount: 2 }] });
      const topicId: Buffer = created.topics[0].topicId;
      const writing = data.Produce!();
      const { messages } = recordNaively(writing);
      const acks = () => messages.flatMap((message) => message.answers);
      let isOver = false;
      let written = 0;
      const write = async () => {
        while (!isOver || written === 0) {
          written += 1;
          writing.write({
            correlation: written,
            entries: [{ topicId, partition: 1, batch: batchOf([`value ${written}`]) }],
          });
          await eventually(() => acks().length === written, "the good client's ack");
        }
      };
      const good = write();
      try {
        await body(server.address, topicId);
      } finally {
        isOver = true;
        await good;
      }
      writing.end();
      expect(acks().map(({ results }) => results[0].errorCode)).toEqual(new Array(written).fill(0));
      for (const [partition, count] of [
        [0, 0],
        [1, written],
      ] as const) {
        const reading = data.Fetch!();
        const read = recordNaively(reading);
        const entries = [{ topicId, partition, fromOffset: 0, maxBytes: 6_000_000 }];
        reading.write({ correlation: 1, maxBytes: 6_000_000, entries });
        await eventually(() => read.messages.length === 1, "the records");
        reading.end();
        const records = await platformatic.decode(read.messages[0]!.results[0].batches);
        expect(records.map(({ value }) => value)).toEqual(
          Array.from({ length: count }, (_, index) => `value ${index + 1}`),
        );
      }
      await eventually(() => server.gauge("varve_grpc_streams") === 0, "the end of all streams");
      expect(server.gauge("varve_grpc_produce_held_bytes")).toBe(0);
    }),
  );
}

const goodRequest = (topicId: Buffer) =>
  encodeNaively("varve.v1.Data", "Produce", {
    correlation: 1,
    entries: [{ topicId, partition: 0, batch: batchOf(["never"]) }],
  });

test("a write truncated at any byte by a reset or half-close is not stored", () =>
  besideAGoodClient((address, topicId) =>
    withHttp2(address, async (session) => {
      const whole = frame(goodRequest(topicId));
      for (let length = 0; length < whole.length; length += 1) {
        const status = await send(
          session,
          produceMethod,
          whole.subarray(0, length),
          length % 2 === 0 ? "reset" : "half-close",
        );
        expect(["none", "OK", "INTERNAL", "CANCELLED", "UNKNOWN"]).toContain(status);
      }
    }),
  ));

test("garbage, wrong lengths and unknown encodings fail only their own stream", () =>
  besideAGoodClient((address, topicId) =>
    withHttp2(address, async (session) => {
      const request = goodRequest(topicId);
      // These messages are truncated inside their only entry, so none decodes to a write.
      const truncated = request.subarray(0, request.length - 1);
      const bad: readonly (readonly [bytes: Buffer, encoding: string])[] = [
        [frame(Buffer.alloc(100, 0xff)), "identity"],
        [frame(truncated), "identity"],
        [frame(request, 0xffff_ffff), "identity"],
        [frame(request, 12_582_913), "identity"],
        [frame(gzipSync(Buffer.alloc(67_108_864)), undefined, 1), "gzip"],
        [frame(request, undefined, 1), "gzip"],
        [frame(request, undefined, 1), "rot13"],
        [Buffer.from("404 page not found, says a server of HTTP/1.1"), "identity"],
      ];
      for (const path of [produceMethod, fetchMethod, "/varve.v1.Admin/CreateTopics"]) {
        for (const [index, [bytes, encoding]] of bad.entries()) {
          expect(await send(session, path, bytes, "half-close", encoding), `${path} ${index}`).not.toBe("OK");
        }
      }
    }),
  ));

const clientServices = ["Data", "Records", "Admin", "Groups", "Transactions", "Queues", "Security"].map(
  (name) => `varve.v1.${name}`,
);
const definitions = await loadPackageDefinition();
/** Every method of the client listener, as the .proto files declare them. */
const allMethods: readonly string[] = [
  ...clientServices.flatMap((name) =>
    Object.values(definitions[name] as grpc.ServiceDefinition).map(({ path }) => path),
  ),
  healthMethods.Check.path,
  healthMethods.Watch.path,
  gatewayMethods.reflection,
  gatewayMethods.reflectionAlpha,
];

test("all methods reject an undecodable message as INVALID_ARGUMENT", () =>
  besideAGoodClient((address) =>
    withHttp2(address, async (session) => {
      const undecodable = [Buffer.alloc(20, 0xff), Buffer.of(0x0a, 0x7f, 1), Buffer.of(0x0f)];
      const statuses: Record<string, readonly string[]> = {};
      for (const path of allMethods)
        statuses[path] = await Promise.all(undecodable.map((bytes) => send(session, path, frame(bytes), "half-close")));
      expect(statuses).toEqual(
        Object.fromEntries(allMethods.map((path) => [path, undecodable.map(() => "INVALID_ARGUMENT")])),
      );
    }),
  ));

/** Valid statuses for a message that decodes but names no resource. Never INTERNAL or UNKNOWN. */
function expectedStatuses(path: string): readonly string[] {
  const common = ["OK", "INVALID_ARGUMENT", "NOT_FOUND", "FAILED_PRECONDITION"];
  if (path === securityMethods.Login.path) return ["INVALID_ARGUMENT", "UNAUTHENTICATED"];
  // The coordinators' topics do not exist yet.
  return /^\/varve\.v1\.(Groups|Transactions|Queues)\//.test(path) ? [...common, "UNAVAILABLE"] : common;
}

test("random messages to all methods get a fitting status, and have no effect", () =>
  besideAGoodClient((address) =>
    withHttp2(address, async (session) => {
      let state = 7;
      const draw = (below: number) => {
        state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
        return Math.floor((state / 2 ** 32) * below);
      };
      const drawBytes = (lengthMax: number) => Array.from({ length: draw(lengthMax) }, () => draw(256));
      // Noise rarely decodes, so half of the messages consist of well-formed varint and bytes fields.
      const drawField = () => {
        const [tag, bytes] = [(1 + draw(6)) << 3, drawBytes(20)];
        return draw(2) === 0 ? [tag, draw(128)] : [tag | 2, bytes.length, ...bytes];
      };
      // A health watch that decodes never ends.
      for (const path of allMethods.filter((method) => method !== healthMethods.Watch.path)) {
        const messages = Array.from({ length: 20 }, (_, at) =>
          at % 2 === 0 ? drawBytes(60) : Array.from({ length: draw(4) }, drawField).flat(),
        );
        const statuses = [];
        for (const bytes of messages)
          statuses.push(await send(session, path, frame(Uint8Array.from(bytes)), "half-close"));
        expect(statuses, path).toContain("INVALID_ARGUMENT");
        expect(
          statuses.filter((status) => !expectedStatuses(path).includes(status)),
          path,
        ).toEqual([]);
      }
    }),
  ));

test("megabyte headers and other protocols are disconnected or ignored", () =>
  besideAGoodClient(async (address) => {
    const [host, port] = address.split(":") as [string, string];
    const sockets = [
      Buffer.from("GET / HTTP/1.1\r\nHost: varve\r\n\r\n"),
      Buffer.from("16030102000100", "hex"),
      Buffer.from("00000023001200030000000100096b61666b612d6a73", "hex"),
      Buffer.concat([Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), Buffer.alloc(100_000, 0xff)]),
      Buffer.alloc(0),
    ].map((bytes) => {
      const socket = connectTcp({ host, port: Number(port) });
      socket.on("error", () => {});
      socket.write(bytes);
      return socket;
    });
    for (let repeat = 0; repeat < 5; repeat += 1) {
      await withHttp2(address, async (session) => {
        const large = session.request({ ...headersOf(produceMethod), "x-large": "a".repeat(1_048_576) });
        large.on("error", () => {});
        await eventually(() => large.destroyed || session.destroyed, "the end of the stream");
      });
    }
    for (const socket of sockets) socket.destroy();
  }));
