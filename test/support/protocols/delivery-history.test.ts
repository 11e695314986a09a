// The checker of the queue services' kill tests reports each kind of fault.

import { expect, test } from "vitest";
import { DeliveryHistory } from "./delivery-history.ts";

const [first, second] = [
  { body: "key 0", copyId: "a" },
  { body: "key 1", copyId: "b" },
];

test("a redelivery, and a receive that overlaps an ack, are no violations", () => {
  const history = new DeliveryHistory(true);
  history.received([first, second], 1);
  history.received([first], 2);
  history.acking([first]);
  history.confirmed(first, 4);
  history.received([first], 3);
  history.received([second], 5);
  expect(history.violations).toEqual([]);
});

test("a message is lost if only a dead consumer got it", () => {
  const history = new DeliveryHistory(true);
  history.sent.add(first.body).add(second.body);
  history.received([first], 1);
  expect(history.unacknowledged()).toEqual(["key 0", "key 1"]);
});

test("a message must not return after its first confirmed ack", () => {
  const history = new DeliveryHistory(true);
  history.confirmed(first, 1);
  history.confirmed(first, 3);
  history.received([first], 2);
  expect(history.violations).toEqual(["key 0 returned after its ack"]);
});

test("a message must not overtake one that a dead consumer holds", () => {
  const history = new DeliveryHistory(true);
  history.received([first], 1);
  history.received([second, first], 2);
  expect(history.violations).toEqual(["key 1 overtook its predecessor"]);
});

test.each([
  [true, ["key 0 was stored twice"]],
  [false, []],
])("a second copy, with deduplication %s", (isDeduplicated, violations) => {
  const history = new DeliveryHistory(isDeduplicated);
  history.received([first, { ...first, copyId: "c" }], 1);
  expect(history.violations).toEqual(violations);
});
