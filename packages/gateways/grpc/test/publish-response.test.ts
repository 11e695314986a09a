// What Publish responds when records fail after they were sent.

import { DeliveryError } from "@varve/client";
import { errorTable, relayAddress, toOffset } from "@varve/model";
import { loadPackageDefinition } from "@varve/proto";
import { expect, test } from "vitest";
import { responseTo } from "../src/publish.ts";

const { Publish } = (await loadPackageDefinition())["varve.v1.Records"];
const stored = { topic: "orders", partition: 0, offset: toOffset(2 ** 40), timestamp: 0 };
const rejected = new DeliveryError("NOT_ENOUGH_REPLICAS", "too few replicas", {
  topic: "orders",
  partition: 1,
  outcome: "refused",
});
const unknown = new DeliveryError("REQUEST_TIMED_OUT", "no ack", { topic: "orders", partition: 2, outcome: "unknown" });

test("each record has its own result if any was stored", () => {
  expect(Publish.responseDeserialize(responseTo([stored, rejected, unknown]))).toMatchObject({
    failed: 2,
    results: [
      { partition: 0, offset: 2 ** 40, error: null },
      { partition: 1, error: { code: errorTable.NOT_ENOUGH_REPLICAS.code }, outcomeUnknown: false },
      { partition: 2, error: { message: expect.stringMatching(/^REQUEST_TIMED_OUT: .*no ack/) }, outcomeUnknown: true },
    ],
  });
});

test("errors name a node by its id, since its relay address is no real one", () => {
  const lost = new DeliveryError("NETWORK_EXCEPTION", `${relayAddress(2)} cannot be reached`, {
    topic: "orders",
    outcome: "refused",
  });
  const message = expect.stringContaining("node 2 cannot be reached");
  expect(responseTo([lost])).toMatchObject({ message });
  expect(Publish.responseDeserialize(responseTo([stored, lost])).results[1].error).toMatchObject({ message });
});

test("the call fails if every record did, and says whether any may be stored", () => {
  expect(responseTo([rejected])).toMatchObject({
    status: "UNAVAILABLE",
    message: expect.stringContaining("no record was stored"),
  });
  expect(responseTo([rejected, unknown])).toMatchObject({
    status: "DEADLINE_EXCEEDED",
    message: expect.stringContaining("1 of 2 records may have been stored"),
  });
});
