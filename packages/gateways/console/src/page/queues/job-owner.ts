// The queue or consumer group that jobs and dead letters belong to, and the permissions for acting on them.

import type { Need } from "../shell/permissions.ts";

export interface JobOwner {
  readonly kind: "queue" | "group";
  readonly groupId: string;
  readonly deadLetterTopic: string | null;
  /** Those that it reads. */
  readonly topics: readonly string[];
}

export function changeNeeds({ groupId }: JobOwner, topics: readonly string[]): readonly Need[] {
  return [["read", "group", groupId], ...topics.map((topic): Need => ["read", "topic", topic])];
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

/** A consumer group's dead-letter topic is not stored with it, so each request names it. */
export function topicOption({ kind, deadLetterTopic }: JobOwner): string | undefined {
  return kind === "group" ? (deadLetterTopic ?? undefined) : undefined;
}
