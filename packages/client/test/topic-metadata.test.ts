// Merging topic metadata from stale and current brokers in any order.

import type { Outcome, TopicDescription } from "@varve/api";
import type { TopicId } from "@varve/model";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type MissingTopic, mergeTopic, type TopicMetadata } from "../src/connection/metadata/topic-metadata.ts";

const oldId = "AAAAAAAAAAAAAAAAAAAAAQ" as TopicId;

function response(
  topicId: TopicId,
  partitions: readonly (readonly [leader: number | undefined, leaderEpoch: number])[],
): Outcome<TopicDescription> {
  const described = partitions.map(([leader, leaderEpoch], partition) => ({
    partition,
    leader,
    leaderEpoch,
    replicas: [1, 2, 3],
    inSyncReplicas: [1, 2, 3],
    targetReplicas: [],
  }));
  return { kind: "ok", value: { name: "orders", topicId, partitions: described } };
}

/** The cached metadata after these responses, one second apart. */
function after(...responses: readonly Outcome<TopicDescription>[]): TopicMetadata | MissingTopic {
  let known: TopicMetadata | MissingTopic | undefined;
  responses.forEach((one, at) => {
    known = mergeTopic(known, "orders", one, at * 1_000, 3_000).topic;
  });
  return known!;
}

test("each partition keeps its newest leader in any order of responses", async () => {
  // A history of one topic: each step changes one partition, or adds one.
  const step = fc.record({
    partition: fc.nat(3),
    leader: fc.option(fc.integer({ min: 1, max: 3 }), { nil: undefined }),
  });
  await fc.assert(
    fc.property(
      fc.array(step, { minLength: 1, maxLength: 12 }),
      fc.iterator(fc.nat(), { minLength: Infinity }),
      (steps, draws) => {
        let state: (readonly [number | undefined, number])[] = [[1, 1]];
        const history = [response(oldId, state)];
        for (const { leader, partition } of steps) {
          const [before, epoch] = state[partition] ?? [undefined, 0];
          // Losing the leader needs no new epoch; getting one does.
          const next = [leader, leader === undefined && before !== undefined ? epoch : epoch + 1] as const;
          state = partition < state.length ? state.with(partition, next) : [...state, [leader, 1]];
          history.push(response(oldId, state));
        }
        const shuffled = history
          .map((one) => ({ one, at: draws.next().value! }))
          .sort((one, other) => one.at - other.at);
        const known = after(...shuffled.map(({ one }) => one));
        expect(known).toMatchObject({
          kind: "known",
          partitions: state.map(([leader, leaderEpoch]) => ({ leader, leaderEpoch })),
        });
      },
    ),
  );
});

test("a response with nothing newer reports no change", () => {
  const known = after(response(oldId, [[1, 5]])) as TopicMetadata;
  const { hasChanged, topic } = mergeTopic(known, "orders", response(oldId, [[2, 4]]), 9_000, 3_000);
  expect(hasChanged).toBe(false);
  expect((topic as TopicMetadata).partitions).toBe(known.partitions);
});

test("an authorization failure is accepted at once", () => {
  const denied: Outcome<TopicDescription> = {
    kind: "failed",
    failure: { code: "TOPIC_AUTHORIZATION_FAILED", message: "no" },
  };
  expect(after(response(oldId, [[1, 5]]), denied)).toMatchObject({
    kind: "missing",
    failure: { code: "TOPIC_AUTHORIZATION_FAILED" },
  });
});
