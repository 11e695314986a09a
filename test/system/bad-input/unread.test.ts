// A gRPC client that never reads holds bounded server memory and does not block other clients.

import { connect as connectHttp2 } from "node:http2";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { fetchMethod } from "@varve/proto";
import { expect, test } from "vitest";
import { batchOf } from "../../support/clients/batches.ts";
import {
  callNaively,
  encodeNaively,
  type NaiveMessage,
  onNaiveClients,
  recordNaively,
} from "../../support/clients/naive-client.ts";
import { eventually, onRealServer } from "../../support/processes/real-server.ts";

const mebibyte = 1_048_576;
/** Streams per connection, requests per stream and bytes per response: 6 GiB in all. */
const streams = 16;
const requests = 100;
const responseBytes = 4 * mebibyte;
/** The server's memory bound: per stream, the send buffer and two responses, plus a margin. */
const heldBytesMax = streams * (2 + 4 + 4) * mebibyte + 64 * mebibyte;

function framed(message: Buffer): Buffer {
  const header = Buffer.alloc(5);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}

/** Bytes held in live buffers. */
function liveBufferBytes(): number {
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  return process.memoryUsage().arrayBuffers;
}

test("sixteen streams that request 6 GiB and read nothing hold bounded memory while others are served", () =>
  onRealServer((server) =>
    onNaiveClients(server.address, async ({ admin, data }) => {
      const created = await callNaively(admin, "CreateTopics", { topics: [{ name: "orders" }] });
      const topicId: Buffer = created.topics[0].topicId;
      const writing = data.Produce!();
      const { messages } = recordNaively(writing);
      const acks = () => messages.flatMap((message) => message.answers as NaiveMessage[]);
      const write = async (correlation: number) => {
        writing.write({ correlation, entries: [{ topicId, partition: 0, batch: batchOf(["x".repeat(1_000_000)]) }] });
        await eventually(() => acks().length === correlation, "the ack");
      };
      for (let correlation = 1; correlation <= 5; correlation += 1) await write(correlation);
      const before = liveBufferBytes();

      // Plain HTTP/2, because a gRPC client would buffer unread messages in this same process.
      const session = connectHttp2(`http://${server.address}`);
      const entries = [{ topicId, partition: 0, fromOffset: 0, maxBytes: responseBytes }];
      for (let number = 0; number < streams; number += 1) {
        const stream = session.request({
          ":method": "POST",
          ":path": fetchMethod,
          "content-type": "application/grpc",
          te: "trailers",
        });
        stream.on("error", () => {});
        for (let correlation = 1; correlation <= requests; correlation += 1) {
          const request = { correlation, maxBytes: responseBytes, creditBytes: 1_000_000_000, entries };
          stream.write(framed(encodeNaively("varve.v1.Data", "Fetch", request)));
        }
      }
      await eventually(() => server.gauge("varve_grpc_streams") === streams + 1, "the streams");
      for (let correlation = 6; correlation <= 25; correlation += 1) await write(correlation);
      expect(liveBufferBytes() - before).toBeLessThan(heldBytesMax);
      session.destroy();
      await eventually(() => server.gauge("varve_grpc_streams") === 1, "the end of the streams");
      await write(26);
      writing.end();
    }),
  ));
