// Draws the API versions of one simulated Kafka client.

import type { Random } from "@varve/sim";
import { handlers } from "@varve/transport-kafka";
import { type ApiName, recoverableErrors } from "./recoverable-errors.ts";

export type Versions = Readonly<Record<ApiName, number>>;

/** The first versions that carry a group instance id (KIP-345). */
export const staticMemberVersions: Partial<Versions> = { JoinGroup: 5, SyncGroup: 3, Heartbeat: 3, OffsetCommit: 7 };

/** Half of the clients are current. The others mix any versions that the broker serves. */
export function drawVersions(random: Random, minimums: Partial<Versions>): Versions {
  const isCurrent = random.chance(0.5);
  const drawn = {} as Record<ApiName, number>;
  for (const api of Object.keys(recoverableErrors) as ApiName[]) {
    const { schema, versions = schema.versions } = [...handlers.values()].find(
      (handler) => handler.schema.name === api,
    )!;
    drawn[api] = isCurrent ? versions.max : random.integer(minimums[api] ?? schema.versions.min, versions.max);
  }
  const needsTopicIds = drawn.Produce >= 13 || drawn.Fetch >= 13 || drawn.OffsetCommit >= 10 || drawn.OffsetFetch >= 10;
  return needsTopicIds ? { ...drawn, Metadata: Math.max(10, drawn.Metadata) } : drawn;
}

/** Whether the client fences stale leaders and detects truncation (KIP-320). */
export function usesLeaderEpochs({ Metadata, Fetch, ListOffsets }: Versions): boolean {
  return Metadata >= 9 && Fetch >= 9 && ListOffsets >= 4;
}
