// Has the cluster decommission an extra broker that the `brokers` setting no longer covers. The
// controller stores the plan and verifies each move, so a crash at any point only delays it.

import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { failureOf } from "@varve/model";
import type { ServingBroker } from "@varve/server";
import type { Assignment } from "../protocol.ts";

/**
 * The marker file of a broker that is decommissioning itself because its node now runs fewer brokers. The file
 * tells that apart from an operator's decommission, after which a broker stays out.
 */
const markerFile = "retiring";
const pollMs = 100;
const backoffMs = 2_000;
/**
 * How often a broker's request to be decommissioned may be rejected before it warns. While the node's brokers
 * start, their partitions have no leaders, which is normal.
 */
const quietRejectionsMax = 10;
/** How many rejections of a decommission pass between warnings, which makes about one a minute. */
const rejectionsPerWarning = 30;
/** How many polls a broker that has been removed from the cluster may take to delete its last replicas. */
const deletionPollsMax = 100;

/**
 * Decommissions this broker if the node's `brokers` setting no longer covers it.
 * @returns true once the cluster has removed the broker; false if it stays.
 * @throws the signal's reason.
 */
export async function retireIfSurplus(
  { config, surplus }: Assignment,
  serving: ServingBroker,
  signal: AbortSignal,
): Promise<boolean> {
  const { broker, logs, logger } = serving;
  const brokerId = config["node.id"];
  const marker = join(config["data.dir"], markerFile);
  const isSurplus = surplus.includes(brokerId);
  if (!isSurplus && !existsSync(marker)) return false;
  if (isSurplus) {
    await writeFile(marker, "");
    logger.info("moving the partitions off this surplus broker; see `varve cluster balance --status`");
  }
  let rejections = 0;
  while (broker.image.retiredBrokers.get(brokerId)?.incarnation !== broker.incarnation) {
    const plan = broker.image.balancePlan;
    if (plan?.state === "running" && plan.goal === "decommission" && plan.leaving.includes(brokerId)) {
      await delay(pollMs, undefined, { signal });
    } else if (isSurplus) {
      const reason = await requestDecommission(surplus, serving, signal);
      rejections = reason === undefined ? 0 : rejections + 1;
      if (rejections % rejectionsPerWarning === quietRejectionsMax)
        logger.warn("this surplus broker cannot leave yet", { reason });
      await delay(reason === undefined ? pollMs : backoffMs, undefined, { signal });
    } else {
      await rm(marker);
      return false;
    }
  }
  for (let polls = 0; polls < deletionPollsMax && [...logs.logs()].length > 0; polls += 1)
    await delay(pollMs, undefined, { signal });
  return true;
}

/**
 * Asks the cluster to decommission all of the node's surplus brokers at once, so that none takes over the
 * partitions of another.
 * @returns why it failed.
 */
async function requestDecommission(
  surplus: Assignment["surplus"],
  { broker }: ServingBroker,
  signal: AbortSignal,
): Promise<string | undefined> {
  const decommission = surplus.filter((id) => broker.image.brokers.has(id));
  // An empty list would ask for a balance.
  if (decommission.length === 0) return "it is not registered";
  const request = { decommission, validateOnly: false, throttleBytesPerSecond: undefined, allowsSharedDomains: false };
  try {
    await broker.api(0).balanceCluster(request, signal);
    return undefined;
  } catch (error) {
    signal.throwIfAborted();
    return failureOf(error).message;
  }
}
