// What a sender and a worker still do after their connection has closed.

import type { Published } from "@varve/gateway";
import { expect, test } from "vitest";
import type { Peer } from "../src/role.ts";
import { Sender } from "../src/sender.ts";
import { Worker } from "../src/worker.ts";

function peerOf(gateway: object): Peer {
  return { node: { gateway, unsettled: 0 }, connection: { isClosed: false } } as unknown as Peer;
}

test("a message that fails after the close is logged once, also if later ones are stored", () => {
  const callbacks: Published[] = [];
  const causes: string[] = [];
  const channel = {
    publish: (_: unknown, published: Published) => callbacks.push(published),
    get pending() {
      return callbacks.length;
    },
  };
  const logger = { warn: (_: string, { cause }: { cause: string }) => causes.push(cause) };
  const peer = peerOf({ publisher: { open: () => channel }, ports: { logger } });
  const sender = new Sender(peer, undefined);
  const outcomes = [{ message: "too large" }, { message: "denied" }, undefined];
  for (const _ of outcomes) sender.message([Uint8Array.of(1)]);
  Object.assign(peer.connection, { isClosed: true });
  for (const failure of outcomes) callbacks.shift()!(failure as Parameters<Published>[0], undefined);
  expect([causes, peer.node.unsettled]).toEqual([["a message was not stored: too large"], 0]);
});

test("a shutdown waits for the acks of a closed worker", async () => {
  const stored = Promise.withResolvers<void>();
  const peer = peerOf({ queues: { consume: async () => ({ close: () => stored.promise }) } });
  const worker = new Worker(peer);
  await worker.prepare();
  worker.closed();
  expect(peer.node.unsettled).toBe(1);
  stored.resolve();
  await stored.promise;
  expect(peer.node.unsettled).toBe(0);
});

test("a worker that never responds to PING is disconnected with the cause", async () => {
  const timers: (() => void)[] = [];
  const causes: string[] = [];
  const clock = { setTimer: (_: number, fire: () => void) => timers.push(fire) };
  const peer = peerOf({ queues: { consume: async () => ({}) }, ports: { clock } });
  Object.assign(peer, { hasCommands: true, fail: (cause: string) => causes.push(cause) });
  Object.assign(peer.connection, { send() {} });
  const worker = new Worker(peer);
  await worker.prepare();
  worker.start();
  timers[0]!();
  expect([worker.credit(), causes]).toEqual([0, [expect.stringContaining("must respond to PING")]]);
});
