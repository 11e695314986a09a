// The hint that an application's transaction has ended.

import { EventEmitter } from "node:events";
import { expect, test, vi } from "vitest";
import { onTransactionEnd } from "../src/database/transaction-end.ts";

test("many rows of one transaction of pg share a listener, which its end calls once and removes", () => {
  let status = "T";
  const client = Object.assign(new EventEmitter(), { getTransactionStatus: () => status });
  const ended = vi.fn();
  for (let row = 0; row < 100; row++) onTransactionEnd(client, ended);
  client.emit("drain");
  expect({ calls: ended.mock.calls.length, listeners: client.listenerCount("drain") }).toEqual({
    calls: 0,
    listeners: 1,
  });
  status = "I";
  client.emit("drain");
  expect({ calls: ended.mock.calls.length, listeners: client.listenerCount("drain") }).toEqual({
    calls: 1,
    listeners: 0,
  });
});
