// A running consumer group or queue as target. It gets no copies: a `Repair` has it read the source's records again.

import { sinkOffsetMetadata } from "@varve/client/tooling";
import { hasCode } from "@varve/model";
import type { Context } from "../context.ts";
import { ReplayError } from "../error.ts";
import { QueueRepair } from "../repair/queue-repair.ts";
import type { GroupTarget, ReplaySpec } from "../spec.ts";
import type { Target } from "./target.ts";

const queueNotes = [
  "Deploy the fix first. The jobs run ahead of all others, and without their flows: a parent that waits for a failed child needs a redrive of that child's letter.",
  "They keep their idempotency keys, so a handler that deduplicates skips them, unless you delete their keys from its store.",
];

export function groupTarget(context: Context, { group, newKeys }: GroupTarget, spec: ReplaySpec): Target {
  const { varve, signal } = context;
  const { topic } = spec;
  if (spec.rate !== undefined || spec.speed !== undefined)
    throw new ReplayError("invalid", "a repair has no rate or speed: the group handles its records at its own pace");
  const reject = (problem: string) => new ReplayError("invalid", `group ${group} ${problem}`);
  return {
    label: `group ${group}`,
    identity: `group ${group}${newKeys ? " with new keys" : ""}`,
    async plan({ topicId }, saved) {
      if (saved !== undefined) return { guarantee: "at least once", notes: [] };
      const queue = await QueueRepair.find(context, group, topic);
      if (queue !== undefined) {
        if (newKeys) throw reject("is a queue, whose jobs keep their idempotency keys; leave out newKeys (--new-keys)");
        if (await varve.raw.hasSteps(topic, { signal }))
          throw reject(
            "is a queue with steps, so a repair would only repeat their stored results; " +
              `to run the jobs again as new ones, replay them into the topic ${topic} (--to-topic), ` +
              "or into a new topic if the queue still remembers their ids",
          );
        await queue.check();
        return { guarantee: "at least once", notes: queueNotes };
      }
      const { members } = await varve.admin.groups.describe(group, { signal }).catch((cause: unknown) => {
        if (!hasCode(cause, "GROUP_ID_NOT_FOUND")) throw cause;
        throw new ReplayError("not-found", `there is no group ${group}, and no such queue reads ${topic}`, { cause });
      });
      const offsets = await varve.admin.groups.offsets(group, { topics: [topic], signal });
      if (offsets.length === 0)
        throw new ReplayError("not-found", `group ${group} has no committed offsets for ${topic}`);
      if (offsets.some(({ metadata }) => metadata === sinkOffsetMetadata))
        throw reject(
          "is a sink, whose positions are in its database; move it back with `rewindSink` of @varve/postgres",
        );
      await varve.admin.groups.checkRepair(group, topicId, { signal });
      const notes = [
        newKeys
          ? "The selected records get new idempotency keys, so any that were handled correctly are applied twice. The later ones keep theirs."
          : "The records keep their idempotency keys, so a handler that deduplicates skips them; newKeys (--new-keys) changes that.",
        members.length === 0
          ? "The group has no members now. It handles the repair once it is started."
          : "Deploy the fix first. In each partition, new records wait until its part of the repair is done.",
      ];
      return { guarantee: "at least once", notes };
    },
    open: () => Promise.reject(new TypeError("a repair writes no records")),
  };
}
