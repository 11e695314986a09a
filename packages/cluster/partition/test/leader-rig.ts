// Sets up partitions that this broker leads, and a replication stream to a follower whose messages a test reads.

import type { FollowerEntry, LeaderEntry, LeaderMessage } from "@varve/api";
import { toOffset } from "@varve/model";
import { LeaderStream, type Partition } from "@varve/partition";
import { Allowance } from "@varve/runtime";
import { CopyThrottle } from "../src/replication/copy-throttle.ts";
import { batchBytes, clientBatch } from "./log-in-memory.ts";
import { partitionOf, SentMessages, stage } from "./stream-rig.ts";

export const state = { leader: 1, leaderEpoch: 5, partitionEpoch: 0, replicas: [1, 2], inSyncReplicas: [1, 2] };
export const follower = { clusterId: "cluster", nodeId: 2, incarnation: "first" };

/** Creates `count` partitions that this broker leads, and the leader's end of the stream to their follower. */
export function served(count = 1, memory = new Allowance(2 ** 30)) {
  const { ports, pass } = stage();
  const held = Array.from({ length: count }, (_, number) => partitionOf(number));
  for (const { partition } of held) partition.lead(state);
  const sent = new SentMessages<LeaderMessage>();
  const joining: Partition[] = [];
  const stream = new LeaderStream({
    follower,
    stream: sent,
    clock: ports.clock,
    find: (id) => held[id.partition]?.partition,
    evaluateIsr: (partition) => joining.push(partition),
    throttle: new CopyThrottle({ clock: ports.clock, readBytesMax: 1, onCopied() {}, onOutpaced() {} }),
    memory,
    ratesOf: () => undefined,
  });
  const at = (number: number, generation = 1, leaderEpoch = 5) => ({
    id: { ...held[0]!.log.id, partition: number },
    leaderEpoch,
    generation,
  });
  const position = (
    number: number,
    end: number,
    lastEpoch: number | undefined,
    generation = 1,
    leaderEpoch = 5,
  ): FollowerEntry => {
    const ends = { logEnd: toOffset(end), durableEnd: toOffset(end) };
    return { kind: "position", ...at(number, generation, leaderEpoch), lastEpoch, ...ends };
  };
  const progress = (number: number, end: number, generation = 1, leaderEpoch = 5): FollowerEntry => {
    return {
      kind: "progress",
      ...at(number, generation, leaderEpoch),
      logEnd: toOffset(end),
      durableEnd: toOffset(end),
    };
  };
  const say = (creditBytes: number, ...entries: FollowerEntry[]) => stream.message({ entries, creditBytes });
  const append = (number: number, bytes = batchBytes) => {
    const led = held[number]!.partition.led(undefined);
    if (led.kind === "leader") led.leadership.append(clientBatch(bytes), 0);
  };
  return { held, sent, stream, joining, position, progress, say, append, pass };
}

/** Describes each entry of each message as "partition: bytes", or as "partition: kind" if it has no batches. */
export function bytesOf(messages: readonly LeaderMessage[]): readonly (readonly string[])[] {
  const text = (entry: LeaderEntry) =>
    `${entry.id.partition}: ${entry.kind === "batches" ? entry.byteLength : entry.kind}`;
  return messages.map(({ entries }) => entries.map(text));
}
