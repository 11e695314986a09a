// Runs the command of the chart's mirror Job against real nodes, before and after a promotion.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startCluster } from "@varve/testing";
import { expect, onTestFinished, test } from "vitest";
import { chartDirectory } from "../../peers/kubernetes/control-plane.ts";
import { Subprocess } from "../../peers/subprocess.ts";
import { bareEnvironment, varve as program } from "../../support/processes/server-process.ts";

const patience = { interval: 50, timeout: 60_000 };

async function runJob(bootstrap: string, mirror: object, release: "install" | "upgrade") {
  const directory = mkdtempSync(join(tmpdir(), "varve-mirror-job-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const flags = ["--values=-", "--show-only=templates/mirror.yaml", `--is-upgrade=${release === "upgrade"}`];
  const helm = new Subprocess("helm", ["template", "varve", chartDirectory, ...flags]);
  helm.child.stdin.write(JSON.stringify({ insecure: true, image: { repository: "varve" }, mirror }));
  const job = await helm.output();
  const script = /^ +- \|\n(.*?)^ +- sh$/ms.exec(job)![1]!;
  const args = JSON.parse(/^ +args: (.*)$/m.exec(job)![1]!) as string[];
  writeFileSync(join(directory, "varve"), `#!/bin/sh\nexec "${process.execPath}" "${program}" "$@"\n`, { mode: 0o755 });
  const env = { ...bareEnvironment(), PATH: `${directory}:${process.env.PATH}`, VARVE_BOOTSTRAP: bootstrap };
  const shell = new Subprocess("sh", ["-c", script, "sh", ...args], env);
  return { code: await shell.exited, output: shell.stdout + shell.stderr };
}

test("the Job creates and updates a mirror, and changes nothing after its promotion", async () => {
  await using source = await startCluster({ brokers: 1, kafka: true, seed: 2 });
  await using target = await startCluster({ brokers: 1, ports: true });
  await using old = await source.connect();
  await using varve = await target.connect();
  for (const name of ["orders", "logs"]) await old.admin.createTopic({ name });
  const mirror = { name: "legacy", from: `kafka://${source.kafkaBootstrap}`, allowedHosts: ["127.0.0.1"] };
  const run = (release: "install" | "upgrade", values = {}) =>
    runJob(target.bootstrap[0]!, { ...mirror, ...values }, release);
  const mirrors = () => varve.admin.mirrors.list();

  expect(await run("install", { topics: "orders" })).toMatchObject({ code: 0 });
  await expect.poll(mirrors, patience).toMatchObject([{ topicCount: 1 }]);
  expect(await run("upgrade")).toMatchObject({ code: 0 });
  await expect.poll(mirrors, patience).toMatchObject([{ topicCount: 2 }]);

  await varve.admin.mirrors.promote("legacy");
  expect(await run("upgrade")).toEqual({ code: 0, output: expect.stringContaining("Mirror legacy is left alone") });
  expect(await run("upgrade", { createOnUpgrade: true })).toEqual({
    code: 1,
    output: expect.stringContaining("exists in this cluster"),
  });
  expect(await mirrors()).toEqual([]);
  await varve.send("orders", { value: "writable" });
});
