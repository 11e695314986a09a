// The receipts of named queues, whose text released nodes also write and read.

import { expect, test } from "vitest";
import { decodeReceipt, encodeReceipts } from "../src/named-queues/receipts.ts";

const queueId = "0123456789abcdef";
const [ann, bob] = ["A".repeat(21), "B".repeat(21)].map((text) => `${text}-`);

test("receipts keep their released layout, whatever their neighbours", () => {
  const locations = [
    { memberId: ann, partition: 0, offset: 35, deliveryCount: 1 },
    { memberId: ann, partition: 0, offset: 36, deliveryCount: 40 },
    { memberId: ann, partition: 37, offset: 0, deliveryCount: 40 },
    { memberId: bob, partition: 37, offset: 36 ** 10 - 1, deliveryCount: 1 },
  ];
  const jobs = locations.map((location) => ({ location }));
  const texts = [`${ann}0-z-1`, `${ann}0-10-14`, `${ann}11-0-14`, `${bob}11-zzzzzzzzzz-1`].map((end) => queueId + end);
  expect(encodeReceipts(queueId, jobs)).toEqual(texts);
  expect(texts.map(decodeReceipt)).toEqual(locations.map((location) => ({ ...location, queueId })));
});

test.each(["", "0", "0-1", "0-1-", "-1-1", "0--1", "0-1-0", "0-1-01", "0-1-1-1", "0-A-1", "000000-1-1", "0-1-10000"])(
  "a text that ends in %j is no receipt",
  (end) => expect(decodeReceipt(`${queueId}${ann}${end}`)).toBeUndefined(),
);

test.each(["", queueId, `${queueId.toUpperCase()}${ann}0-1-1`, `${queueId}${"!".repeat(22)}0-1-1`])(
  "%j is no receipt",
  (text) => expect(decodeReceipt(text)).toBeUndefined(),
);
