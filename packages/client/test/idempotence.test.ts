// Under any stream or leader fault, the idempotent producer stores records in order and at most
// once, and reports true outcomes. See docs/decisions/0008-idempotent-producer.md.

import type { TopicId } from "@varve/model";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { conservingEpochMin, producerEpochMax, SequenceRun } from "../src/log/producer/idempotence.ts";
import type { PendingBatch } from "../src/log/producer/pending-batch.ts";
import { disorder, type LeaderMood, numbersIn, QueueDriver, violation } from "./queue-driver.ts";

const moods = fc.constantFrom<LeaderMood>(
  "store",
  "store",
  "store",
  "store",
  "throttle",
  "evicted",
  "too-large",
  "store-late",
  "fail-stored",
  "fail-unstored",
);

const step = fc.oneof(
  { weight: 6, arbitrary: fc.record({ act: fc.constant("send" as const), count: fc.integer({ min: 1, max: 6 }) }) },
  { weight: 8, arbitrary: fc.record({ act: fc.constant("pump" as const) }) },
  { weight: 10, arbitrary: fc.record({ act: fc.constant("read" as const), which: fc.nat(4), mood: moods }) },
  { weight: 8, arbitrary: fc.record({ act: fc.constant("answer" as const), which: fc.nat(4) }) },
  { weight: 2, arbitrary: fc.record({ act: fc.constant("cut" as const), isEmptied: fc.boolean() }) },
  {
    weight: 2,
    arbitrary: fc.record({ act: fc.constant("move" as const), isElsewhere: fc.boolean(), batches: fc.nat(3) }),
  },
  { weight: 1, arbitrary: fc.record({ act: fc.constant("lose" as const), batches: fc.integer({ min: 0, max: 4 }) }) },
  {
    weight: 3,
    arbitrary: fc.record({ act: fc.constant("pass" as const), milliseconds: fc.constantFrom(1, 15, 120, 400, 1_100) }),
  },
);
type Step = typeof step extends fc.Arbitrary<infer S> ? S : never;

/** @param mayLose the log may lose batches that it has acknowledged. */
function play(driver: QueueDriver, steps: readonly Step[], mayLose: boolean): void {
  for (const one of steps) act(driver, one, mayLose);
  driver.heal();
}

function act(driver: QueueDriver, one: Step, mayLose: boolean): void {
  switch (one.act) {
    case "send":
      for (let count = 0; count < one.count; count += 1) driver.send();
      break;
    case "pump":
      driver.pump();
      break;
    case "read":
      driver.leaderReads(one.which, one.mood);
      break;
    case "answer":
      driver.responseArrives(one.which);
      break;
    case "cut":
      driver.cut(one.isEmptied);
      break;
    case "move":
      driver.move(one.isElsewhere, mayLose ? one.batches : 0);
      break;
    case "lose":
      if (mayLose) driver.loseTail(one.batches);
      break;
    case "pass":
      driver.pass(one.milliseconds);
      break;
  }
}

const steps = fc.array(step, { minLength: 20, maxLength: 150, size: "max" });
const firstEpochs = fc.constantFrom(0, conservingEpochMin);
const runs = Number(process.env.VARVE_PROPERTY_RUNS ?? 1_000);

test("with stopOnError, any faults leave a prefix of the records in the log", async () => {
  await fc.assert(
    fc.property(steps, firstEpochs, (played, firstEpoch) => {
      const driver = new QueueDriver({ firstEpoch, stopOnError: true });
      play(driver, played, false);
      expect(violation(driver)).toBeUndefined();
      expect(numbersIn(driver)).toEqual([...driver.values.keys()]);
    }),
    { numRuns: runs },
  );
});

test("any faults leave the records in order, without duplicates, and with true outcomes", async () => {
  await fc.assert(
    fc.property(steps, firstEpochs, (played, firstEpoch) => {
      const driver = new QueueDriver({ firstEpoch });
      play(driver, played, false);
      expect(violation(driver)).toBeUndefined();
      expect(driver.failure).toBeUndefined();
    }),
    { numRuns: runs },
  );
});

/** Of these no record is lost, and none has a reason to fail. */
const harmless = fc.oneof(
  { weight: 10, arbitrary: step },
  { weight: 1, arbitrary: fc.record({ act: fc.constant("starve" as const), count: fc.integer({ min: 1, max: 12 }) }) },
);
const passingMoods: readonly LeaderMood[] = ["store", "throttle", "store-late"];

