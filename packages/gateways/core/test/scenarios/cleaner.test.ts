// The loop that retries the background work of the queue registries.

import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { inGatewayWorld } from "../../../../../test/sim/scenarios/gateway-world.ts";
import { bothRoles } from "../../../../../test/sim/server-plans.ts";
import { Cleaner } from "../../src/queues/storage/cleaner.ts";

test("a chore is retried without holding up others, never overlaps its successor, and ends with the signal", () =>
  inGatewayWorld({ shape: [bothRoles] }, async ({ gateway, pass }) => {
    const { clock } = gateway(1).ports;
    const stop = new AbortController();
    const cleaner = new Cleaner({ clock, signal: stop.signal, inFlightMax: 2, failed: () => 1_000 });
    const events: string[] = [];
    const chore = (name: string, ms: number) => async () => {
      events.push(name);
      await sleep(clock, ms);
      if (name === "failing") throw new Error("unavailable");
    };
    cleaner.schedule("a", chore("failing", 100));
    cleaner.schedule("b", chore("slow", 500));
    cleaner.schedule("c", chore("third", 100));
    cleaner.schedule("d", chore("cancelled", 100), 10);
    cleaner.cancel("d");
    expect(events).toEqual([]);
    await pass(50);
    expect(events).toEqual(["failing", "slow"]);
    cleaner.schedule("b", chore("replaced", 100));
    cleaner.schedule("b", chore("successor", 100));
    await pass(350);
    expect(events).toEqual(["failing", "slow", "third"]);
    await pass(1_100);
    stop.abort();
    await pass(5_000);
    expect(events).toEqual(["failing", "slow", "third", "successor", "failing"]);
  }));
