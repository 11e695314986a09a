// Contract tests for leased bytes in writes, and for streams that borrow their messages.

import { describe, expect, test } from "vitest";
import { isLeased, lease, release, retain } from "../../src/leases.ts";
import { methods, NetworkHarness, type NetworkStage } from "./network-harness.ts";
import { pattern, quietly, type Rig, sameBytes } from "./rig.ts";

const messageBytes = 1_048_576;

/** Leased bytes that are zeroed by their last release. */
class Leases {
  outstanding = 0;

  /** Lends a copy of `content` for the duration of `use`. */
  lend(content: Uint8Array, use: (bytes: Uint8Array) => void): void {
    const bytes = content.slice();
    this.outstanding += 1;
    lease(bytes.buffer, () => {
      bytes.fill(0);
      this.outstanding -= 1;
    });
    use(bytes);
    release(bytes);
  }
}

export function leasesContract(run: Rig<NetworkStage>): void {
  const content = pattern(messageBytes, 1);
  const withEnds = (way: "up" | "down", script: (ends: Awaited<ReturnType<typeof open>>) => Promise<void>) =>
    run(async (stage, clock) => {
      const harness = new NetworkHarness(stage, clock);
      await script(await open(harness, way));
      await harness.finish();
    });

  describe.each(["up", "down"] as const)("leases (%s)", (way) => {
    test("a writer may release its bytes as soon as `write` returns", () =>
      withEnds(way, async ({ harness, writer, reader, leases }) => {
        const head = Uint8Array.of(7);
        for (const length of [100, messageBytes, messageBytes])
          leases.lend(content.subarray(0, length), (bytes) => writer.stream.write([head, bytes, head]));
        await harness.until("all messages", () => reader.messages.length === 3);
        for (const message of reader.messages)
          expect(sameBytes(message.subarray(1, -1), content.subarray(0, message.length - 2))).toBe(true);
        expect(reader.messages.some(isLeased)).toBe(false);
        await harness.until("all releases", () => leases.outstanding === 0);
      }));

    test.each(["reset", "lost connection"] as const)("unsent bytes are released after a %s", (ending) =>
      withEnds(way, async ({ harness, client, writer, reader, leases }) => {
        reader.stream.pause();
        for (let count = 0; count < 12; count += 1) leases.lend(content, (bytes) => writer.write(bytes));
        await quietly(harness.clock);
        if (ending === "reset") client.stream.cancel();
        else harness.stage.cut();
        await harness.until("all releases", () => leases.outstanding === 0);
        expect(reader.messages.every((message) => sameBytes(message, content))).toBe(true);
      }),
    );

    test("a borrowed message stays intact while it is retained", () =>
      withEnds(way, async ({ harness, writer, reader }) => {
        reader.borrowsMessages = true;
        reader.onMessage = retain;
        const sent = [content, pattern(messageBytes, 2), pattern(10, 3)];
        for (const message of sent) writer.write(message);
        await harness.until("all messages", () => reader.messages.length === sent.length);
        expect(reader.messages.map((message, at) => sameBytes(message, sent[at]!))).toEqual([true, true, true]);
        for (const message of reader.messages) release(message);
        // Tests poison a slab when its last reference goes.
        const [first] = reader.messages;
        expect(sameBytes(first!, content)).toBe(!isLeased(first!));
      }));
  });
}

async function open(harness: NetworkHarness, way: "up" | "down") {
  const listener = await harness.listen();
  const [client, server] = await harness.pair(
    harness.connect(await harness.stage.route(listener.address)),
    methods.bulk,
  );
  const [writer, reader] = way === "up" ? [client, server] : [server, client];
  return { harness, client, writer, reader, leases: new Leases() };
}
