// Confirms to the controller, with retries, that a deleted topic's local logs are gone. The
// controller tracks the topic until then.

import type { ControllerApi } from "@varve/api";
import { failureOf, type NodeId, type TopicId } from "@varve/model";
import { type Clock, type Logger, sleep } from "@varve/runtime";

/** The delay before a failed report of removed topics is sent to the controller again. */
export const reportIntervalMs = 5_000;
/** The most removed topics that one request reports to the controller. */
export const reportedTopicsMax = 1_000;

export interface RemovalReportsOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly link: Pick<ControllerApi, "confirmRemoval">;
  /** Aborts when the broker closes. Topic deletions that were not yet confirmed are confirmed after the next start. */
  readonly closeSignal: AbortSignal;
}

export class RemovalReports {
  readonly #options: RemovalReportsOptions;
  /** The deleted topics whose local removal the controller has yet to acknowledge. The metadata bounds their number. */
  readonly #unreported = new Set<TopicId>();
  #isSending = false;

  constructor(options: RemovalReportsOptions) {
    this.#options = options;
  }

  add(topicIds: readonly TopicId[]): void {
    for (const topicId of topicIds) this.#unreported.add(topicId);
    if (!this.#isSending) void this.#send();
  }

  async #send(): Promise<void> {
    const { nodeId, clock, logger, link, closeSignal } = this.#options;
    this.#isSending = true;
    while (this.#unreported.size > 0 && !closeSignal.aborted) {
      const topicIds = [...this.#unreported].slice(0, reportedTopicsMax);
      try {
        await link.confirmRemoval(nodeId, topicIds, closeSignal);
        for (const topicId of topicIds) this.#unreported.delete(topicId);
      } catch (error) {
        const { code, message } = failureOf(error);
        if (closeSignal.aborted) return;
        logger.info("failed to confirm topic deletion to the controller; retrying", { code, reason: message });
        await sleep(clock, reportIntervalMs, closeSignal).catch(() => {});
      }
    }
    this.#isSending = false;
  }
}
