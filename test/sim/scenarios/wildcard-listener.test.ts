// Brokers listen on 0.0.0.0, and the client is on another machine.

import { connect } from "@varve/client";
import { expect, test } from "vitest";
import { bothRoles, planServers } from "../server-plans.ts";
import { bareWorld, boot } from "./bare-world.ts";
import { settings } from "./small-world.ts";
import { readAll, sendAll } from "./steps.ts";

const single = [{ name: "n1", config: settings }];
const three = planServers([bothRoles, bothRoles, bothRoles], "dmFydmUtc21hbGwtd29ybA", () => settings);

test.each([
  ["a single node", single, []],
  ["a single node that advertises [::]", single, ["[::]:7070"]],
  ["a cluster", three, []],
  ["a cluster that advertises 0.0.0.0", three, ["0.0.0.0:7070"]],
])("clients get usable addresses from %s", async (_, plans, advertised) => {
  using world = bareWorld(1);
  const listeners = { listener: ["0.0.0.0:7070"], "advertised.listener": advertised };
  await world.run(
    Promise.all(plans.map(({ name, config }) => boot(world, { name, config: { ...config, ...listeners } }))),
    60_000,
  );
  const varve = await world.run(connect("n1:7070", { ports: world.node("client").ports }));
  await world.run(varve.admin.createTopic({ name: "t" }));
  await sendAll({ world, varve }, "t", ["a"]);
  expect(await readAll({ world, varve }, "t")).toEqual(["a"]);
  await expect(world.run(varve.admin.groups.describe("g"), 60_000)).rejects.toMatchObject({
    code: "GROUP_ID_NOT_FOUND",
  });
  const { brokers } = await world.run(varve.admin.describeCluster());
  expect(brokers.map(({ address }) => address)).toEqual(plans.map(({ name }) => `${name}:7070`));
  expect(world.node("n1").logBook.text()).toContain("set advertised.listener");
});
