// The controllers as a broker knows them from its settings and from the metadata.

import { emptyImage, type MetadataImage } from "@varve/metadata";
import { expect, test } from "vitest";
import type { BrokerCluster } from "../src/cluster.ts";
import { Controllers } from "../src/metadata/controllers.ts";

const place = (nodeId: number) => ({ nodeId, address: `c${nodeId}:7071` });
const imageOf = (...ids: number[]): MetadataImage => ({ ...emptyImage, clusterId: "c", controllers: ids.map(place) });
const idsOf = (some: readonly { readonly nodeId: number }[]) => some.map(({ nodeId }) => nodeId);

test("uses the controllers in the metadata and ignores older images", () => {
  const closed: number[] = [];
  const known = new Controllers({
    controllers: [1, 2, 3].map((nodeId) => ({ nodeId, api: {} })),
    connect: (_: string, nodeId: number) => ({ controller: {}, close: async () => void closed.push(nodeId) }),
    voters: [1, 2, 3].map(place),
  } as unknown as BrokerCluster);
  expect(idsOf(known.all)).toEqual([1, 2, 3]);
  known.follow(imageOf(3, 4, 5), 20);
  known.follow(imageOf(1, 2, 3), 10);
  expect(idsOf(known.all)).toEqual([3, 4, 5]);
  // The configured controllers are also tried as metadata sources.
  expect(idsOf(known.endpoints)).toEqual([3, 4, 5, 1, 2]);
  known.follow(imageOf(3, 5), 30);
  expect([idsOf(known.all), closed]).toEqual([[3, 5], [4]]);
});
