// Warns of the risks of a reassignment that the controller has accepted.

import type { Varve } from "@varve/client";
import { failureOf } from "@varve/model";

export interface MoveWarningOptions {
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

/** Prints the cluster's health findings about disks that reassignments are filling, or have filled. */
export async function warnOfFullDisks(
  { admin }: Varve,
  targets: readonly number[],
  { say, signal }: MoveWarningOptions,
): Promise<void> {
  const health = await admin.describeHealth({ signal }).catch((error: unknown) => ignore(error, signal));
  for (const { kind, brokerId, what, next } of health?.findings ?? [])
    if (kind === "move-fills-disk" || (kind === "disk-full" && targets.includes(brokerId)))
      say(`varve: warning: ${what}; ${next}`);
}

/** Warns if a reassignment leaves a partition with fewer replicas than `min.insync.replicas`. */
export async function warnBelowMinInSync(
  { admin }: Varve,
  topic: string,
  replicaCount: number,
  { say, signal }: MoveWarningOptions,
): Promise<void> {
  const entries = await admin.describeConfigs(topic, { signal }).catch((error: unknown) => ignore(error, signal));
  const minInSync = Number(entries?.find(({ key }) => key === "min.insync.replicas")?.value ?? 0);
  if (replicaCount >= minInSync) return;
  const brokers = replicaCount === 1 ? "1 broker" : `${replicaCount} brokers`;
  say(
    `varve: warning: ${topic} has min.insync.replicas=${minInSync}, but acks=all writes will be stored on only ${brokers}`,
  );
}

/**
 * Swallows a `ClusterError` from looking up a warning. The reassignment has started, so that must not fail the
 * command.
 */
function ignore(error: unknown, signal: AbortSignal): undefined {
  signal.throwIfAborted();
  failureOf(error);
}
