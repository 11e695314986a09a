// Where replicas are put: evenly, on different brokers, and apart where racks and machines are named.

import type { BrokerImage } from "@varve/metadata";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type BrokerLocation, place, placementOrder } from "../src/decide/placement.ts";
import { clusterOf, withBroker } from "./images.ts";

const unnamed = (count: number): readonly BrokerLocation[] =>
  Array.from({ length: count }, (_, at) => ({ id: at * 3 + 1, rack: "", host: "" }));

test("replicas of a partition are different brokers, and leaders and replicas are spread evenly", async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 9 }),
      fc.nat(8),
      fc.nat(8),
      fc.integer({ min: 1, max: 60 }),
      (count, factor, first, partitions) => {
        const brokers = unnamed(count);
        const replicationFactor = 1 + (factor % count);
        const placed = place(brokers, first % count, 0, partitions, replicationFactor);
        const leaders = new Map<number, number>();
        for (const replicas of placed) {
          expect(new Set(replicas).size).toBe(replicationFactor);
          leaders.set(replicas[0]!, (leaders.get(replicas[0]!) ?? 0) + 1);
        }
        expect(Math.max(...leaders.values()) - Math.floor(partitions / count)).toBeLessThanOrEqual(1);
        expect(place(brokers, first % count, 5, partitions + 5, replicationFactor).slice(0, -5)).toEqual(
          placed.slice(5),
        );
      },
    ),
  );
});

/** Brokers 1 to n with a domain each. */
function brokersWith(key: "rack" | "host", domains: readonly string[]) {
  const ids = domains.map((_, at) => at + 1);
  return domains.reduce(
    (image, domain, at) => withBroker(image, at + 1, { [key]: domain } as Partial<BrokerImage>),
    clusterOf(...ids),
  );
}

test("placement is round-robin over racks, or over broker ids without racks", () => {
  const order = (image: ReturnType<typeof clusterOf>) => placementOrder(image, 1).map(({ id }) => id);
  expect(order(clusterOf(1, 2, 3, 4))).toEqual([1, 2, 3, 4]);
  expect(order(brokersWith("rack", ["a", "a", "b", "b"]))).toEqual([1, 3, 2, 4]);
  expect(order(brokersWith("host", ["m", "m", "m", "n"]))).toEqual([1, 4, 2, 3]);
  expect(order(brokersWith("rack", ["a", "a", "", ""]))).toEqual([1, 3, 4, 2]);
});

test("no two replicas share a rack or a machine while there is another, and what a rack holds is evenly spread", async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom("rack" as const, "host" as const),
      fc.integer({ min: 2, max: 4 }),
      fc.integer({ min: 1, max: 4 }),
      fc.integer({ min: 1, max: 5 }),
      (key, domains, each, factor) => {
        const count = domains * each;
        const replicationFactor = Math.min(factor, count);
        const domainOf = (id: number) => (id - 1) % domains;
        const image = brokersWith(
          key,
          Array.from({ length: count }, (_, at) => `d${at % domains}`),
        );
        const partitions = 12 * count * Math.max(count - 1, 1);
        const held = new Map<number, number>();
        for (const replicas of place(placementOrder(image, replicationFactor), 0, 0, partitions, replicationFactor)) {
          const shares = replicas.map((id) => replicas.filter((other) => domainOf(other) === domainOf(id)).length);
          expect(Math.max(...shares)).toBe(Math.ceil(replicationFactor / domains));
          for (const id of replicas) held.set(id, (held.get(id) ?? 0) + 1);
        }
        const mean = (partitions * replicationFactor) / count;
        for (const replicas of held.values()) expect(Math.abs(replicas - mean) / mean).toBeLessThan(0.35);
      },
    ),
    { numRuns: 60 },
  );
});

test("many replicas on many brokers are placed in little time", () => {
  const brokers = Array.from({ length: 250 }, (_, id) => ({ id, rack: `r${id % 10}`, host: "" }));
  const beganMs = performance.now();
  place(brokers, 0, 0, 100, 250);
  expect(performance.now() - beganMs).toBeLessThan(4000);
});

test("two replicas rather share a rack than a machine", () => {
  let image = clusterOf(1, 2, 3);
  image = withBroker(image, 1, { rack: "a", host: "m" });
  image = withBroker(image, 2, { rack: "b", host: "m" });
  image = withBroker(image, 3, { rack: "a", host: "n" });
  const [first] = place(placementOrder(image, 2), 0, 0, 1, 2);
  expect(first).toEqual([1, 3]);
});
