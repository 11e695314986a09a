// Contract tests for streams on a healthy network: order, half-close, status, cancellation and
// rejection.

import { describe, expect, test } from "vitest";
import type { StreamStatus } from "../../src/network.ts";
import { echo, methods, NetworkHarness, type NetworkStage, ok } from "./network-harness.ts";
import { pattern, quietly, type Rig, sameBytes } from "./rig.ts";

export function exchangeContract(run: Rig<NetworkStage>): void {
  const withHarness = (script: (harness: NetworkHarness) => Promise<void>) =>
    run(async (stage, clock) => {
      const opened = new NetworkHarness(stage, clock);
      await script(opened);
      await opened.finish();
    });

  describe("exchange", () => {
    test("one message there and one back is a unary call", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen((end) => {
          end.onMessage = (bytes) => {
            end.write(Uint8Array.of(...bytes, 4));
            end.do((stream) => stream.finish(ok));
          };
          return undefined;
        });
        const client = harness.open(harness.connect(listener.address));
        client.write(Uint8Array.of(1, 2, 3));
        client.do((stream) => stream.end());
        await harness.until("the response", () => client.status !== undefined);
        expect(client.messages).toEqual([Uint8Array.of(1, 2, 3, 4)]);
        expect(client.status).toMatchObject({ status: "OK" });
        expect(client.hasEnded).toBe(true);
        expect(harness.accepted[0]?.stream.method).toBe(methods.call);
      }));

    test("messages arrive whole and in order, both ways, whatever their length, the empty one too", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen(echo);
        const client = harness.open(harness.connect(listener.address), methods.bulk);
        const lengths = [0, 1, 5, 100, 16_379, 16_384, 65_535, 65_536, 70_000, 1_000_000, 0, 3];
        for (const [at, length] of lengths.entries()) client.write(pattern(length, at));
        for (let at = 0; at < 500; at++) client.write(pattern(20, at));
        client.do((stream) => stream.end());
        await harness.until("the last echo", () => client.status !== undefined);
        expect(client.messages.length).toBe(lengths.length + 500);
        for (const [at, length] of lengths.entries())
          expect(sameBytes(client.messages[at], pattern(length, at))).toBe(true);
        for (let at = 0; at < 500; at++) expect(client.messages[lengths.length + at]).toEqual(pattern(20, at));
        expect(client.status).toMatchObject({ status: "OK" });
      }));

    test("a message in parts arrives whole, whatever the parts", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen((end) => {
          // Echo the message in two parts.
          end.onMessage = (bytes) => end.do((stream) => stream.write([bytes.subarray(0, 3), bytes.subarray(3)]));
          end.onEnded = () => end.do((stream) => stream.finish(ok));
          return undefined;
        });
        const client = harness.open(harness.connect(listener.address), methods.bulk);
        const lengths = [[], [0], [5], [1, 0, 2], [3, 100_000, 7, 70_000]];
        const sent = lengths.map((parts) => parts.map((length, at) => pattern(length, at)));
        for (const parts of sent) client.do((stream) => stream.write(parts));
        client.do((stream) => stream.end());
        await harness.until("the last echo", () => client.status !== undefined);
        expect(client.messages.map((message) => message.length)).toEqual([0, 0, 5, 3, 170_010]);
        for (const [at, message] of client.messages.entries()) {
          let from = 0;
          for (const part of sent[at]!) {
            expect(sameBytes(message.subarray(from, from + part.length), part)).toBe(true);
            from += part.length;
          }
        }
      }));

    test("the bytes of a message are its receiver's to change", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen((end) => {
          end.onMessage = (bytes) => bytes.fill(0);
          end.onEnded = () => end.do((stream) => stream.finish(ok));
          return undefined;
        });
        const client = harness.open(harness.connect(listener.address));
        const sent = Array.from({ length: 20 }, (_, at) => pattern(50, at));
        for (const bytes of sent) client.write(bytes);
        client.do((stream) => stream.end());
        await harness.until("the end", () => client.status !== undefined);
        expect(sent).toEqual(Array.from({ length: 20 }, (_, at) => pattern(50, at)));
        expect(harness.accepted[0]?.messages.every((bytes) => bytes.every((byte) => byte === 0))).toBe(true);
      }));

    test("a client still receives after half-closing", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const [client, server] = await harness.pair(harness.connect(listener.address));
        client.write(Uint8Array.of(1));
        client.do((stream) => stream.end());
        await harness.until("the half-close", () => server.hasEnded);
        expect(server.messages).toEqual([Uint8Array.of(1)]);
        for (const at of [1, 2, 3]) {
          server.write(Uint8Array.of(at));
          await harness.until(`response ${at}`, () => client.messages.length === at);
        }
        expect(client.status).toBeUndefined();
        server.do((stream) => stream.finish(ok));
        await harness.until("the end", () => client.status !== undefined && server.status !== undefined);
        expect(client.messages).toEqual([Uint8Array.of(1), Uint8Array.of(2), Uint8Array.of(3)]);
      }));

    test("a server may finish first: earlier writes arrive before the status, later ones are ignored", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const [client, server] = await harness.pair(harness.connect(listener.address));
        for (let at = 0; at < 100; at++) server.write(pattern(1_000, at));
        server.do((stream) => stream.finish({ status: "ABORTED", message: "enough" }));
        server.write(Uint8Array.of(9));
        await harness.until("the status", () => client.status !== undefined && server.status !== undefined);
        expect(client.messages.length).toBe(100);
        expect(client.status).toMatchObject({ status: "ABORTED", message: "enough" });
        client.write(Uint8Array.of(1));
        client.do((stream) => stream.end());
        client.do((stream) => stream.cancel());
        await quietly(harness.clock);
        expect(server.messages).toEqual([]);
      }));

    test("a status carries its name, its message and a code of the error table", () =>
      withHarness(async (harness) => {
        const statuses: readonly StreamStatus[] = [
          { status: "NOT_FOUND", message: "topic `π`: no such topic, 100 % sure", error: "UNKNOWN_TOPIC_OR_PARTITION" },
          { status: "INTERNAL", message: "" },
          { status: "UNAUTHENTICATED", message: "who?" },
        ];
        const listener = await harness.listen();
        const connection = harness.connect(listener.address);
        for (const status of statuses) {
          const [client, server] = await harness.pair(connection);
          server.do((stream) => stream.finish(status));
          await harness.until("the status", () => client.status !== undefined);
          expect(client.status?.status).toBe(status.status);
          if (status.message !== "") expect(client.status?.message).toBe(status.message);
          expect(client.status?.error).toBe(status.error);
        }
      }));

    test("cancel closes both ends, and the client receives only CANCELLED", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const [client, server] = await harness.pair(harness.connect(listener.address));
        server.write(Uint8Array.of(1));
        await harness.until("a message", () => client.messages.length === 1);
        client.do((stream) => stream.cancel());
        await harness.until("both ends are closed", () => client.status !== undefined && server.status !== undefined);
        expect(client.status?.status).toBe("CANCELLED");
        expect(server.status?.status).not.toBe("OK");
        server.write(Uint8Array.of(2));
        server.do((stream) => stream.finish(ok));
        await quietly(harness.clock);
        expect(client.messages.length).toBe(1);
      }));

    test("a stream that is cancelled before it is connected is closed, and the connection serves the next", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen(echo);
        const connection = harness.connect(listener.address);
        const cancelled = harness.open(connection);
        cancelled.do((stream) => stream.cancel());
        const client = harness.open(connection);
        client.write(Uint8Array.of(1));
        client.do((stream) => stream.end());
        await harness.until("both are closed", () => cancelled.status !== undefined && client.status !== undefined);
        expect(cancelled.status?.status).toBe("CANCELLED");
        expect(client.status?.status).toBe("OK");
      }));

    test("a stream may be rejected with a status, and the next one accepted", () =>
      withHarness(async (harness) => {
        let asked = 0;
        const listener = await harness.listen((end) => {
          if (asked++ === 0)
            return { status: "RESOURCE_EXHAUSTED", message: "come back later", error: "THROTTLING_QUOTA_EXCEEDED" };
          return echo(end);
        });
        const connection = harness.connect(listener.address);
        const rejected = harness.open(connection);
        rejected.write(Uint8Array.of(1));
        await harness.until("the rejection", () => rejected.status !== undefined);
        expect(rejected.status).toMatchObject({
          status: "RESOURCE_EXHAUSTED",
          message: "come back later",
          error: "THROTTLING_QUOTA_EXCEEDED",
        });
        const client = harness.open(connection);
        client.do((stream) => stream.end());
        await harness.until("the second", () => client.status !== undefined);
        expect(client.status?.status).toBe("OK");
      }));

    test("an unknown method fails with UNIMPLEMENTED before accept", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen(echo, { methods: [methods.call], bulkMethods: [] });
        const client = harness.open(harness.connect(listener.address), methods.bulk);
        client.write(Uint8Array.of(1));
        await harness.until("the rejection", () => client.status !== undefined);
        expect(client.status?.status).toBe("UNIMPLEMENTED");
        expect(harness.accepted).toEqual([]);
      }));

    test("a hundred streams share a connection without mixing, under the name of one peer; another connection has another name", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen(echo);
        const connection = harness.connect(listener.address);
        const clients = Array.from({ length: 100 }, () => harness.open(connection));
        for (let round = 0; round < 5; round++)
          for (const [at, client] of clients.entries()) client.write(Uint8Array.of(at, round));
        for (const client of clients) client.do((stream) => stream.end());
        await harness.until("all are through", () => clients.every((client) => client.status !== undefined));
        for (const [at, client] of clients.entries())
          expect(client.messages).toEqual([0, 1, 2, 3, 4].map((round) => Uint8Array.of(at, round)));
        const names = new Set(harness.accepted.map((end) => end.stream.peer));
        expect(names.size).toBe(1);
        const other = harness.open(harness.connect(listener.address));
        other.do((stream) => stream.end());
        await harness.until("the other", () => other.status !== undefined);
        expect(names.has(harness.accepted.at(-1)?.stream.peer as string)).toBe(false);
      }));

    test("a listener reports its port and holds it until closed", () =>
      withHarness(async (harness) => {
        const first = await harness.listen();
        expect(Number(first.address.split(":").at(-1))).toBeGreaterThan(0);
        await expect(harness.listen(echo, { address: first.address })).rejects.toThrow();
        await first.close(0);
        const again = await harness.listen(echo, { address: first.address });
        expect(again.address).toBe(first.address);
        const client = harness.open(harness.connect(again.address));
        client.do((stream) => stream.end());
        await harness.until("the call", () => client.status !== undefined);
        expect(client.status?.status).toBe("OK");
      }));
  });
}
