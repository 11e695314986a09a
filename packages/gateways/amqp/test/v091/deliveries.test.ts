import type { HostSession } from "@varve/gateway-exchanges";
import { expect, test } from "vitest";
import { Deliveries } from "../../src/v091/deliveries.ts";

function deliver(count: number) {
  const deliveries = new Deliveries({} as HostSession);
  const settled: number[] = [];
  for (let tag = 1; tag <= count; tag += 1)
    deliveries.add({ count: 1, isRedelivered: false, settle: () => settled.push(tag) }, undefined);
  const ack = (tag: number, multiple = false, isTransactional = false) =>
    deliveries.settle(tag, multiple, "accept", isTransactional);
  return { deliveries, settled, ack };
}

test("acks in any order settle each message once", () => {
  const { deliveries, settled, ack } = deliver(9);
  for (const tag of [8, 2, 7, 4, 6]) ack(tag);
  ack(5, true);
  expect(settled).toEqual([8, 2, 7, 4, 6, 1, 3, 5]);
  expect(deliveries.size).toBe(1);
  for (const tag of [0, 1, 5, 8, 10]) expect(() => ack(tag)).toThrow(`unknown delivery tag ${tag}`);
  expect(() => ack(8, true)).toThrow("unknown delivery tag 8");
  ack(0, true);
  expect(settled.at(-1)).toBe(9);
});

test("a rollback makes the transaction's messages await their acks again, in order", () => {
  const { deliveries, settled, ack } = deliver(6);
  ack(5, false, true);
  ack(2, true, true);
  expect(() => ack(2)).toThrow("unknown delivery tag 2");
  deliveries.rollback();
  expect(deliveries.size).toBe(6);
  ack(0, true);
  expect(settled).toEqual([1, 2, 3, 4, 5, 6]);
});
