// How the connection pool treats long polls, which are silent by design.

import { createWorld, noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { type Connection, Connections } from "../src/connection/brokers/connections.ts";
import { compression } from "./broker-fixture.ts";

const never = () => new Promise<never>(() => {});

/** The first connection is half-open; later ones respond. */
function startPool() {
  const world = createWorld({
    seed: 1,
    turn: () => new Promise((done) => setImmediate(done)),
    compression,
    faults: noFaults,
  });
  const dialled: { isData: boolean; isClosed: boolean }[] = [];
  const dial = (address: string, isData: boolean) => {
    const state = { isData, isClosed: false };
    const admin = { describeCluster: dialled.push(state) === 1 ? never : async () => ({}) };
    return {
      address,
      admin,
      receivedBytes: () => 0,
      close: async () => Object.assign(state, { isClosed: true }),
    } as unknown as Connection;
  };
  return {
    world,
    dialled,
    pool: new Connections(world.node("client").ports.clock, dial, new AbortController().signal),
  };
}

test("polls share a data connection that other calls do not use", async () => {
  const { world, dialled, pool } = startPool();
  for (let polls = 0; polls < 3; polls += 1) {
    void pool.poll("broker:1", 20_000, never);
    await world.runFor(5_000);
  }
  await pool.call("broker:1", async () => {});
  expect(dialled).toEqual([true, false].map((isData) => ({ isData, isClosed: false })));
});

test("a half-open connection is closed soon after its poll is overdue", async () => {
  const { world, dialled, pool } = startPool();
  void pool.poll("broker:1", 20_000, never);
  await world.runFor(22_000);
  expect(dialled).toMatchObject([{ isClosed: false }]);
  await world.runFor(3_000);
  expect(dialled[0]).toMatchObject({ isClosed: true });
});
