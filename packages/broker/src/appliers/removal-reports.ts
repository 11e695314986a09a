// Confirms to the controller, with retries, that a deleted topic's local logs are gone. The
// controller tracks the topic until then.

import type { ControllerApi } from "@varve/api";
import { failureOf, type NodeId, type TopicId } from "@varve/model";
import { type Clock, type Logger, sleep } from "@varve/runtime";

/** The delay between retries. */
export const reportIntervalMs = 5_000;
/** Topics in one request. */
export const reportedTopicsMax = 1_000;

export interface RemovalReportsParts {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly link: Pick<ControllerApi, "confirmRemoval">;
  /** Aborts when the broker closes. Unsent reports are sent after the next start. */
  readonly life: AbortSignal;
}

export class RemovalReports {
  readonly #parts: RemovalReportsParts;
  /** Bounded by the deleted topics in the metadata. */
  readonly #untold = new Set<TopicId>();
  #isTelling = false;

  constructor(parts: RemovalReportsParts) {
    this.#parts = parts;
  }

  add(topicIds: readonly TopicId[]): void {
    for (const topicId of topicIds) this.#untold.add(topicId);
    if (!this.#isTelling) void this.#tell();
  }

  async #tell(): Promise<void> {
    const { nodeId, clock, logger, link, life } = this.#parts;
    this.#isTelling = true;
    while (this.#untold.size > 0 && !life.aborted) {
      const topicIds = [...this.#untold].slice(0, reportedTopicsMax);
      try {
        await link.confirmRemoval(nodeId, topicIds, life);
        for (const topicId of topicIds) this.#untold.delete(topicId);
      } catch (error) {
        const { code, message } = failureOf(error);
        if (life.aborted) return;
        logger.info("the controller was not told that removed topics are gone; it is told again", { code, reason: message });
        await sleep(clock, reportIntervalMs, life).catch(() => {});
      }
    }
    this.#isTelling = false;
  }
}
