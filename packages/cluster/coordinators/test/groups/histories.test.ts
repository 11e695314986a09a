// Random histories with lost responses, delayed heartbeats, topic changes and compacted failovers.

import { failureOf } from "@varve/model";
import { BatchBuilder, readRecords } from "@varve/record";
import { nodeCompression as compression } from "@varve/runtime/node";
import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { withShard } from "./rig.ts";

/** Drops a random part of the superseded records, as a cleaner that runs during a load would. */
function compact(batches, pick) {
  const records = batches.flatMap((batch) => [...readRecords(batch, 0, compression)]);
  const latest = new Set(new Map(records.map((record) => [record.key.join(), record])).values());
  const builder = new BatchBuilder({ bytesTarget: 1e7, bytesMax: 1e7 }, compression);
  for (const record of records)
    if (latest.has(record) || pick([true, false])) builder.append(0, record.key, record.value);
  return [builder.finish()];
}

test.each(Array.from({ length: 30 }, (_, seed) => seed))(
  "seed %i: one owner per partition, and the group converges",
  (seed) =>
    withShard(async (rig) => {
      const random = new Random(seed);
      const pick = (list) => random.pick(list);
      const subscription = () => ({
        topicNames: pick([["t"], ["u"], ["t", "u"]]),
        assignor: pick(["range", "uniform", undefined]),
      });
      const members = [await rig.join("first", { topicNames: ["t", "u"] })];
      const delayed = [members[0].request()];
      const counts = { t: 2, u: 0 };
      const heartbeat = () => pick(members).heartbeat();
      const steps = [
        heartbeat,
        heartbeat,
        heartbeat,
        () => delayed.push(pick(members).request()),
        () => members[0].send(pick(delayed)).catch(failureOf),
        () => members[0].send(pick(members).request()),
        async (at) => members.length < 6 && members.push(await rig.join(`m${at}`, subscription())),
        () => members.length > 2 && members.splice(1, 1)[0].heartbeat({ memberEpoch: -1 }),
        () => rig.setTopic("t", ++counts.t),
        () => {
          counts.u = (counts.u + 3) % 9;
          return rig.setTopic("u", counts.u);
        },
        async () => {
          const before = await rig.shard.reads.describeGroup("g");
          rig.batches = compact(rig.batches, pick);
          await rig.failOver();
          expect(await rig.shard.reads.describeGroup("g")).toEqual(before);
        },
      ];
      const owned = () =>
        members.flatMap(({ assignment }) =>
          assignment.flatMap((topic) => topic.partitions.map((at) => topic.topicId + at)),
        );
      for (let at = 0; at < 150; at += 1) {
        await pick(steps)(at);
        expect(new Set(owned()).size).toBe(owned().length);
      }
      await rig.settle(...members);
      expect(owned()).toHaveLength(counts.t + counts.u);
    })(),
);
