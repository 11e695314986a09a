// A queue's deliveries per second, from the totals of the monitor's passes.

import { expect, test } from "vitest";
import { DeliveryRates } from "../../src/queues/monitoring/delivery-rates.ts";

const totals = (accepted: number, failed = 0) => ({ labels: { topic: "mail" }, accepted, failed });

test("a rate covers two passes, and falls to 0 once the queue is idle", () => {
  const rates = new DeliveryRates(0);
  rates.endPass(5_000, new Map([["q", []]]));
  expect(rates.of("q", totals(100))).toEqual({});
  rates.endPass(10_000, new Map([["q", [totals(100)]]]));
  rates.endPass(15_000, new Map([["q", [totals(150)]]]));
  expect(rates.of("q", totals(300, 20))).toEqual({ acceptedRate: 20, failedRate: 2 });
  rates.endPass(20_000, new Map());
  expect(rates.of("q", totals(300, 20))).toEqual({ acceptedRate: 15, failedRate: 2 });
  rates.endPass(25_000, new Map());
  expect(rates.of("q", totals(300, 20))).toEqual({ acceptedRate: 0, failedRate: 0 });
});

test.each([Number.NaN, 500])("there is no rate after a total of %d", (earlier) => {
  const rates = new DeliveryRates(0);
  rates.endPass(5_000, new Map([["q", [totals(earlier)]]]));
  expect(rates.of("q", totals(100))).toEqual({});
});
