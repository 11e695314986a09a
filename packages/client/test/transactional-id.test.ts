// The requests with which a producer takes its transactional id.

import { ClusterError } from "@varve/model";
import { expect, test, vi } from "vitest";
import { TransactionalId } from "../src/log/transaction/transactional-id.ts";

const { signal } = new AbortController();

test("all inits of a producer carry its key, and a lost first one cannot leave its timeout behind", async () => {
  let draws = 0;
  const producer = { producerId: 7, producerEpoch: 0 };
  const initTransactions = vi
    .fn()
    .mockRejectedValueOnce(new ClusterError("REQUEST_TIMED_OUT", "lost"))
    .mockResolvedValue(producer);
  const context = {
    ports: { clock: { monotonicMs: () => 0 }, entropy: { bytes: (length) => new Uint8Array(length).fill(++draws) } },
    transactionCoordinators: { callBroker: (_id, _what, work) => work({ transactions: { initTransactions } }, signal) },
  };
  const id = new TransactionalId(context, "pay");
  await expect(id.begin(1_000, signal)).rejects.toThrow("lost");
  await id.begin(2_000, signal);
  await new TransactionalId(context, "pay").begin(2_000, signal);

  const requests = initTransactions.mock.calls.map(([request]) => request);
  const { producerKey } = requests[0];
  expect(requests).toMatchObject([
    { producerKey: expect.any(String), timeoutMs: 1_000, current: undefined },
    { producerKey, timeoutMs: 2_000, current: undefined },
    { producerKey, timeoutMs: 2_000, current: producer },
    { producerKey: expect.not.stringContaining(producerKey), current: undefined },
  ]);
});
