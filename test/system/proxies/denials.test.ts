// A proxy lets the SDK's other calls through, and denies its produce and fetch streams.

import { once } from "node:events";
import { connect as connectHttp2, createServer, type Http2Stream, type ServerHttp2Stream } from "node:http2";
import { connect } from "@varve/client";
import { splitAddress } from "@varve/runtime";
import { expect, onTestFinished, test } from "vitest";
import { ServerProcess } from "../../support/processes/server-process.ts";
import { freeAddresses } from "../../support/processes/versioned-node.ts";

function forward(incoming: ServerHttp2Stream, outgoing: Http2Stream): void {
  let trailers = {};
  incoming.on("wantTrailers", () => incoming.sendTrailers(trailers)).pipe(outgoing);
  outgoing.on("error", () => {}).on("trailers", (received) => (trailers = received));
  outgoing.on("response", (headers) => {
    if (incoming.closed || incoming.destroyed) return;
    incoming.respond(headers, { waitForTrailers: true });
    outgoing.pipe(incoming);
  });
}

test.each([
  [401, "SASL_AUTHENTICATION_FAILED"],
  [403, "TOPIC_AUTHORIZATION_FAILED"],
])("HTTP status %i fails a send and a consumer with %s", { timeout: 60_000 }, async (status, code) => {
  const [address] = await freeAddresses(1);
  const server = new ServerProcess();
  server.flags = [`--advertised-listener=${address}`];
  onTestFinished(async () => void (await server.stop()));
  await server.start();
  const upstream = connectHttp2(`http://${server.address}`).on("error", () => {});
  const proxy = createServer().on("stream", (stream: ServerHttp2Stream, headers) => {
    stream.on("error", () => {});
    if (/\/(Produce|Fetch)$/.test(headers[":path"]!)) stream.respond({ ":status": status }, { endStream: true });
    else if (!upstream.destroyed) forward(stream, upstream.request(headers));
  });
  await once(proxy.listen(splitAddress(address!)), "listening");
  onTestFinished(() => {
    proxy.close();
    upstream.destroy();
  });

  await using client = await connect(address!);
  await client.admin.createTopic({ name: "orders", partitions: 1 });
  const denial = { code, message: expect.stringContaining(`HTTP status ${status}`) };
  await expect(client.send("orders", { value: "paid" })).rejects.toMatchObject(denial);
  await expect(Array.fromAsync(client.consume("orders"))).rejects.toMatchObject(denial);
});
