// One client sends to a replicated topic, and to one whose partitions go down with their node. Once a partition is
// stuck, the client sends it more than its buffer holds. Sends through `varve.send` also mix `acks` and `compression`.

import type { ProducerRecord, VarveSendOptions } from "@varve/client";
import type { Random } from "@varve/sim";
import type { Place } from "../costs.ts";
import { Deadlines, enforce, perProcess } from "../deadlines.ts";
import { Ledger } from "../ledger.ts";
import type { Client, Workload } from "../workload.ts";
import { createTopics, createUnreplicatedTopic, partitions, readValues, removeAll } from "./resources.ts";

const ackMsMax = 3_000;
/** A partition counts as stuck when this many of its sends have no ack. */
const stuckSends = 3;
/** The buffer of `varve.send`, which takes long to simulate, and that of a producer which fills it cheaply. */
const sharedBufferBytes = 16_777_216;
const smallProducer = { bufferBytes: 262_144, batchBytes: 4_096 };
/** A flood has this many records, and a quarter more bytes than the buffer. */
const floodRecords = 160;

export const drawSendOptions = (random: Random): VarveSendOptions => ({
  acks: random.pick(["all", "all", "all", "leader"] as const),
  compression: random.pick(["none", "none", "gzip"] as const),
});

export const sharedBuffer: Workload = {
  name: "shared-buffer",
  guarantee: "a healthy partition acknowledges promptly, whatever the same client has sent to a stuck one",
  start(context) {
    const { name, tag, random, costs, nowMs } = context;
    const [replicated, fragile] = [`${name}.replicated`, `${name}.fragile`];
    const ledger = new Ledger(context);
    const hasOwnProducer = random.chance(0.6);
    const floodValue = new Uint8Array(
      (1.25 * (hasOwnProducer ? smallProducer.bufferBytes : sharedBufferBytes)) / floodRecords,
    );
    let hasFlooded = false;
    let stepCount = 0;
    const stateOf = perProcess(({ varve }) => ({
      acks: new Deadlines(context, "records have no ack", ackMsMax),
      producer: hasOwnProducer ? varve.producer(smallProducer) : undefined,
      unacked: [0, 0, 0],
    }));

    function send(client: Client, topic: string, record: ProducerRecord, options: VarveSendOptions): Promise<unknown> {
      return stateOf(client).producer?.send(topic, record) ?? client.varve.send(topic, record, options);
    }

    async function sendInTime(client: Client, place: Place, value: string, options: VarveSendOptions): Promise<void> {
      const { acks } = stateOf(client);
      acks.begin(value, place);
      try {
        await send(client, place.topic, { value, partition: place.partition }, options);
        acks.end(value);
      } catch (error) {
        acks.fail(value);
        throw error;
      }
    }

    /** Does not wait for the ack. */
    function sendToFragile(client: Client, partition: number): void {
      const { unacked } = stateOf(client);
      if (unacked[partition]! < stuckSends) {
        unacked[partition]! += 1;
        void sendInTime(client, { topic: fragile, partition }, `fragile.${tag}-${stepCount}`, drawSendOptions(random))
          .catch(() => {})
          .then(() => (unacked[partition]! -= 1));
      } else if (!hasFlooded && costs.delayedUntilMs() <= nowMs()) {
        // The one flood is saved for a time at which the other partitions are bound.
        hasFlooded = true;
        for (let left = floodRecords; left > 0; left -= 1)
          send(client, fragile, { value: floodValue, partition }, {}).catch(() => {});
      }
    }

    return {
      isSteady: true,
      async setUp(client) {
        await createTopics(client, [replicated]);
        await createUnreplicatedTopic(client, fragile);
      },
      write(client) {
        sendToFragile(client, ++stepCount % stateOf(client).unacked.length);
        const place = { topic: replicated, partition: random.below(partitions) };
        const options = drawSendOptions(random);
        // A leader's own ack does not promise that the record lasts, or that it is stored once.
        if (options.acks === "leader") return sendInTime(client, place, `leader.${tag}-${stepCount}`, options);
        return ledger.write((value) => sendInTime(client, place, value, options));
      },
      serve: (client) => enforce(client, [stateOf(client).acks]),
      check: async (client) =>
        ledger.checkStored((await readValues(client, replicated)).filter((value) => !value.startsWith("leader."))),
      remove: (client) => removeAll(client, name),
    };
  },
};
