// Reads a topic's settings for commands that also work without them.

import { type Admin, ClusterError, type ConfigEntry } from "@varve/client";

/**
 * Reads a topic's settings. Undefined if the user lacks the describe-configs permission, which read and write do
 * not imply.
 */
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
