// How a coordinator's markers reach partition leaders that stall or change.

import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { MarkerSender } from "../src/transactions/marker-sender.ts";
import { peerCallMsMax, TransactionPeers } from "../src/transactions/transaction-peers.ts";
import { machine, orders, signal } from "./broker-rig.ts";

test("markers share a request per broker, pass a stalled broker, and follow a new leader", async () => {
  await machine().run(async ({ clock }) => {
    const partitions = new Map([2, 2, 3].map((leader, partition) => [partition, { leader, leaderEpoch: 0 }]));
    const requests = [];
    const writeMarkers = (nodeId) => (markers) => {
      requests.push([nodeId, ...markers.map(({ id, leaderEpoch }) => `${id.partition}@${leaderEpoch}`)]);
      return nodeId === 3 ? new Promise(() => {}) : markers.map(() => ({ kind: "ok" }));
    };
    const peers = { node: (nodeId) => ({ transactions: { writeMarkers: writeMarkers(nodeId) } }) };
    const context = { nodeId: 1, clock, peers, metadata: { image: { topics: new Map([[orders, { partitions }]]) } } };
    const sender = new MarkerSender(context, new TransactionPeers(context, undefined, signal));
    const completed = [];
    for (const [producerId, numbers] of [[0, 2], [1]].entries()) {
      const order = { producerId, partitions: numbers.map((partition) => ({ topicId: orders, partition })) };
      void sender.send(order, 0, signal).then(() => completed.push(producerId));
    }
    await sleep(clock, 10);
    expect(completed).toEqual([1]);
    partitions.set(2, { leader: 2, leaderEpoch: 1 });
    await sleep(clock, peerCallMsMax + 100);
    expect(completed).toEqual([1, 0]);
    expect(requests).toEqual([
      [2, "0@0", "1@0"],
      [3, "2@0"],
      [2, "2@1"],
    ]);
  });
});
