// The AMQP checker reports each kind of violation, and nothing that the protocol allows.

import { expect, test } from "vitest";
import { AmqpChecker, type Sent } from "./checker.ts";

const [channel, consumer] = [{}, {}];

function boundQueue() {
  const reports: string[] = [];
  const checker = new AmqpChecker((invariant, what) => reports.push(`${invariant}: ${what}`));
  const route = checker.binding("q");
  route.boundAt = checker.now();
  return { checker, route, reports };
}

test("only a message that was confirmed while the queue was bound counts as missing", () => {
  const { checker, route } = boundQueue();
  const [, confirmed, late] = [1, 2, 3].map(() => checker.sending(channel));
  checker.confirmed([confirmed!]);
  route.unbindSentAt = checker.now();
  checker.confirmed([late!]);
  expect(checker.missing(route)).toBe("q lacks message 1");
  route.finished.add(1);
  expect(checker.missing(route)).toBeUndefined();
});

test("a sole consumer's first delivery may not be late, even with the flag", () => {
  const { checker, route, reports } = boundQueue();
  route.hasSoleConsumer = true;
  checker.confirmed([1, 2].map(() => checker.sending(channel)));
  for (const id of [1, 0, 0]) checker.received(route, consumer, id, id === 0);
  checker.finish();
  expect(reports).toEqual(["E2: q first delivered message 0 after 1"]);
});

test("a flagged delivery may be late or repeated, but a first one may not", () => {
  const { checker, route, reports } = boundQueue();
  checker.confirmed([1, 2, 3].map(() => checker.sending(channel)));
  checker.received(route, consumer, 2, false);
  checker.received(route, consumer, 0, true);
  checker.received(route, consumer, 1, false);
  checker.received(route, {}, 2, false);
  checker.finish();
  expect(reports).toEqual([
    "E2: q delivered message 2 twice without the redelivered flag",
    "E2: q first delivered message 1 after 2",
  ]);
});

test("one delivery of a transaction makes the rest due, and needs a commit", () => {
  const { checker, route, reports } = boundQueue();
  const transaction: Sent[] = [];
  for (const _ of [1, 2]) checker.sending(channel, transaction);
  checker.received(route, consumer, 1, false);
  expect(reports).toEqual(["E3: q delivered message 1, which was not committed"]);
  checker.committing(transaction);
  expect(checker.missing(route)).toBeUndefined();
  checker.received(route, consumer, 1, false);
  expect(checker.missing(route)).toBe("q lacks message 0 of a transaction");
});

test("two holders conflict only if both are known to have lasted past the later start", () => {
  const { checker, reports } = boundQueue();
  const [first, second] = [checker.holding("lock"), checker.holding("lock")];
  second.untilAt = checker.now();
  checker.finish();
  expect(reports).toEqual([]);
  first.untilAt = checker.now();
  checker.finish();
  expect(reports).toEqual(["E5: two live connections had lock"]);
});
