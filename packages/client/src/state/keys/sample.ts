// Reads the keys near a pipeline's position in every partition of its inputs, also in those of other instances.

import { decodeUtf8 } from "@varve/model";
import { Consumer } from "../../log/consumer/consumer.ts";
import type { Member } from "../../log/group/member.ts";
import { fetchOffsets } from "../../log/group-admin/queries.ts";
import type { StateTopics } from "../tasks/topics.ts";
import type { Sighting } from "./diagnosis.ts";
import { partitioners } from "./partitioners.ts";

const recordsMax = 50_000;
const labelBytesMax = 60;

/**
 * Samples record keys around the group's committed offset in every input partition, for the check that
 * equal keys share a partition.
 * @param sample is filled as keys are read, so that a timeout leaves a usable part.
 */
export async function sampleKeys(
  { context, options: { isolation } }: Member,
  { id, admin, inputs, repartition, changelog: { partitionCount } }: StateTopics,
  sample: Sighting[],
  signal: AbortSignal,
): Promise<void> {
  const committed = await fetchOffsets(context, id, signal);
  const share = Math.ceil(recordsMax / inputs.length / partitionCount / 2);
  for (const topic of inputs.filter((input) => input !== repartition)) {
    for (const { partition, offset: start } of await admin.listOffsets(topic, "earliest", { signal })) {
      const next = committed.find((one) => one.topic === topic && one.partition === partition)?.offset ?? 0;
      const assignment = { topic, partition, from: { offset: Math.max(start!, next - share) } };
      let count = 0;
      for await (const record of new Consumer(context, [assignment], { until: "end", isolation, signal }, () => {})) {
        const { key } = record;
        if (++count > 2 * share) break;
        if (key === null) continue;
        const hashes = partitioners.map(({ hash }) => hash(key));
        const seen = { label: labelOf(key), hashes, topic, partition, isUnread: record.offset >= next };
        sample.push(seen);
        // `groupBy` sends the records that look for this row to where the SDK's partitioner has its key.
        if (repartition !== undefined)
          sample.push({ ...seen, topic: repartition, partition: hashes[0]! % partitionCount });
      }
    }
  }
}

export function labelOf(key: Uint8Array): string {
  return JSON.stringify(decodeUtf8(key.subarray(0, labelBytesMax)));
}
