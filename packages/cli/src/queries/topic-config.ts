// Reads a topic's settings for commands that also work without them.

import type { Admin, ConfigEntry } from "@varve/client";
import { ignoring } from "@varve/model";

/**
 * Reads a topic's settings. Undefined if the user lacks the describe-configs permission, which read and write do
 * not imply.
 */
export async function visibleConfig(
  admin: Admin,
  topic: string,
  signal: AbortSignal,
): Promise<readonly ConfigEntry[] | undefined> {
  return admin.describeConfigs(topic, { signal }).catch(ignoring("TOPIC_AUTHORIZATION_FAILED"));
}
