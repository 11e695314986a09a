// Runs `varve cluster config` as a process against a real broker, which starts with `--log-level warn`.

import { expect, test } from "vitest";
import { json } from "../../support/processes/command.ts";
import { stage } from "../../support/processes/stage.ts";

const { server, run } = stage();
const config = (...args: string[]) => run(["cluster", "config", ...args]);

test("settings are changed, survive a kill, and are listed with their source", async () => {
  const [forCluster, forBroker] = await Promise.all([
    config("--set", "log.retention.ms=1d"),
    config("--broker", "1", "--set", "log.level=error", "--format", "json"),
  ]);
  expect(forCluster).toMatchObject({ code: 0, out: "the cluster has log.retention.ms=1d\n" });
  expect(json(forBroker.out)).toEqual({
    broker: 1,
    changed: true,
    set: { "log.level": "error" },
    unset: [],
    risks: [],
  });
  await run(["topic", "create", "orders"]);
  await server.kill();
  await server.start();

  const [listed, topic, rejected] = await Promise.all([
    config(),
    run(["topic", "desc", "orders"]),
    config("--set", "node.id=2", "--unset", "log.retention.ms"),
  ]);
  expect(listed.out).toMatch(/^log.level +warn +file +warn +info$/m);
  expect(listed.out).toMatch(/^log.retention.ms +1d +cluster +- +7d$/m);
  expect(listed.out).toContain("broker 1 was set to log.level=error");
  expect(topic.out).toMatch(/^retention.ms +86400000 +cluster +86400000$/m);
  expect(rejected.code).not.toBe(0);
  expect(rejected.err).toContain("node.id needs a restart");
});

test("a change that can delete records prints its plan and needs --yes", async () => {
  await run(["topic", "create", "archive", "-c", "retention.ms=-1"]);
  expect(await config("--set", "log.retention.ms=30d")).toMatchObject({ code: 0, err: "" });
  const [typo, dryRun, unset, altered] = await Promise.all([
    config("--set", "log.retention.ms=7", "--set", "min.insync.replicas=1"),
    config(
      "-s",
      "log.retention.bytes=1GiB",
      "-s",
      "message.max.bytes=100",
      "-s",
      "min.insync.replicas=5",
      "--dry-run",
      "--yes",
    ),
    config("--unset", "log.retention.ms", "--format", "json"),
    run(["topic", "alter", "orders", "--set", "retention.ms=7", "--dry-run"]),
  ]);
  expect(typo.code).toBe(7);
  expect(typo.out).toContain(
    "log.retention.ms: 30d -> 7ms, which deletes older records\n  inherited by 1 topic: orders\n",
  );
  expect(typo.out).toMatch(/min.insync.replicas: 2 -> 1.*\n {2}inherited by 2 topics: archive, orders\n/);
  expect(typo.err).toMatch(/is 7 milliseconds; did you mean 7d\?\n.*nothing was changed; add --yes/);
  expect(dryRun.code).toBe(0);
  expect(dryRun.out).toMatch(
    /^log.retention.bytes: unlimited -> 1GiB.*\n {2}inherited by 1 topic: orders\n.* could have/,
  );
  expect(dryRun.err).toMatch(/did you mean 100KB\?\n.*min.insync.replicas is 5, but the cluster has 1 running broker/);
  expect(unset.code).toBe(7);
  expect(json(unset.out)).toMatchObject({
    changed: false,
    risks: [{ from: "2592000000", to: "604800000", topics: ["orders"] }],
  });
  expect(altered).toMatchObject({ code: 0, out: "orders could have retention.ms=7\n" });
  expect(altered.err).toContain("did you mean 7d?");

  expect(await config("--set", "log.durability=replicated", "--set", "log.level=error", "--yes")).toMatchObject({
    code: 0,
  });
  const { out } = await config();
  expect(out).toMatch(/^log.retention.ms +30d +cluster/m);
  expect(out).toMatch(/^log.retention.bytes +unlimited +default/m);
  expect(out).toMatch(/^log.durability +replicated +cluster/m);
  expect(out).toMatch(/^log.level +error +cluster +warn \(overridden\) +info$/m);
});
