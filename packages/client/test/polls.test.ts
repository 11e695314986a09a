// How the connection pool treats long polls, which are silent by design.

import { createWorld, noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { type Connection, Connections } from "../src/connection/brokers/connections.ts";
import { compression } from "./broker-fixture.ts";

const never = () => new Promise<never>(() => {});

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
    dialled.push(state);
    return { address, close: async () => Object.assign(state, { isClosed: true }) } as unknown as Connection;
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
    void pool.poll("broker:1", never);
    await world.runFor(5_000);
  }
  await pool.call("broker:1", async () => {});
  expect(dialled).toEqual([true, false].map((isData) => ({ isData, isClosed: false })));
});
