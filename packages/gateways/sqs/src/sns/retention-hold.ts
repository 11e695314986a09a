// Extends the retention of an SNS topic's log while copies wait for a queue, since they are read back from it.

import type { ProtocolContext } from "@varve/gateway";
import { gatewayNodePrincipal } from "@varve/security";
import { sqsErrorOf } from "../errors.ts";
import { snsHeldRetentionMs, snsRetentionMs } from "../limits.ts";
import { type Pending, waitedMs } from "./outbox.ts";

/**
 * How long an SNS message awaits delivery to a queue before its topic's retention is extended. Most wait only for
 * a leader's election, which should change no setting.
 */
const holdAfterMs = 60_000;

/**
 * Extends the retention of SNS topics whose messages await delivery to a queue, and restores it afterwards. A
 * retention that an operator has chosen stays as it is.
 * @param firsts the oldest undelivered publish of every subscription that has any.
 */
export async function holdRetention(
  { gateway, broker }: ProtocolContext,
  firsts: readonly Pending[],
  signal: AbortSignal,
): Promise<void> {
  const late = new Set(firsts.filter((one) => waitedMs(one, gateway.ports.clock) >= holdAfterMs).map(({ log }) => log));
  for (const log of [...broker.topicNames()].filter((name) => name.startsWith("sns"))) {
    const [fromMs, toMs] = late.has(log) ? [snsRetentionMs, snsHeldRetentionMs] : [snsHeldRetentionMs, snsRetentionMs];
    if (gateway.topicOf(log)?.config["retention.ms"] !== fromMs) continue;
    using lease = await gateway.acquire(gatewayNodePrincipal("sqs"), signal);
    // The next call repeats a failed change, and the other topics must not wait for it.
    await lease.varve.admin.alterConfigs(log, { set: { "retention.ms": toMs } }, { signal }).catch((error) => {
      const reason = sqsErrorOf(error).message;
      if (!signal.aborted) gateway.ports.logger.warn("cannot change an SNS topic's retention", { topic: log, reason });
    });
  }
}
