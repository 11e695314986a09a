// Which queues with ready jobs and no worker health reports.

import { deletedQueueOwnerPrefix, temporaryQueueOwner } from "@varve/model";
import { expect, test } from "vitest";
import { UnattendedQueues } from "../../src/queues/monitoring/unattended-queues.ts";

function isReported({ groupId = "mail", owner = "", mirror = "", accepted = 1 }): boolean {
  let nowMs = 0;
  const topics = new Map([["id", { config: { "mirror.name": mirror } }]]);
  const queues = new UnattendedQueues({ clock: { monotonicMs: () => nowMs }, metadata: { image: { topics } } });
  const value = { accepted, depth: 3, delayed: 0, heldBack: 0, locked: 0, oldestAgeMs: 1, idleMs: 1 };
  queues.observe(groupId, new Map([["share.owner", owner]]), [
    { id: { topicId: "id", partition: 0 }, topicName: "mail", status: { kind: "ok", value } },
  ]);
  queues.endPass();
  nowMs += 120_000;
  return [...queues.findings()].length > 0;
}

test("a queue of the SDK is reported, and so is a gateway's that has had a consumer", () => {
  expect(isReported({})).toBe(true);
  expect(isReported({ owner: "amqp" })).toBe(true);
});

test.for([
  ["a standby's copy", { mirror: "primary" }],
  ["an MQTT session", { groupId: "mqtt.sensors" }],
  ["a durable STOMP subscription", { groupId: "stomp-subscription-1" }],
  ["a temporary queue", { owner: temporaryQueueOwner }],
  ["a deleted queue", { owner: `${deletedQueueOwnerPrefix}1` }],
  ["a gateway's queue that only parks messages", { owner: "amqp", accepted: 0 }],
])("%s is not reported", ([, queue]) => expect(isReported(queue)).toBe(false));
