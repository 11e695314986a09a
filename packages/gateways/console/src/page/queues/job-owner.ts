// The queue or consumer group that jobs and dead letters belong to, and the permissions for acting on them.

import type { Need } from "../shell/permissions.ts";

export interface JobOwner {
  readonly kind: "queue" | "group";
  readonly groupId: string;
  readonly deadLetterTopic: string | null;
  /** The topics that the queue or consumer group reads. */
  readonly topics: readonly string[];
}

export function changeNeeds({ groupId }: JobOwner, topics: readonly string[]): readonly Need[] {
  return [["read", "group", groupId], ...topics.map((topic): Need => ["read", "topic", topic])];
}

export function listNeeds({ groupId, deadLetterTopic }: JobOwner): readonly Need[] {
  return [
    ["read", "topic", deadLetterTopic ?? undefined],
    ["describe", "group", `${groupId}.redrive`],
  ];
}

export function discardNeeds({ groupId, deadLetterTopic }: JobOwner): readonly Need[] {
  return [
    ["read", "group", `${groupId}.redrive`],
    ["read", "topic", deadLetterTopic ?? undefined],
  ];
}

export function redriveNeeds(owner: JobOwner, topics: readonly string[]): readonly Need[] {
  return [...discardNeeds(owner), ...topics.map((topic): Need => ["write", "topic", topic])];
}

/** Returns the dead-letter topic to name in a request. A consumer group, unlike a queue, does not store its topic. */
export function topicOption({ kind, deadLetterTopic }: JobOwner): string | undefined {
  return kind === "group" ? (deadLetterTopic ?? undefined) : undefined;
}
