// Contract tests for connection loss, listener shutdown and reconnection.

import { describe, expect, test } from "vitest";
import type { MessageConnection } from "../../src/network.ts";
import { type ClientEnd, echo, methods, NetworkHarness, type NetworkStage, ok } from "./network-harness.ts";
import { pattern, quietly, type Rig } from "./rig.ts";

/** Longer than any test runs. */
const longGraceMs = 60_000;
const shortGraceMs = 30;
const attemptsMax = 200;

export function lossContract(run: Rig<NetworkStage>): void {
  const withHarness = (script: (harness: NetworkHarness) => Promise<void>) =>
    run(async (stage, clock) => {
      const opened = new NetworkHarness(stage, clock);
      await script(opened);
      await opened.finish();
    });

  describe("loss", () => {
    test("a call to a closed port ends with UNAVAILABLE", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        await listener.close(0);
        const client = harness.open(harness.connect(listener.address));
        client.write(Uint8Array.of(1));
        await harness.until("the failure", () => client.status !== undefined);
        expect(client.status?.status).toBe("UNAVAILABLE");
      }));

    test("a connection that breaks ends its streams on both sides, the caller's with UNAVAILABLE, and the next stream makes a new one", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const connection = harness.connect(await harness.stage.route(listener.address));
        const [client, server] = await harness.pair(connection);
        const [second, secondServer] = await harness.pair(connection);
        harness.stage.cut();
        const all = [client, server, second, secondServer];
        await harness.until("all ends are closed", () => all.every((end) => end.status !== undefined));
        expect([client.status?.status, second.status?.status]).toEqual(["UNAVAILABLE", "UNAVAILABLE"]);
        expect([server.status?.status, secondServer.status?.status]).not.toContain("OK");
        server.write(Uint8Array.of(1));
        server.do((stream) => stream.finish(ok));
        await expectCallSucceeds(harness, connection);
        expect(client.messages).toEqual([]);
      }));

    test("a partly sent message never arrives, and earlier ones arrive once", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const connection = harness.connect(await harness.stage.route(listener.address));
        const [client, server] = await harness.pair(connection, methods.bulk);
        client.write(pattern(1_000));
        await harness.until("the whole message", () => server.messages.length === 1);
        harness.stage.cutAfter(100_000);
        client.write(pattern(3_000_000));
        await harness.until("both ends are closed", () => client.status !== undefined && server.status !== undefined);
        expect(client.status?.status).toBe("UNAVAILABLE");
        expect(server.status?.status).not.toBe("OK");
        expect(server.messages).toEqual([pattern(1_000)]);
        expect(server.hasEnded).toBe(false);
        await expectCallSucceeds(harness, connection);
      }));

    test("a connection that is closed cancels its streams, on both sides", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const connection = harness.connect(listener.address);
        const [client, server] = await harness.pair(connection);
        await connection.close();
        await harness.until("both ends are closed", () => client.status !== undefined && server.status !== undefined);
        expect(client.status?.status).toBe("CANCELLED");
        expect(server.status?.status).not.toBe("OK");
      }));

    test("a listener that closes lets open streams come to their end, and takes no new ones", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const connection = harness.connect(listener.address);
        const [client, server] = await harness.pair(connection);
        let isClosed = false;
        const closed = listener.close(longGraceMs).then(() => {
          isClosed = true;
        });
        await quietly(harness.clock);
        const late = [harness.open(connection), harness.open(harness.connect(listener.address))];
        await harness.until("the late ones are refused", () => late.every((end) => end.status !== undefined));
        expect(late.map((end) => end.status?.status)).toEqual(["UNAVAILABLE", "UNAVAILABLE"]);
        expect(harness.accepted.length).toBe(1);
        expect(isClosed).toBe(false);
        client.write(Uint8Array.of(1));
        await harness.until("the message", () => server.messages.length === 1);
        server.write(Uint8Array.of(2));
        server.do((stream) => stream.finish(ok));
        await closed;
        await harness.until("the status", () => client.status !== undefined);
        expect([client.messages, client.status?.status]).toEqual([[Uint8Array.of(2)], "OK"]);
      }));

    test("a listener that closes aborts open streams after the grace period", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen();
        const [client, server] = await harness.pair(harness.connect(listener.address));
        await listener.close(shortGraceMs);
        await harness.until("both ends are closed", () => client.status !== undefined && server.status !== undefined);
        expect([client.status?.status, server.status?.status]).not.toContain("OK");
      }));

    test("a connection finds a listener that comes back at its address", () =>
      withHarness(async (harness) => {
        const listener = await harness.listen(echo);
        const connection = harness.connect(listener.address);
        await expectCallSucceeds(harness, connection);
        await listener.close(0);
        const refused = harness.open(connection);
        await harness.until("the failure", () => refused.status !== undefined);
        expect(refused.status?.status).toBe("UNAVAILABLE");
        await harness.listen(echo, { address: listener.address });
        await expectCallSucceeds(harness, connection);
      }));
  });
}

/** Retries until a call succeeds. Calls sent before the transport noticed a loss may fail. */
async function expectCallSucceeds(harness: NetworkHarness, connection: MessageConnection): Promise<void> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const before = harness.accepted.length;
    const client: ClientEnd = harness.open(connection);
    client.write(Uint8Array.of(7));
    client.do((stream) => stream.end());
    await harness.until("accepted or failed", () => harness.accepted.length > before || client.status !== undefined);
    const server = harness.accepted[before];
    if (server !== undefined && server.onEnded === undefined) {
      await harness.until("the request", () => server.hasEnded || client.status !== undefined);
      for (const bytes of server.messages) server.write(bytes);
      server.do((stream) => stream.finish(ok));
    }
    await harness.until("the response", () => client.status !== undefined);
    if (client.status?.status === "OK") {
      expect(client.messages).toEqual([Uint8Array.of(7)]);
      return;
    }
    await quietly(harness.clock);
  }
  throw new Error(`no call got a response in ${attemptsMax} attempts`);
}
