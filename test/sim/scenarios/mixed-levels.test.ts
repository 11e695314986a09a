// Nodes move between feature levels in random order, by power cuts, while a client produces.
// `feature.level.max=1` stands in for the old version; test/system/upgrade runs the real one.

import { supportedFeatureLevels } from "@varve/model";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers, type Roles } from "../server-plans.ts";
import { inPlannedCluster, settings } from "./small-world.ts";

const shape: readonly Roles[] = [bothRoles, bothRoles, ["controller"], ["broker"]];
const top = supportedFeatureLevels.max;
const compacted = { name: "table", partitions: 1, config: { "cleanup.policy": "compact" } };
const plan = (level: number, joiners: readonly Roles[] = []) =>
  planServers(
    [...shape, ...joiners],
    "AAAAAAAAAAAAAAAAAAAAAQ",
    () => ({ ...settings, "feature.level.max": level }),
    joiners.length,
  );

test.each([1, 2, 3, 4])("the level rises only when the last node supports it (seed %i)", (seed) => {
  const plans = plan(1);
  return inPlannedCluster(seed, plans, noFaults, async ({ world, servers, varve, serverErrors, awaitHealthy }) => {
    const random = world.random.stream("upgrade");
    const levels = () => servers.map((server) => server.ports?.metrics.value("varve_feature_level"));
    const old = new Set(servers);
    const sent: string[] = [];
    await world.run(varve.admin.createTopic({ name: "load", partitions: 1, replicationFactor: 3 }), 60_000);
    while (old.size > 0) {
      expect(levels()).toEqual([1, 1, 1, 1]);
      const message = await world.run(varve.admin.createTopic(compacted).catch(String), 60_000);
      for (const { nodeId } of old) expect(message).toContain(`node ${nodeId} supports only level 1`);
      const server = random.pick(random.chance(0.3) ? servers : [...old]);
      if (!old.delete(server)) old.add(server);
      Object.assign(plans[server.nodeId - 1]!.config, { "feature.level.max": old.has(server) ? 1 : top });
      sent.push(`record ${sent.length}`);
      const sending = varve.send("load", { value: sent.at(-1)! });
      server.kill("power");
      await world.run(sending, 60_000);
      await world.runFor(8_000);
      await awaitHealthy();
    }
    await world.runUntil(() => levels().every((level) => level === top), 30_000);
    await world.run(varve.admin.createTopic(compacted), 60_000);
    const records = varve.consume("load", { from: "earliest", until: "end" });
    expect(
      await world.run(
        Array.fromAsync(records, (record) => record.text()),
        60_000,
      ),
    ).toEqual(sent);
    expect(serverErrors).toEqual([]);
  });
});

test("a new cluster serves at the top level and rejects a controller below it", () => {
  const plans = plan(top, [["controller"]]);
  Object.assign(plans[4]!.config, { "feature.level.max": 1 });
  const scenario: Parameters<typeof inPlannedCluster>[3] = async ({ world, joiners, varve }) => {
    expect(await world.run(varve.admin.describeHealth(), 10_000)).toMatchObject({ featureLevel: top });
    joiners[0]!.start();
    await world.runFor(2_000);
    await expect(world.run(varve.admin.addController(5, "n5:7071"), 10_000)).rejects.toThrow(
      "node 5 supports only level 1",
    );
  };
  return inPlannedCluster(1, plans, noFaults, scenario, 1);
});
