// Reads a topic's settings for commands that also work without them.

import { type Admin, ClusterError, type ConfigEntry } from "@varve/client";

/** Undefined if the user lacks describe-configs, which read and write do not imply. */
export async function visibleConfig(
  admin: Admin,
  topic: string,
  signal: AbortSignal,
): Promise<readonly ConfigEntry[] | undefined> {
  try {
    return await admin.describeConfigs(topic, { signal });
  } catch (error) {
    if (error instanceof ClusterError && error.code === "TOPIC_AUTHORIZATION_FAILED") return undefined;
    throw error;
  }
}
