// Contract tests for backpressure, pausing and stream limits.

import { describe, expect, test } from "vitest";
import type { IncomingStream, OutgoingStream, StreamStatus } from "../../src/network.ts";
import { echo, methods, NetworkHarness, type NetworkStage, ok, type StreamRecorder } from "./network-harness.ts";
import { pattern, quietly, type Rig, sameBytes } from "./rig.ts";

const messageBytes = 65_536;
/** 64 MiB in total, more than any transport may buffer per stream. */
const messages = 1_024;

export function pressureContract(run: Rig<NetworkStage>): void {
  const withHarness = (script: (harness: NetworkHarness) => Promise<void>) =>
    run(async (stage, clock) => {
      const opened = new NetworkHarness(stage, clock);
      await script(opened);
      await opened.finish();
    });

  describe("pressure", () => {
    test.each(["up", "down"] as const)("a writer (%s) gets backpressure from a paused reader; nothing is lost", (way) =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const [client, server] = await harness.pair(harness.connect(listener.address), methods.bulk);
        const [writer, reader] = way === "up" ? [client, server] : [server, client];
        let received = 0;
        let isInOrder = true;
        reader.onMessage = (bytes) => {
          isInOrder &&= bytes.length === messageBytes && numberIn(bytes) === received++;
          reader.messages.length = 0;
        };
        reader.do((stream) => stream.pause());
        const pump = writeAll(writer);
        pump.go();
        await quietly(harness.clock);
        await quietly(harness.clock);
        expect(pump.written).toBeLessThan(messages);
        expect(received).toBeLessThanOrEqual(1);
        reader.do((stream) => stream.resume());
        await harness.until("all messages", () => received === messages);
        expect(isInOrder).toBe(true);
        expect(writer.rooms).toBeGreaterThan(0);
      }),
    );

    test.each(["up", "down"] as const)("a reader (%s) that paused while nothing arrived reads on", (way) =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const [client, server] = await harness.pair(harness.connect(listener.address), methods.bulk);
        const [writer, reader] = way === "up" ? [client, server] : [server, client];
        let received = 0;
        reader.onMessage = () => {
          received += 1;
          reader.messages.length = 0;
        };
        writer.write(Uint8Array.of(1));
        await harness.until("the first message", () => received === 1);
        reader.do((stream) => stream.pause());
        reader.do((stream) => stream.resume());
        await quietly(harness.clock);
        writeAll(writer).go();
        await harness.until("more than a window of messages", () => received === messages + 1);
      }),
    );

    test("a paused stream delivers at most one message until resumed", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const [client, server] = await harness.pair(harness.connect(listener.address));
        client.onMessage = () => client.do((stream) => stream.pause());
        for (let at = 0; at < 5; at++) server.write(Uint8Array.of(at));
        server.do((stream) => stream.finish(ok));
        await harness.until("the first", () => client.messages.length > 0);
        await quietly(harness.clock);
        expect(client.messages.length).toBeLessThanOrEqual(2);
        expect(client.status).toBeUndefined();
        client.onMessage = undefined;
        client.do((stream) => stream.resume());
        await harness.until("the end", () => client.status !== undefined);
        expect(client.messages.map((bytes) => bytes[0])).toEqual([0, 1, 2, 3, 4]);
        expect(client.status?.status).toBe("OK");
      }));

    test("a finished stream whose client never reads is reset, and its connection survives", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const connection = harness.connect(listener.address);
        const [client, server] = await harness.pair(connection);
        client.do((stream) => stream.pause());
        writeAll(server).go();
        await quietly(harness.clock);
        await quietly(harness.clock);
        server.onRoom = undefined;
        const status: StreamStatus = { status: "RESOURCE_EXHAUSTED", message: "nothing was taken" };
        server.do((stream) => stream.finish(status));
        // Some transports wait a minute before resetting.
        while (server.status === undefined) await quietly(harness.clock);
        expect(server.status).toEqual(status);
        const [other, otherServer] = await harness.pair(connection);
        otherServer.do((stream) => stream.finish(ok));
        await harness.until("the other's end", () => other.status !== undefined);
        client.do((stream) => stream.resume());
        await harness.until("the caller's end", () => client.status !== undefined);
        expect(client.status?.status).toBe("RESOURCE_EXHAUSTED");
      }));

    test("an unread stream blocks no other stream of its connection", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen(echo);
        const connection = harness.connect(listener.address);
        const [stuck, server] = await harness.pair(connection, methods.call);
        server.onMessage = undefined;
        server.do((stream) => stream.pause());
        let written = 0;
        while (written < 64 && stuck.write(pattern(messageBytes))) written++;
        const other = harness.open(connection);
        other.write(Uint8Array.of(1));
        other.do((stream) => stream.end());
        await harness.until("the other", () => other.status !== undefined);
        expect(other.messages).toEqual([Uint8Array.of(1)]);
        stuck.do((stream) => stream.cancel());
      }));

    test("a message of the greatest length arrives; a longer one ends its stream with RESOURCE_EXHAUSTED, on either side, and no other", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen(echo, { messageBytesMax: 100_000 });
        const connection = harness.connect(listener.address, 50_000);
        const [bystander] = await harness.pair(connection);
        const [tooLong, tooLongServer] = await harness.pair(connection);
        tooLong.write(pattern(100_001));
        await harness.until("the rejection", () => tooLong.status !== undefined && tooLongServer.status !== undefined);
        expect(tooLong.status?.status).toBe("RESOURCE_EXHAUSTED");
        expect(tooLongServer.messages).toEqual([]);

        const [tooLongBack, back] = await harness.pair(connection);
        back.onMessage = undefined;
        tooLongBack.write(pattern(100_000));
        await harness.until("the longest", () => back.messages.length === 1);
        expect(sameBytes(back.messages[0], pattern(100_000))).toBe(true);
        back.write(pattern(50_000));
        await harness.until("the longest back", () => tooLongBack.messages.length === 1);
        back.write(pattern(50_001));
        await harness.until("the response's rejection", () => tooLongBack.status !== undefined);
        expect(tooLongBack.status?.status).toBe("RESOURCE_EXHAUSTED");

        bystander.write(Uint8Array.of(1));
        bystander.do((stream) => stream.end());
        await harness.until("the bystander", () => bystander.status !== undefined);
        expect(bystander.status?.status).toBe("OK");
        expect(bystander.messages).toEqual([Uint8Array.of(1)]);
      }));

    test("streams over the connection's limit wait or are rejected until one closes", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen(echo, { streamsPerConnectionMax: 4 });
        const connection = harness.connect(listener.address);
        // The client learns the limit in the first exchange.
        const [first] = await harness.pair(connection);
        const others = [0, 1, 2, 3, 4].map(() => harness.open(connection));
        await harness.until("four", () => harness.accepted.length === 4);
        await quietly(harness.clock);
        expect(harness.accepted.length).toBe(4);
        first.do((stream) => stream.end());
        await harness.until("the first is through", () => first.status !== undefined);
        const refused = others.filter((end) => end.status !== undefined);
        for (const end of refused) expect(["RESOURCE_EXHAUSTED", "UNAVAILABLE"]).toContain(end.status?.status);
        if (refused.length === 0) await harness.until("the fifth", () => harness.accepted.length === 5);
        for (const end of others) end.do((stream) => stream.cancel());
        await harness.until("all are over", () => others.every((end) => end.status !== undefined));
        const last = harness.open(connection);
        last.do((stream) => stream.end());
        await harness.until("one more", () => last.status !== undefined);
        expect(last.status?.status).toBe("OK");
      }));
  });
}

/** Writes numbered messages, respecting backpressure. */
function writeAll(end: StreamRecorder<IncomingStream> | StreamRecorder<OutgoingStream>): {
  go(): void;
  readonly written: number;
} {
  let written = 0;
  const go = () => {
    while (written < messages) {
      const bytes = new Uint8Array(messageBytes);
      new DataView(bytes.buffer).setUint32(0, written++);
      if (!end.write(bytes)) break;
    }
  };
  end.onRoom = go;
  return {
    go,
    get written() {
      return written;
    },
  };
}

function numberIn(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
}
