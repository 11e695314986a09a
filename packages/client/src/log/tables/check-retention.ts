// Rejects a table's topic if the cluster's default retention would delete its rows.

import { toFailure } from "@varve/model";
import { invalidConfig } from "../../base/errors/state-errors.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { TopicAdmin } from "../admin/topic-admin.ts";

/**
 * Checks that a topic keeps its rows, or that its owner has chosen when they expire.
 * @throws {ClusterError} INVALID_CONFIG, UNKNOWN_TOPIC_OR_PARTITION
 */
export async function checkTableRetention(context: ClientContext, name: string, signal?: AbortSignal): Promise<void> {
  const { recordLimits } = await context.metadata.resolveFresh(name, signal);
  if (!(recordLimits?.expiresByDefault ?? (await expiresByConfig(context, name, signal)))) return;
  const problem = `the cluster's default retention deletes old records of ${name}, so its table would lose rows`;
  const remedy = `run \`varve topic alter ${name} --set cleanup.policy=compact\``;
  throw invalidConfig(`${problem}; ${remedy}, or set the topic's retention.ms if rows should expire`);
}

/** A broker of 0.5.0 tells this only in the topic's settings. False if the user may not read those. */
async function expiresByConfig(context: ClientContext, name: string, signal?: AbortSignal): Promise<boolean> {
  try {
    const entries = await new TopicAdmin(context).describeConfigs(name, { signal });
    const [policy, age] = ["cleanup.policy", "retention.ms"].map((one) => entries.find(({ key }) => key === one)!);
    return policy!.value.includes("delete") && !age!.isSet && Number(age!.value) >= 0;
  } catch (error) {
    if (toFailure(error).code !== "TOPIC_AUTHORIZATION_FAILED") throw error;
    return false;
  }
}