test("if every record is eventually stored, every send succeeds", async () => {
  await fc.assert(
    fc.property(fc.array(harmless, { minLength: 20, maxLength: 150, size: "max" }), (played) => {
      const driver = new QueueDriver({ deliveryTimeoutMs: 1_000_000 });
      for (const one of played) {
        if (one.act === "starve") driver.starveOldest(one.count);
        else if (one.act !== "read" || passingMoods.includes(one.mood)) act(driver, one, false);
      }
      driver.heal();
      expect([...driver.outcomes.values()].filter(({ error }) => error !== undefined)).toEqual([]);
      expect(violation(driver)).toBeUndefined();
    }),
    { numRuns: runs },
  );
});

test.each(["all", "leader"] as const)(
  "a log that loses what it has acknowledged gets no record twice or out of order, with acks %s",
  async (acks) => {
    await fc.assert(
      fc.property(steps, firstEpochs, (played, firstEpoch) => {
        const driver = new QueueDriver({ acks, firstEpoch });
        play(driver, played, true);
        expect(disorder(driver)).toBeUndefined();
        expect(driver.failure).toBeUndefined();
      }),
      { numRuns: runs },
    );
  },
);

test("a non-idempotent producer keeps order, apart from duplicates", async () => {
  await fc.assert(
    fc.property(steps, (played) => {
      const driver = new QueueDriver({ isIdempotent: false });
      // No late deliveries: without sequence numbers, a broker cannot recognize an old attempt.
      play(
        driver,
        played.map((one) => (one.act === "cut" || one.act === "move" ? { act: "cut", isEmptied: true } : one)),
        false,
      );
      const numbers = numbersIn(driver);
      expect([...new Set(numbers)]).toEqual([...new Set(numbers)].sort((one, other) => one - other));
    }),
    { numRuns: runs },
  );
});

/** One acknowledged record, then `count` in batches of their own, in flight. */
function inFlight(driver: QueueDriver, count: number): void {
  driver.send();
  driver.pump();
  driver.leaderReads(0, "store");
  driver.responseArrives(0);
  for (let at = 0; at < count; at += 1) {
    driver.send();
    driver.pump();
  }
}

test("resequencing a batch after a rejected one fences its old attempt", () => {
  const driver = new QueueDriver();
  inFlight(driver, 3);
  driver.leaderReads(0, "too-large");
  driver.responseArrives(0);
  driver.cut(false);
  driver.pass(200);
  driver.pump();
  driver.leaderReads(1, "store");
  driver.responseArrives(0);
  // The old attempts of v2 and v3 come late, between the new ones.
  driver.leaderReads(0, "store");
  driver.leaderReads(0, "store");
  driver.heal();
  expect(numbersIn(driver)).toEqual([0, 2, 3]);
  expect(driver.outcomes.get("v1")?.error).toMatchObject({ code: "MESSAGE_TOO_LARGE", outcome: "refused" });
});

test("until a partition has acknowledged something only one batch is in flight", () => {
  const driver = new QueueDriver();
  for (let at = 0; at < 5; at += 1) {
    driver.send();
    driver.pump();
  }
  // A leader without producer state accepts any first sequence, so v1 could be stored before v0.
  driver.leaderReads(0, "throttle");
  driver.leaderReads(0, "store");
  driver.responseArrives(0);
  driver.heal();
  expect(numbersIn(driver)).toEqual([0, 1, 2, 3, 4]);
});

test("five batches are in flight once the partition has acknowledged one", () => {
  const driver = new QueueDriver();
  inFlight(driver, 8);
  for (let at = 0; at < 5; at += 1) driver.leaderReads(0, "store");
  expect(numbersIn(driver)).toEqual([0, 1, 2, 3, 4, 5]);
  driver.leaderReads(0, "store");
  expect(numbersIn(driver).length).toBe(6);
  driver.heal();
  expect(numbersIn(driver)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8]);
});

test("a batch with a delayed ack is still deduplicated, however many later ones were acked", () => {
  const driver = new QueueDriver();
  inFlight(driver, 5);
  for (let at = 0; at < 5; at += 1) driver.leaderReads(0, "store");
  // Deliver every response but the first.
  for (let at = 0; at < 12; at += 1) {
    driver.responseArrives(1);
    driver.send();
    driver.pump();
    driver.leaderReads(0, "store");
  }
  driver.cut(false);
  driver.heal();
  expect([...driver.outcomes.values()].filter(({ error }) => error !== undefined)).toEqual([]);
  expect(driver.outcomes.size).toBe(driver.sent);
});

