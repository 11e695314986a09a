// Notices a broker process that hangs. The kernel goes on giving it connections of the shared ports,
// and no command can restart it alone.

import { setTimeout as delay } from "node:timers/promises";
import type { BrokerLink } from "./broker-link.ts";

const intervalMs = 3_000;
/**
 * How many unanswered checks mean that a broker hangs. Checks are counted instead of time, so that a stall of the
 * whole machine blames no broker.
 */
const silentChecksMax = 10;

/** Resolves with true once the broker has been silent for about 30 s, or with false when the link closes. */
export async function watchForHang(
  link: Pick<BrokerLink, "probe" | "isClosed">,
  wait: () => Promise<unknown> = () => delay(intervalMs, undefined, { ref: false }),
): Promise<boolean> {
  for (let silentChecks = 0; silentChecks < silentChecksMax;) {
    await wait();
    if (link.isClosed) return false;
    silentChecks = (await link.probe("liveness")).kind === "silent" ? silentChecks + 1 : 0;
  }
  return !link.isClosed;
}
