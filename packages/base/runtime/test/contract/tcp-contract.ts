// Contract tests for the TCP port: ordering, backpressure, closing and connection errors.

import { describe, expect, test } from "vitest";
import type { Clock } from "../../src/clock.ts";
import { release } from "../../src/leases.ts";
import { slabs } from "../../src/slab-pool.ts";
import type { TcpEvents, TcpListener, TcpNetwork, TcpSocket } from "../../src/tcp.ts";
import { eventually, pattern, quietly, type Rig, sameBytes } from "./rig.ts";

/** Two processes that can reach each other. */
export interface TcpFixture {
  readonly server: TcpNetwork;
  readonly client: TcpNetwork;
  /** `host:0`. */
  readonly listenAddress: string;
}

/** More than the socket buffers of both ends hold. */
const floodBytes = 64 * 1_048_576;

/** Records the events of one socket. */
class Recorder implements TcpEvents {
  socket!: TcpSocket;
  readonly chunks: Uint8Array[] = [];
  bytes = 0;
  closes = 0;
  pendingWrites = 0;
  nextBuffer?: () => Uint8Array | undefined;

  data(chunk: Uint8Array): void {
    this.chunks.push(chunk);
    this.bytes += chunk.length;
  }

  closed(): void {
    this.closes++;
  }

  write(...chunks: Uint8Array[]): void {
    this.pendingWrites++;
    this.socket.write(chunks, () => this.pendingWrites--);
  }
}

interface Connected {
  readonly client: Recorder;
  readonly server: Recorder;
  readonly listener: TcpListener;
  readonly fixture: TcpFixture;
  readonly clock: Clock;
}

export function tcpContract(name: string, run: Rig<TcpFixture>): void {
  const connected = (script: (context: Connected) => Promise<void>) => () =>
    run(async (fixture, clock) => {
      const [client, server] = [new Recorder(), new Recorder()];
      const listener = await fixture.server.listen(fixture.listenAddress, (socket) =>
        Object.assign(server, { socket }),
      );
      try {
        const attempt = new AbortController();
        client.socket = await fixture.client.connect(listener.address, client, attempt.signal);
        // Must not affect the established connection.
        attempt.abort();
        await eventually(clock, "accept", () => server.socket !== undefined);
        await script({ client, server, listener, fixture, clock });
      } finally {
        listener.close();
        client.socket?.destroy();
        server.socket?.destroy();
      }
      await eventually(clock, "all callbacks", () =>
        [client, server].every((end) => end.closes === 1 && end.pendingWrites === 0),
      );
    });

  describe(`TCP contract: ${name}`, () => {
    test(
      "bytes arrive in order in both directions",
      connected(async ({ client, server, listener, clock }) => {
        expect([client.socket.remoteAddress, server.socket.localAddress]).toEqual([listener.address, listener.address]);
        expect(server.socket.remoteAddress).toBe(client.socket.localAddress);
        const sent = pattern(200_000);
        for (const end of [client, server]) {
          end.write(sent.subarray(0, 4), sent.subarray(4, 9), new Uint8Array(0));
          end.write();
          end.write(sent.subarray(9));
          expect(end.pendingWrites).toBe(3);
        }
        for (const end of [client, server]) {
          await eventually(clock, "all bytes", () => end.bytes === sent.length);
          expect(sameBytes(Uint8Array.from(end.chunks.flatMap((chunk) => [...chunk])), sent)).toBe(true);
        }
      }),
    );

    test(
      "a paused reader blocks the writer, and end waits for pending writes",
      connected(async ({ client, server, clock }) => {
        server.socket.pause();
        client.write(new Uint8Array(floodBytes));
        client.socket.end();
        server.write(pattern(10));
        await quietly(clock);
        expect([server.bytes, client.pendingWrites, client.closes]).toEqual([0, 1, 0]);
        client.write(pattern(10));
        server.socket.resume();
        await eventually(clock, "both ends close", () => client.closes + server.closes === 2);
        expect([server.bytes, client.bytes]).toEqual([floodBytes, 0]);
      }),
    );

    test(
      "bytes are read into the buffer that the receiver offers, also across a pause",
      connected(async ({ client, server, clock }) => {
        const sent = pattern(300_000);
        const slab = slabs.take(sent.length);
        let directBytes = 0;
        server.nextBuffer = () => (server.bytes < slab.length ? slab.subarray(server.bytes) : undefined);
        server.data = (chunk) => {
          if (chunk.buffer === slab.buffer) directBytes += chunk.length;
          else slab.set(chunk, server.bytes);
          server.bytes += chunk.length;
        };
        client.write(sent.subarray(0, 10));
        await eventually(clock, "the first bytes", () => server.bytes === 10);
        server.socket.pause();
        client.write(sent.subarray(10, 20));
        await quietly(clock);
        expect(server.bytes).toBe(10);
        server.socket.resume();
        client.write(sent.subarray(20));
        await eventually(clock, "all bytes", () => server.bytes === sent.length);
        expect(sameBytes(slab, sent)).toBe(true);
        expect(directBytes).toBeGreaterThan(100_000);
        release(slab);
      }),
    );

    test(
      "a paused reader with nothing to read notices a close",
      connected(async ({ client, server, clock }) => {
        server.socket.pause();
        client.socket.end();
        await eventually(clock, "close", () => server.closes === 1);
      }),
    );

    test(
      "a FIN does not overtake unread data",
      connected(async ({ client, server, clock }) => {
        server.socket.pause();
        client.write(pattern(10));
        client.socket.end();
        await quietly(clock);
        expect(server.closes).toBe(0);
        server.socket.resume();
        await eventually(clock, "close", () => server.closes === 1);
        expect(server.bytes).toBe(10);
      }),
    );

    test(
      "destroy drops pending writes and closes both ends",
      connected(async ({ client, server, clock }) => {
        client.write(new Uint8Array(floodBytes));
        client.write(pattern(10));
        client.socket.destroy();
        client.write(pattern(10));
        expect([client.closes, client.pendingWrites]).toEqual([0, 3]);
        await eventually(clock, "close", () => server.closes === 1);
        expect(server.bytes).toBeLessThan(floodBytes);
      }),
    );

    test(
      "reset closes both ends",
      connected(async ({ client, server, clock }) => {
        server.socket.reset();
        await eventually(clock, "both ends close", () => client.closes + server.closes === 2);
      }),
    );

    test(
      "a listener holds its address until closed, and its sockets outlive it",
      connected(async ({ client, server, listener, fixture, clock }) => {
        await expect(fixture.server.listen(listener.address, () => new Recorder())).rejects.toThrow(
          /^cannot listen on .*EADDRINUSE/,
        );
        listener.close();
        await expect(
          fixture.client.connect(listener.address, new Recorder(), new AbortController().signal),
        ).rejects.toThrow(/refused/i);
        client.write(pattern(10));
        await eventually(clock, "data", () => server.bytes === 10);
      }),
    );

    test(
      "an aborted connect rejects with the signal's reason and emits no events",
      connected(async ({ listener, fixture, clock }) => {
        listener.close();
        const events = new Recorder();
        const attempt = new AbortController();
        const connecting = fixture.client.connect(listener.address, events, attempt.signal);
        attempt.abort("cancelled");
        await expect(connecting).rejects.toBe("cancelled");
        await expect(fixture.client.connect(listener.address, events, attempt.signal)).rejects.toBe("cancelled");
        await quietly(clock);
        expect(events.closes).toBe(0);
      }),
    );
  });
}