test("an in-doubt batch fails as unknown, and later batches proceed", () => {
  const driver = new QueueDriver();
  inFlight(driver, 2);
  driver.leaderReads(0, "fail-stored");
  driver.leaderReads(0, "store");
  driver.responseArrives(0);
  driver.responseArrives(0);
  driver.send();
  driver.heal();
  expect(driver.outcomes.get("v1")?.error).toMatchObject({ code: "UNKNOWN_SERVER_ERROR", outcome: "unknown" });
  expect(numbersIn(driver)).toEqual([0, 1, 2, 3]);
});

test("on timeout, a sent record fails as unknown and an unsent one as refused", () => {
  const driver = new QueueDriver();
  driver.send();
  driver.pump();
  driver.send();
  driver.pass(1_100);
  expect(driver.outcomes.get("v0")?.error).toMatchObject({ code: "REQUEST_TIMED_OUT", outcome: "unknown" });
  expect(driver.outcomes.get("v1")?.error).toMatchObject({ code: "REQUEST_TIMED_OUT", outcome: "refused" });
});

test("loss of acked records is reported with acks all, and tolerated with acks leader", () => {
  for (const acks of ["all", "leader"] as const) {
    const driver = new QueueDriver({ acks });
    for (let at = 0; at < 3; at += 1) {
      driver.send();
      driver.heal();
    }
    driver.loseTail(1);
    driver.send();
    driver.send();
    driver.heal();
    driver.send();
    driver.heal();
    expect(numbersIn(driver)).toEqual(acks === "all" ? [0, 1, 5] : [0, 1, 3, 4, 5]);
    if (acks === "all")
      expect(driver.outcomes.get("v3")?.error).toMatchObject({
        code: "OUT_OF_ORDER_SEQUENCE_NUMBER",
        outcome: "refused",
      });
  }
});

test.each([
  { between: "nothing", interrupt: () => {} },
  { between: "a new epoch", interrupt: (driver: QueueDriver) => unanswered(driver, 1) },
])("loss of a batch with acks all is reported after $between and a batch with acks leader", ({ interrupt }) => {
  const driver = new QueueDriver({ acks: "leader" });
  const store = (acks: "leader" | "all") => {
    driver.send(acks);
    driver.heal();
  };
  store("leader");
  store("all");
  interrupt(driver);
  store("leader");
  driver.loseTail(driver.partition.batches.length - 1);
  store("leader");
  expect(numbersIn(driver)).toEqual([0]);
  expect(driver.outcomes.get(`v${driver.sent - 1}`)?.error).toMatchObject({ code: "OUT_OF_ORDER_SEQUENCE_NUMBER" });
});

test.each([false, true])(
  "after an eviction a batch is resent only if it cannot have been stored (in doubt: %s)",
  (isInDoubt) => {
    const driver = new QueueDriver();
    inFlight(driver, 1);
    if (isInDoubt) {
      driver.leaderReads(0, "store-late");
      driver.responseArrives(0);
      driver.pass(400);
      driver.pump();
    }
    driver.leaderReads(0, "evicted");
    driver.responseArrives(0);
    driver.send();
    driver.heal();
    expect(numbersIn(driver)).toEqual([0, 1, 2]);
    expect(driver.outcomes.get("v1")?.error?.outcome).toBe(isInDoubt ? "unknown" : undefined);
  },
);

test("after an election only one batch is in flight, even to a former leader", () => {
  const driver = new QueueDriver({ acks: "leader" });
  inFlight(driver, 0);
  driver.move(false, 1);
  for (let at = 0; at < 2; at += 1) {
    driver.send();
    driver.pump();
  }
  driver.leaderReads(0, "throttle");
  driver.leaderReads(0, "store");
  driver.responseArrives(0);
  driver.heal();
  expect(numbersIn(driver)).toEqual([1, 2]);
});

test("unacked batches keep their sequences at the new leader, and late responses are ignored", () => {
  const driver = new QueueDriver();
  inFlight(driver, 3);
  driver.move(true, 0);
  driver.pump();
  // The old leader permanently rejects a batch that the new one stores.
  driver.leaderReads(0, "too-large");
  driver.responseArrives(0);
  driver.heal();
  expect(numbersIn(driver)).toEqual([0, 1, 2, 3]);
  expect([...driver.outcomes.values()].map(({ receipt }) => receipt?.offset)).toEqual([0, 1, 2, 3]);
});

