// Reports the copies that a subscribed queue did not take, since their publisher gets no error.

import type { Gateway } from "@varve/gateway";
import { ThrottledLogger } from "@varve/runtime";
import type { RecentFindings } from "../recent-findings.ts";

/** Why a subscribed queue has rejected an SNS message for good. */
export type Reason =
  "deleted" | "unreadable" | "unwritable" | "policy" | "too-large" | "rejected" | "expired" | "backlog";

export interface Undelivered {
  /** The SNS topic's Varve topic. */
  readonly log: string;
  /** The subscription's key. */
  readonly subscription: string;
  /** The subscribed queue's ARN. */
  readonly endpoint: string;
  readonly reason: Reason;
  /**
   * A broker's error. It is only logged, and not shown in the cluster's health, whose readers may have no
   * permission on the queue.
   */
  readonly detail: string | undefined;
  readonly outcome: "dropped" | "dead-lettered";
}

const takeOver = "subscribe again as a user who may read the topic and write to the queue";
const texts: Readonly<Record<Reason, readonly [cause: string, remedy: string]>> = {
  deleted: ["the queue does not exist", "create the queue"],
  unreadable: ["the subscription's owner may not read the topic", takeOver],
  unwritable: ["the subscription's owner may not write to the queue", takeOver],
  policy: ["the queue's Policy denies them", "change the queue's Policy"],
  "too-large": ["they exceed the queue's MaximumMessageSize", "raise MaximumMessageSize, which includes the envelope"],
  rejected: ["the queue is full, or its topic's settings reject them", "fix the cause that the node has logged"],
  expired: ["they waited for the queue as long as the topic's retention allows", "raise the topic's retention.ms"],
  backlog: ["too many are waiting for the queue", "restore the queue"],
};
const logIntervalMs = 10_000;

/**
 * Builds the function that reports an SNS message which a queue did not get. It logs the message, adds a health
 * finding, and counts the message if it was dropped.
 */
export function undeliveredReporter(ports: Gateway["ports"], findings: RecentFindings): (copy: Undelivered) => void {
  const skipped = ports.metrics.counter({
    name: "varve_sqs_skipped_deliveries_total",
    help: "SNS messages that neither a subscription's queue nor its dead-letter queue took.",
  });
  const logger = new ThrottledLogger(ports, { intervalMs: logIntervalMs });
  return ({ log, subscription, endpoint, reason, detail, outcome }) => {
    const [cause, remedy] = texts[reason];
    const originals = reason === "expired" ? "" : `; topic ${log} has the originals until its retention ends`;
    const rest = outcome === "dropped" ? originals : "; the queue of its RedrivePolicy has the messages";
    if (outcome === "dropped") skipped.add(1);
    logger.warn(`an SNS subscription ${outcome} messages: ${cause}`, { subscription, endpoint, detail });
    findings.note(`${subscription} ${reason} ${outcome}`, 1, (total) => ({
      kind: "sns-undelivered",
      severity: "warning",
      what: `SNS subscription ${subscription} ${outcome} ${total} of its messages for ${endpoint}: ${cause}`,
      next: `${remedy}, or unsubscribe${rest}`,
      resources: [{ type: "topic", name: log }],
    }));
  };
}
