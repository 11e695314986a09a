// The call that carries ticks between brokers. The SDK's tests cover the round trips of the Schedules service.

import { expect, test } from "vitest";
import { topicId } from "./rig.ts";
import { inPeersWorld } from "./simulated-peers.ts";

test.each([
  { kind: "ok", value: 2 ** 40 },
  { kind: "failed", failure: { code: "UNKNOWN_PRODUCER_ID", message: "evicted" } },
])("appendTicks arrives, and returns an outcome that is $kind", (outcome) =>
  inPeersWorld(async ({ world, node, peer }) => {
    const ticks = { id: { topicId, partition: 3 }, batch: Uint8Array.of(1, 2), isRetry: true };
    const received: unknown[] = [];
    node.queues.appendTicks = async (request: unknown) => {
      received.push(request);
      return outcome;
    };
    expect(await world.run(peer.node.queues.appendTicks(ticks, new AbortController().signal))).toEqual(outcome);
    expect(received).toEqual([ticks]);
  }),
);
