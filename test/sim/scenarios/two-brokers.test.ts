// Two brokers, of which the one that is no controller stalls or is down.

import { connect } from "@varve/client";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers } from "../server-plans.ts";
import { inPlannedCluster, settings } from "./small-world.ts";

const plans = planServers([bothRoles, ["broker"]], "dmFydmUtc21hbGwtd29ybA", () => settings);

test.each([true, false])("a member says that the offsets topic needs the second broker (topic exists: %s)", (exists) =>
  inPlannedCluster(1, plans, noFaults, async ({ world, servers, ports }) => {
    const run = <T>(promise: Promise<T>) => world.run(promise, 60_000);
    const warnings: string[] = [];
    const varve = await run(connect("n1:7070", { ports, onWarning: (message) => warnings.push(message) }));
    await run(varve.admin.createTopic({ name: "t", config: { "min.insync.replicas": 1 } }));
    if (exists) await run(varve.admin.groups.seek("g", "earliest", { topics: ["t"] }));
    servers[1]!.kill("process", 600_000);
    await run(varve.send("t", { value: "a" }));
    const first = varve.consume("t", { group: "g", from: "earliest" })[Symbol.asyncIterator]().next();
    await world.runFor(8_000);
    expect(warnings).toEqual([
      expect.stringMatching(
        /group g is waiting.*__consumer_offsets-\d+ is below min.insync.replicas \(1 of at least 2/,
      ),
    ]);
    await run(varve.admin.alterConfigs("__consumer_offsets", { set: { "min.insync.replicas": 1 } }));
    expect((await run(first)).value?.text()).toBe("a");
  }),
);

test("health responds without a stalled broker, and names it", () =>
  inPlannedCluster(1, plans, noFaults, async ({ world, servers, ports }) => {
    const { admin } = await world.run(connect("n1:7070", { ports }));
    servers[1]!.node.pause(5_000);
    expect(await world.run(admin.describeHealth(), 2_000)).toMatchObject({
      findings: [{ kind: "broker-unresponsive", brokerId: 2, severity: "warning" }],
      brokers: [{ id: 1 }, { id: 2, isFenced: false }],
    });
  }));
