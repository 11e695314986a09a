// The topics that are briefly taken from their groups' members. Nothing is stored, so a client that dies or a change of
// coordinator gives them back.

import { type WithholdTopicRequest, withholdMsMax } from "@varve/api";
import type { TopicId } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";

export class WithheldTopics {
  readonly #clock: Clock;
  readonly #onChange: (groupId: string) => void;
  readonly #byGroup = new Map<string, { readonly topicId: TopicId; readonly timer: Timer }>();

  constructor(clock: Clock, closed: AbortSignal, onChange: (groupId: string) => void) {
    this.#clock = clock;
    this.#onChange = onChange;
    closed.addEventListener("abort", () => {
      for (const { timer } of this.#byGroup.values()) timer.cancel();
    });
  }

  topicOf(groupId: string): TopicId | undefined {
    return this.#byGroup.get(groupId)?.topicId;
  }

  set(request: WithholdTopicRequest): void {
    const { groupId, topicId, durationMs } = request;
    const before = this.topicOf(groupId);
    // Two callers must not take turns at withholding their topics, or neither would see its own released.
    if (durationMs === undefined || (before !== undefined && before !== topicId)) return;
    this.#byGroup.get(groupId)?.timer.cancel();
    this.#byGroup.delete(groupId);
    if (durationMs > 0) {
      const timer = this.#clock.setTimer(Math.min(durationMs, withholdMsMax), () =>
        this.set({ ...request, durationMs: 0 }),
      );
      this.#byGroup.set(groupId, { topicId, timer });
    }
    if (this.topicOf(groupId) !== before) this.#onChange(groupId);
  }
}
