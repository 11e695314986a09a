// A group with the default `from` subscribes to a pattern, and is mostly stopped. Meanwhile its topics grow, and new ones appear.

import { sleep } from "@varve/runtime";
import { Ledger } from "../ledger.ts";
import type { Client, Workload } from "../workload.ts";
import { createTopics, groupOptions, removeAll, runFor } from "./resources.ts";

const topicsMax = 4;
const partitionsMax = 4;
const visitMs = 1_500;

export const patternGroups: Workload = {
  name: "pattern-groups",
  guarantee: "a group skips no record of a partition or a matching topic that was added while it had no member",
  start(context) {
    const { name, random } = context;
    // A stopped group receives nothing, which must not count as a stall.
    const ledger = new Ledger({ ...context, onDelivery() {} });
    const pattern = new RegExp(`^${name}\\.\\d$`);
    let topicCount = 1;

    function visit({ varve, ports }: Client): Promise<void> {
      const run = varve.run(pattern, { ...groupOptions, group: name }, (record) => ledger.delivered(record.text()));
      return runFor(run, run, () => run.ready().then(() => sleep(ports.clock, visitMs)));
    }

    async function send(client: Client): Promise<void> {
      const { varve } = client;
      if (topicCount < topicsMax && random.chance(0.1)) topicCount += 1;
      const topic = `${name}.${random.below(topicCount)}`;
      // A restore or a forced promotion can lose a new topic.
      await createTopics(client, [topic]);
      const { length } = (await varve.admin.describeTopic(topic)).partitions;
      if (length < partitionsMax && random.chance(0.15)) await varve.admin.createPartitions(topic, length + 1);
      await ledger.write((value) => varve.send(topic, { value, partition: random.below(length) }));
    }

    return {
      async setUp(client) {
        await createTopics(client, [`${name}.0`]);
        await visit(client);
      },
      write: (client) => (random.chance(0.02) ? visit(client) : send(client)),
      check: (client) => visit(client).then(() => ledger.checkDelivered()),
      remove: (client) => removeAll(client, name),
    };
  },
};
