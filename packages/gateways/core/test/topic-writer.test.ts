import type { Receipt, Settled, TopicId } from "@varve/client";
import { defaults, topicConfigTable } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { expect, test } from "vitest";
import type { KnownTopic } from "../src/options.ts";
import { type MessageRecord, PendingMessage } from "../src/publishing/pending-message.ts";
import type { ProducerSlot } from "../src/publishing/producer-slot.ts";
import { TopicWriter } from "../src/publishing/topic-writer.ts";

test("after growths, a connection waits only for the lane that has its earlier messages", async () => {
  let partitionCount = 2;
  const posted: { text: string; settled: Settled }[] = [];
  const post = (_: string, { key, partition }: MessageRecord, settled: Settled) =>
    posted.push({ text: `${key} to ${partition}`, settled });
  const slot = { producerFor: () => ({ post }), holds: () => true } as unknown as ProducerSlot;
  const topicOf = () =>
    ({ topicId: "id" as TopicId, partitionCount, config: defaults(topicConfigTable) }) as KnownTopic;
  const clock = { wallMs: () => 0 } as Clock;
  const host = {
    clock,
    metadataVersion: () => partitionCount,
    topicOf,
    ensure: async () => topicOf(),
    slot: () => slot,
  };
  const writer = new TopicWriter(host, "nats");
  let sequence = 0;
  const write = (affinity: number, key: string) => {
    const owner = { affinity, blockerOf: () => undefined, stored() {}, failed() {} };
    const record = { key, value: new Uint8Array(), headers: undefined, timestamp: 0, partition: undefined };
    writer.write(new PendingMessage(owner, sequence++, writer, record, () => {}));
  };
  const ack = (at: number) => posted[at]!.settled(undefined, { topic: "nats", partition: 0 } as Receipt);

  write(6, "a1");
  write(7, "b1");
  await expect.poll(() => posted.length).toBe(2);
  partitionCount = 4;
  write(6, "a2");
  write(7, "b2");
  ack(1);
  partitionCount = 8;
  write(6, "a3");
  write(7, "b3");
  ack(2);
  expect(posted.map(({ text }) => text)).toEqual(["a1 to 0", "b1 to 1", "b2 to 3", "b3 to 7"]);
  ack(0);
  expect(posted.slice(4).map(({ text }) => text)).toEqual(["a2 to 6", "a3 to 6"]);
});
