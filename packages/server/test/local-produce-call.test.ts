// The direct produce call from a node's own client to its broker.

import { setImmediate as turn } from "node:timers/promises";
import type { ProduceRequest, ProduceResult } from "@varve/api";
import { nodeClock } from "@varve/runtime/node";
import { expect, test, vi } from "vitest";
import { LocalProduceCall } from "../src/relay/local-produce-call.ts";

const stored = [{ kind: "stored", baseOffset: 0 }] as unknown as ProduceResult[];

function open() {
  const responses: PromiseWithResolvers<ProduceResult[]>[] = [];
  const produce = ({ entries }: ProduceRequest) => {
    // As the log stamps the offset.
    entries[0]!.batch[0] = 7;
    responses.push(Promise.withResolvers());
    return responses.at(-1)!.promise;
  };
  const events = { ready: vi.fn(), closed: vi.fn() };
  const isServing = vi.fn(() => true);
  const metrics = { requests: { add() {} }, receivedBytes: { add() {} } };
  const call = new LocalProduceCall({ clock: nodeClock, broker: { produce }, metrics, isServing }, events);
  const send = (batch = new Uint8Array(100)) => {
    const done = vi.fn();
    call.send({ acks: "all", timeoutMs: 1_000, entries: [{ batch }] } as unknown as ProduceRequest, done);
    return done;
  };
  return { call, send, responses, events, isServing };
}

test("the broker gets a request at once, and the producer's batch stays as it was for a retry", async () => {
  const { call, send, responses, events } = open();
  const batch = new Uint8Array(100);
  const done = send(batch);
  expect(responses).toHaveLength(1);
  expect(batch[0]).toBe(0);
  call.end();
  responses[0]!.resolve(stored);
  await vi.waitFor(() => expect(events.closed).toHaveBeenCalledExactlyOnceWith(undefined));
  expect(done).toHaveBeenCalledExactlyOnceWith(stored);
});

test("it yields after each MiB, and waits for a response with 16 MiB in flight", async () => {
  const { call, send, responses, events } = open();
  for (let count = 0; count < 16; count += 1) {
    send(new Uint8Array(1_048_576));
    expect(call.isReady).toBe(false);
    await turn();
  }
  expect(events.ready).toHaveBeenCalledTimes(15);
  responses[3]!.resolve(stored);
  await turn();
  expect(events.ready).toHaveBeenCalledTimes(16);
});

test("a broker that stops serving closes the call, and the outcome of its requests is unknown", async () => {
  const { send, responses, events, isServing } = open();
  const first = send();
  isServing.mockReturnValue(false);
  const second = send();
  expect(responses).toHaveLength(1);
  responses[0]!.resolve(stored);
  await turn();
  for (const callback of [first, second, events.closed])
    expect(callback).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ code: "NETWORK_EXCEPTION" }));
});
