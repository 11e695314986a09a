// Finds the logs of a topic, and those that may be stalled, without a scan of all logs.

import type { TopicId } from "@varve/model";
import type { JournaledLog } from "../partition-log/journaled-log.ts";

export class LogIndex {
  readonly #byTopic = new Map<TopicId, Set<JournaledLog>>();
  readonly #busy = new Set<JournaledLog>();

  add(log: JournaledLog): void {
    const { topicId } = log.id;
    this.#byTopic.set(topicId, (this.#byTopic.get(topicId) ?? new Set<JournaledLog>()).add(log));
  }

  delete(log: JournaledLog): void {
    const logs = this.#byTopic.get(log.id.topicId);
    logs?.delete(log);
    if (logs?.size === 0) this.#byTopic.delete(log.id.topicId);
    this.#busy.delete(log);
  }

  ofTopic(topicId: TopicId): Iterable<JournaledLog> {
    return this.#byTopic.get(topicId) ?? [];
  }

  markBusy(log: JournaledLog): void {
    this.#busy.add(log);
  }

  /**
   * The logs that may be stalled, because they have started or are still running disk work. See
   * `LogStore.takeBusy`.
   */
  takeBusy(): readonly JournaledLog[] {
    const logs = [...this.#busy];
    for (const log of logs) if (!log.isBusy) this.#busy.delete(log);
    return logs;
  }
}
