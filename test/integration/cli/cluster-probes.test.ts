// The probes of real `varve server` processes, from the first node of a cluster to a fourth.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@varve/local-cluster";
import { afterAll, expect, test } from "vitest";
import { runCommand } from "../../support/processes/command.ts";
import { bareEnvironment, varve } from "../../support/processes/server-process.ts";

const directory = mkdtempSync(join(tmpdir(), "varve-probes-"));
const children: ChildProcess[] = [];
const patiently = { timeout: 60_000, interval: 100 };
const taken = new Set<number>();
const ports: { readonly http: number; readonly cluster: number }[] = [];
for (let count = 0; count < 4; count++)
  ports.push({ http: await freePort(0, taken), cluster: await freePort(0, taken) });

afterAll(async () => {
  const running = children.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
  await Promise.all(running.map((child) => child.kill("SIGKILL") && once(child, "exit")));
  rmSync(directory, { recursive: true, force: true });
});

function serverArguments(nodeId: number, dataDir = `node-${nodeId}`): readonly string[] {
  const voters = ports.slice(0, 3).map(({ cluster }, at) => `${at + 1}@127.0.0.1:${cluster}`);
  return [
    "server",
    `--node-id=${nodeId}`,
    "--cluster-id=Jq5m0Xw2TzG7bY4cKs9dLA",
    `--data-dir=${join(directory, dataDir)}`,
    "--listener=127.0.0.1:0",
    `--http-listener=127.0.0.1:${ports[nodeId - 1]!.http}`,
    `--cluster-listener=127.0.0.1:${ports[nodeId - 1]!.cluster}`,
    `--controller-quorum-voters=${voters.join(",")}`,
    "--journal-file-bytes=1MiB",
  ];
}

function start(nodeId: number): void {
  children.push(
    spawn(process.execPath, [varve, ...serverArguments(nodeId)], { stdio: "ignore", env: bareEnvironment() }),
  );
}

async function get(nodeId: number, path: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${ports[nodeId - 1]!.http}${path}`);
  return `${response.status} ${await response.text()}`;
}

test("the probes respond while a node waits for its peers, and a fourth node serves as a broker", async () => {
  start(1);
  await expect.poll(() => get(1, "/readyz"), patiently).toMatch(/^503 .*waiting for the controller quorum/);
  expect(await get(1, "/livez")).toBe("200 live\n");
  expect(await get(1, "/stopz")).toMatch(/^503 .*starting/);
  expect(await get(1, "/metrics")).toMatch(/^200 .*^varve_ready 0$/ms);
  const [sameDirectory, samePort] = await Promise.all([
    runCommand(serverArguments(1)),
    runCommand(serverArguments(1, "other")),
  ]);
  expect([sameDirectory.code, samePort.code]).toEqual([73, 69]);

  for (const nodeId of [2, 3, 4]) start(nodeId);
  for (const nodeId of [1, 2, 3, 4]) await expect.poll(() => get(nodeId, "/readyz"), patiently).toBe("200 ready\n");
  expect(await get(4, "/readyz?verbose")).toContain("ok  metadata\nok  view\nok  replication\n");
  await expect.poll(() => get(1, "/stopz"), patiently).toBe("200 safe to stop\n");

  children[2]!.kill("SIGTERM");
  expect(await once(children[2]!, "exit")).toEqual([0, null]);
  await expect.poll(() => get(1, "/stopz"), patiently).toMatch(/^503 .*not ok {2}quorum: .*: 3$/ms);
}, 180_000);
