// The header decoder against what nghttp2 encodes, and against malformed blocks.

import { once } from "node:events";
import { connect, createServer as createHttp2Server, type OutgoingHttpHeaders } from "node:http2";
import { type AddressInfo, connect as connectTcp, createServer } from "node:net";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { clientPreface, frameTypes } from "../src/node/framing/frames.ts";
import { encodeHeaders, HeaderDecoder } from "../src/node/framing/hpack.ts";
import { decodeHuffman } from "../src/node/framing/huffman.ts";
import { headersFrame, openingBytes, parseFrames, requestHeaders, settingsFrame } from "./raw-http2.ts";

const decode = (...bytes: number[]) => new HeaderDecoder().decode(Uint8Array.from(bytes));

/** The header blocks that one node:http2 connection sends for these requests. */
async function encodedByNghttp2(requests: readonly OutgoingHttpHeaders[]): Promise<Buffer[]> {
  const chunks: Buffer[] = [];
  const server = createServer((socket) => {
    socket.on("error", () => {}).on("data", (chunk: Buffer) => chunks.push(chunk));
    socket.write(settingsFrame());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`).on("error", () => {});
  onTestFinished(() => {
    session.destroy();
    server.close();
  });
  await once(session, "remoteSettings");
  for (const headers of requests) session.request(headers).on("error", () => {});
  return headerBlocks(() => Buffer.concat(chunks).subarray(clientPreface.length), requests.length);
}

async function headerBlocks(received: () => Buffer, count: number): Promise<Buffer[]> {
  const frames = () => parseFrames(received()).filter(({ type }) => type === frameTypes.headers);
  await vi.waitFor(() => expect(frames()).toHaveLength(count), { interval: 5, timeout: 20_000 });
  return frames().map(({ payload }) => payload);
}

describe("what nghttp2 encodes", () => {
  test("decodes the Huffman code of every byte but NUL", async () => {
    // The zeros make the Huffman form the shorter one. Node ends a value at NUL.
    const values = Array.from({ length: 255 }, (_, byte) => `0${String.fromCharCode(byte + 1)}${"0".repeat(40)}`);
    const [, ...blocks] = await encodedByNghttp2([{}, ...values.map((authorization) => ({ authorization }))]);
    const decoded = blocks.map((block) => {
      // The value is last, and follows "never indexed, name 23" and its length.
      const at = block.indexOf(Buffer.of(0x1f, 8)) + 2;
      expect(block[at]).toBe(0x80 | (block.length - at - 1));
      return decodeHuffman(block.subarray(at + 1));
    });
    expect(decoded).toEqual(values);
  });

  test("agrees on the static table's request headers", async () => {
    const entries = Array.from({ length: 61 }, (_, at) => Object.entries(decode(0x81 + at))[0]!);
    const firstIndexOf = (name: string) => entries.findIndex(([other]) => other === name) + 1;
    // A request cannot have a status, and HTTP/2 forbids transfer-encoding.
    const sendable = entries.filter(([name]) => name !== ":status" && name !== "transfer-encoding");
    const requests = sendable.map(([name, value]) => ({ [name]: value || "7" }));
    const blocks = await encodedByNghttp2(requests);
    const decoder = new HeaderDecoder();
    for (const [at, block] of blocks.entries()) {
      const name = sendable[at]![0];
      expect(decoder.decode(block)).toMatchObject(requests[at]!);
      // A literal name would be at least as long as its Huffman form.
      if (firstIndexOf(name) > 14 && name !== "host") expect(block.length, name).toBeLessThanOrEqual(8);
    }
  });

  test("agrees on the static table's statuses", async () => {
    const statuses = ["200", "204", "206", "304", "400", "404", "500"];
    const server = createHttp2Server((request, response) => {
      response.sendDate = false;
      response.writeHead(Number(request.url.slice(1))).end();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const socket = connectTcp((server.address() as AddressInfo).port, "127.0.0.1");
    onTestFinished(() => {
      socket.destroy();
      server.close();
    });
    const requests = statuses.map((status, at) => headersFrame(2 * at + 1, requestHeaders(`/${status}`)));
    socket.write(Buffer.concat([openingBytes("node:http2"), ...requests]));
    const chunks: Buffer[] = [];
    socket.on("data", (chunk: Buffer) => chunks.push(chunk));
    const blocks = await headerBlocks(() => Buffer.concat(chunks), statuses.length);
    expect(blocks.map((block) => decode(...block)[":status"])).toEqual(statuses);
    expect(Buffer.concat(blocks)).toHaveLength(statuses.length);
  });

  test("follows the dynamic table through evictions", async () => {
    const requests = Array.from({ length: 300 }, (_, at) => ({
      [`x-name-${at % 7}`]: "v".repeat(1 + ((at * 37) % 900)),
      "x-repeated": `value ${at % 11}`,
    }));
    const decoder = new HeaderDecoder();
    expect((await encodedByNghttp2(requests)).map((block) => decoder.decode(block))).toMatchObject(requests);
  });
});

test.each([0, 126, 127, 128, 254, 255, 16_510, 16_511, 60_000])("a value of %i bytes round-trips", (length) => {
  const headers = { ":status": "200", name: "\xe9".repeat(length) };
  expect({ ...new HeaderDecoder().decode(encodeHeaders(headers)) }).toEqual(headers);
});

test.each([
  ["index 0", [0x80], "unknown index 0"],
  ["an index past the tables", [0xbe], "unknown index 62"],
  ["a truncated number", [0xff, 0x80], "truncated number"],
  ["an endless number", [0xff, 0xff, 0xff, 0xff, 0xff, 0x01], "too large"],
  ["a truncated string", [0x01, 0x05, 0x61], "truncated string"],
  ["a table above 4 KiB", [0x3f, 0xe2, 0x1f], "table size"],
  ["a table size after a field", [0x82, 0x20], "table size"],
  ["three table sizes", [0x20, 0x20, 0x20], "table size"],
  ["129 fields", Array(129).fill(0x90), "headers are too long"],
  ["a line break in a name", [0x00, 0x02, 0x61, 0x0a, 0x00], "invalid name"],
  ["a line break", [0x01, 0x01, 0x0a], "line break"],
  ["Huffman padding of zeros", [0x01, 0x81, 0x00], "padding"],
  ["a whole byte of Huffman padding", [0x01, 0x82, 0x07, 0xff], "padding"],
  ["Huffman's end mark", [0x01, 0x84, 0xff, 0xff, 0xff, 0xff], "end mark"],
  [
    "references that expand past 64 KiB",
    [0x53, 0x7f, 0x80, 0x08, ...Array(1_151).fill(0x61), ...Array(60).fill(0xbe)],
    "headers are too long",
  ],
])("rejects %s", (_, bytes, problem) => {
  expect(() => decode(...bytes)).toThrow(problem);
});
