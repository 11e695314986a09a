// Concurrent registrations on three simulated nodes, each of which is killed in turn.

import { sleep } from "@varve/runtime";
import { test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { raceRegistrations, registryClient } from "../driver.ts";

const stage = await Stage.start(3, {}, ["registry"]);
const { tcp, clock } = stage.world.node("client").ports;
const rounds = Number(process.env.VARVE_TEST_REGISTRY_ROUNDS ?? 12);

test("no id or version is given twice, and no check passes against a stale version", async () => {
  const nodes = [1, 2, 3].map((node) => registryClient(tcp, `n${node}:18081`));
  const killEach = async (): Promise<void> => {
    for (let kill = 0; kill < rounds / 4; kill++) {
      await sleep(clock, 20 + 7 * kill);
      stage.kill(1 + (kill % 3));
      await sleep(clock, 300);
      await stage.boot(1 + (kill % 3));
    }
  };
  await stage.world.run(
    raceRegistrations(nodes, rounds, () => sleep(clock, 50), killEach),
    rounds * 60_000,
  );
});
