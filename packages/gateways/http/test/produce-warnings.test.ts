// A produce that drops part of its input says so, over REST and over a WebSocket.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";
import { httpClient } from "./http.ts";
import { openSocket } from "./stream-clients.ts";

test("an envelope's topic gets a warning, unless the envelope is an export", async () => {
  await using cluster = await startCluster({ brokers: 1, http: true });
  await (await cluster.connect()).admin.createTopic({ name: "readings", partitions: 1 });
  const url = cluster.httpUrls[0]!;
  const post = async (body: object) => (await httpClient(url)("POST /v1/topics/readings/records", body)).json;
  const reading = { topic: "attic/temp", value: 18 };
  const warning = expect.stringContaining("input=json-value");
  expect(await post(reading)).toMatchObject({ records: [{ offset: 0 }], warning });
  expect(await post({ ...reading, partition: 0, offset: 7 })).toEqual({
    topic: "readings",
    records: [{ partition: 0, offset: 1 }],
  });
  using client = await openSocket(url, {});
  client.send({ type: "produce", id: 1, topic: "readings", records: [reading] });
  expect(await client.next()).toMatchObject({ type: "ack", records: [{ offset: 2 }], warning });
});
