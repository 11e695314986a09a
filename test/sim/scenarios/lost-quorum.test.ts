// All controllers restart while a broker keeps running.

import { connect } from "@varve/client";
import type { ServerHooks } from "@varve/server";
import { expect, test } from "vitest";
import { planServers } from "../server-plans.ts";
import { bareWorld, boot } from "./bare-world.ts";
import { settings } from "./small-world.ts";
import { numbered, readAll, sendAll } from "./steps.ts";

test.each([
  ["while the new log is shorter", 0],
  ["when the new log is already longer", 30],
])("a broker turns read-only after the controllers are wiped, %s", async (_, newTopics) => {
  using world = bareWorld(1);
  const config = { ...settings, "http.listener": "localhost:9644" };
  const plans = planServers(
    [["controller"], ["controller"], ["controller"], ["broker"], ["broker"]],
    "dmFydmUtc21hbGwtd29ybA",
    () => config,
  );
  const controllers = plans.slice(0, 3);
  const bootControllers = () => world.run(Promise.all(controllers.map((plan) => boot(world, plan))), 60_000);
  let problems = (): string[] => ["not started"];
  const serveHttp: ServerHooks["serveHttp"] = async (address, { readiness }) => {
    problems = () => readiness().flatMap(({ problem }) => problem ?? []);
    return { address, close: async () => {} };
  };
  await bootControllers();
  const broker = await world.run(boot(world, plans[3]!, { serveHttp }), 60_000);
  const { ports } = world.node("client");
  const varve = await world.run(connect("n4:7070", { ports }));
  const sim = { world, varve };
  await world.run(varve.admin.createTopic({ name: "t" }));

  // A plain outage raises no alarm.
  for (const { name } of controllers) world.node(name).kill("power");
  await bootControllers();
  await world.runFor(20_000);
  await sendAll(sim, "t", ["kept"]);
  expect(problems()).toEqual([]);

  world.network.partition(["n4"], ["n1", "n2", "n3"]);
  for (const { name } of controllers) {
    world.node(name).kill("power");
    world.node(name).disk.replace();
  }
  await bootControllers();
  if (newTopics > 0) {
    await world.run(boot(world, plans[4]!), 60_000);
    const { admin } = await world.run(connect("n5:7070", { ports }));
    for (const name of numbered("new", newTopics)) await world.run(admin.createTopic({ name }));
  }
  world.network.healAll();
  await world.runUntil(() => problems().length > 0, 20_000);

  const error = {
    code: "INCONSISTENT_CLUSTER_ID",
    message: expect.stringContaining("controllers have lost the cluster metadata"),
  };
  expect(problems()).toEqual([error.message]);
  await expect(world.run(varve.send("t", { value: "lost" }), 5_000)).rejects.toMatchObject(error);
  await expect(world.run(varve.admin.describeHealth(), 60_000)).rejects.toMatchObject(error);
  await expect(world.run(varve.admin.createTopic({ name: "u" }), 60_000)).rejects.toMatchObject(error);
  expect(await readAll(sim, "t")).toEqual(["kept"]);

  await world.run(broker.stop(), 60_000);
  world.node("n4").kill("process");
  await world.run(boot(world, plans[3]!, { serveHttp }), 60_000);
  await world.run(varve.admin.createTopic({ name: "u", replicationFactor: 1 }), 60_000);
  await sendAll(sim, "u", ["again"]);
  expect(problems()).toEqual([]);
});
