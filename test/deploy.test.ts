// The files in deploy/ agree with the server: its settings, exit codes and metrics.

import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { readSettingsFile } from "@varve/cli";
import { exitCodes, loadServerConfig } from "@varve/server";
import { expect, test } from "vitest";
import { admin, SecureCluster } from "./security/secure-cluster.ts";

const pathOf = (name: string) => join(import.meta.dirname, "../deploy", name);
const unitSetting = (key: string) => new RegExp(`^${key}=(.*)$`, "m").exec(readFileSync(pathOf("varve.service"), "utf8"))![1]!;

test("the sample settings are secure, and fit the systemd unit", async () => {
  const file = { name: "varve.yaml", values: await readSettingsFile(pathOf("varve.yaml")) };
  const loaded = loadServerConfig({ file, environment: new Map(), flags: new Map([["cluster.id", "AAAAAAAAAAAAAAAAAAAAAQ"]]) });
  if (loaded.kind === "problems") expect.fail(loaded.problems.join("\n"));
  expect(loaded.config).toMatchObject({
    insecure: false,
    "tls.required": true,
    "access.control": "enforce",
    "data.dir": `/var/lib/${unitSetting("StateDirectory")}`,
  });
  expect(Number.parseInt(unitSetting("TimeoutStopSec"), 10) * 1000).toBeGreaterThan(loaded.config["shutdown.grace.ms"]);
});

test("the systemd unit restarts a node only after exits that need no operator", () => {
  const prevented = unitSetting("RestartPreventExitStatus").split(" ").map(Number);
  const restarted = Object.entries(exitCodes).filter(([, { code }]) => !prevented.includes(code));
  expect(restarted.map(([reason]) => reason)).toEqual(["ok", "failed", "diskFailed", "diskFull", "interrupted"]);
});

test("a secure node exports every metric that the alert rules name", async () => {
  await using cluster = await SecureCluster.start();
  const options = { ca: cluster.pki.authority.cert, auth: `${admin.username}:${admin.password}`, agent: false };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(`https://${cluster.nodes[0]!.httpAddress}/metrics`, options, resolve).on("error", reject);
  });
  const exported = [...(await text(response)).matchAll(/^# TYPE (\w+) /gm)].map(([, name]) => name);
  const named = readFileSync(pathOf("alerts.yaml"), "utf8").match(/\b(?:varve|process)_\w+/g)!;
  expect(named.filter((name) => !exported.includes(name))).toEqual([]);
});