test("returning to an earlier topic id causes no false duplicates", () => {
  const driver = new QueueDriver();
  const { log } = driver;
  for (const present of [log, "AAAAAAAAAAAAAAAAAAAAAg" as TopicId, log]) {
    driver.log = present;
    for (let at = 0; at < 2; at += 1) {
      driver.send();
      driver.heal();
    }
  }
  expect(numbersIn(driver)).toEqual([0, 1, 2, 3, 4, 5]);
});

test("bytes that a stream may still send are never modified", () => {
  for (const isOtherLog of [false, true]) {
    const driver = new QueueDriver();
    inFlight(driver, 5);
    const lent = driver.underWay.map((bytes) => ({ bytes, before: bytes.slice() }));
    driver.move(true, 0);
    // The batches are either resequenced, or acked so that their buffers could be recycled.
    if (isOtherLog) driver.log = "AAAAAAAAAAAAAAAAAAAAAg" as TopicId;
    for (let at = 0; at < 12; at += 1) {
      driver.send();
      driver.pump();
      driver.leaderReads(1, "store");
      driver.responseArrives(0);
    }
    expect(lent.length).toBe(5);
    for (const { before, bytes } of lent) expect(bytes).toEqual(before);
  }
});

/** Sends batches one by one and lets each expire without a response. They may still arrive. */
function unanswered(driver: QueueDriver, count: number): void {
  for (let at = 0; at < count; at += 1) {
    driver.send();
    driver.pump();
    driver.pass(1_100);
  }
}

test("a producer outlasts an outage of more batches than it has epochs", () => {
  const driver = new QueueDriver({ firstEpoch: producerEpochMax - 10 });
  inFlight(driver, 0);
  unanswered(driver, 100);
  expect(driver.failure).toBeUndefined();
  driver.cut(true);
  driver.send();
  driver.heal();
  expect(numbersIn(driver)).toEqual([0, 101]);
});

test.each([0, 1, 2, 3])(
  "when conserving epochs, %i of three in-doubt batches arrive in time and the rest are fenced",
  (count) => {
    const driver = new QueueDriver({ firstEpoch: conservingEpochMin });
    inFlight(driver, 0);
    unanswered(driver, 3);
    driver.cut(false);
    for (let at = 0; at < count; at += 1) driver.leaderReads(0, "store");
    driver.send();
    for (let attempt = 0; attempt < 2; attempt += 1) {
      driver.pump();
      driver.leaderReads(1, "store");
      driver.responseArrives(0);
    }
    driver.heal();
    expect(numbersIn(driver)).toEqual([0, ...[1, 2, 3].slice(0, count), 4]);
    expect(violation(driver)).toBeUndefined();
  },
);

test("a producer that reports no loss stores its next record after the log has lost its tail", () => {
  const driver = new QueueDriver({ reportLoss: false, stopOnError: true });
  for (let at = 0; at < 3; at += 1) {
    if (at === 2) driver.loseTail(1);
    driver.send();
    driver.heal();
  }
  expect(numbersIn(driver)).toEqual([0, 2]);
});

test("loss of a batch acked after in-doubt ones is reported", () => {
  const driver = new QueueDriver({ firstEpoch: conservingEpochMin });
  unanswered(driver, 1);
  driver.send();
  driver.heal();
  driver.loseTail(1);
  driver.send();
  driver.heal();
  expect(driver.outcomes.get("v2")?.error).toMatchObject({ code: "OUT_OF_ORDER_SEQUENCE_NUMBER" });
});

test("skipping in-doubt batches never wraps around to stored sequences", () => {
  const { log } = new QueueDriver();
  const run = new SequenceRun(log, 7, conservingEpochMin, 2 ** 30);
  run.allocate(1);
  run.abandon({ ordinal: 0 } as PendingBatch, false);
  expect(run.successor(log, 7)?.allocate(1)).toEqual({ id: 7, epoch: conservingEpochMin + 1, sequence: 0 });
});

test("a producer fails when its epochs are exhausted", () => {
  const driver = new QueueDriver({ firstEpoch: producerEpochMax });
  inFlight(driver, 0);
  unanswered(driver, 1);
  driver.cut(true);
  inFlight(driver, 1);
  expect(driver.failure).toBe("orders-0: producer epochs are exhausted; create a new producer");
});
