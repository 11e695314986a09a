// Receipts and held jobs carry the leader epoch of their delivery back to the broker.

import { expect, test } from "vitest";
import { acknowledgeAll, HeldJob } from "../src/queues/held-job.ts";
import { decodeReceipt, encodeReceipt } from "../src/queues/receipts.ts";

const id = { topicId: `B${"A".repeat(21)}`, partition: 0 };
const location = { topic: "mail", ...id, offset: 5, memberId: "M".repeat(22), deliveryCount: 1 };

test("an HTTP receipt holds its epoch, and one without an epoch is still read", () => {
  const delivered = { ...location, leaderEpoch: 0 };
  expect(decodeReceipt(encodeReceipt(delivered), 0)).toEqual(delivered);
  expect(decodeReceipt(btoa(`mail ${id.topicId} 0 5 ${location.memberId} 1`).replaceAll("=", ""), 0)).toEqual(location);
});

test("held jobs of different epochs are acknowledged in separate ranges", async () => {
  const sent = [];
  const acknowledge = async ({ acknowledgements }) => {
    sent.push(...acknowledgements);
    return acknowledgements.map(() => ({ kind: "ok" }));
  };
  const accept = { kind: "accept" };
  const jobs = [0, 0, 10_000].map((epoch, offset) => new HeldJob(id, offset, 1, epoch));
  await acknowledgeAll({ subscription: { acknowledge }, actionOf: () => accept, done() {} }, jobs);
  expect(sent).toMatchObject([
    { lastOffset: 1, leaderEpoch: 0 },
    { lastOffset: 2, leaderEpoch: 10_000 },
  ]);
});
