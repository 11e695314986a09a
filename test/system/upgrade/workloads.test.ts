// The workloads of the product seeds on three real nodes, through a rolling upgrade from the last release. At each
// step, every workload writes through every node. While the versions are mixed, it also creates and deletes resources through each.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { supportedFeatureLevels } from "@varve/model";
import { nodeTcp } from "@varve/runtime/node";
import { Random } from "@varve/sim";
import { expect, onTestFinished, test } from "vitest";
import { Costs } from "../../sim/product/costs.ts";
import type { Client, Workload } from "../../sim/product/workload.ts";
import { portableWorkloads } from "../../sim/product/workloads/index.ts";
import { varve as currentCli } from "../../support/processes/server-process.ts";
import { VersionedNode } from "../../support/processes/versioned-node.ts";
import { addressesOf, type NodeSettings, settingsOf } from "../workload-settings.ts";
import { extractRelease, hasRelease, lastRelease } from "./release.ts";

const patiently = { timeout: 90_000, interval: 500 };
const random = new Random(1);

/** A client that starts at these nodes, and reaches the gateways of only these. */
async function clientOf(nodes: readonly NodeSettings[], signal: AbortSignal): Promise<Client> {
  const varve = await connect(
    nodes.map(({ listener }) => listener!),
    { onWarning() {} },
  );
  onTestFinished(() => varve.close({ signal: AbortSignal.abort() }).catch(() => {}));
  const address = addressesOf(nodes, random);
  return { varve, ports: { ...varve.raw.ports, tcp: nodeTcp }, random, signal, login: undefined, address };
}

/** A node that has just started may fail a call, but not for long. */
function succeeds(what: string, call: () => Promise<unknown>): Promise<void> {
  return expect.poll(() => call().then(() => "succeeded", String), { ...patiently, message: what }).toBe("succeeded");
}

const runOf = (workload: Workload, name = workload.name) =>
  workload.start({ name, tag: "run", costs: new Costs(), random, nowMs: Date.now });

const { version, commit } = lastRelease;

test(`the workloads keep their guarantees through an upgrade from ${version}`, { timeout: 600_000 }, async ({
  skip,
}) => {
  skip(!hasRelease(commit), `commit ${commit} is not in this clone; run git fetch --unshallow`);
  const directory = mkdtempSync(join(tmpdir(), "varve-workloads-"));
  const settings = await settingsOf(portableWorkloads);
  const nodes = settings.map((own, at) => {
    const flags = Object.entries(own).map(([key, value]) => [key.replaceAll(".", "-"), value]);
    return new VersionedNode({ ...Object.fromEntries(flags), "data-dir": join(directory, `node-${at + 1}`) });
  });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop("SIGKILL")));
    rmSync(directory, { recursive: true, force: true });
  });
  const { cli } = await extractRelease(directory, commit);
  await Promise.all(nodes.map((node) => node.start(cli)));

  const stopping = new AbortController();
  const client = await clientOf(settings, stopping.signal);
  // After a failure, the workloads would retry on the closed client for ever, and block the event loop.
  onTestFinished(() => stopping.abort(new Error("the test has failed")));
  const runs = portableWorkloads.map((workload) => ({ workload, run: runOf(workload) }));
  await Promise.all(runs.map(({ workload, run }) => succeeds(`creating ${workload.name}`, () => run.setUp(client))));
  const failures: string[] = [];
  const serving = runs.map(({ workload, run }) =>
    run.serve?.(client).catch((error: unknown) => failures.push(`${workload.name}: ${error}`)),
  );

  async function callEachNode(step: number): Promise<void> {
    for (const [at, node] of settings.entries()) {
      const pinned = await clientOf([node], stopping.signal);
      const call = async ({ workload, run }: (typeof runs)[number]) => {
        const where = `${workload.name} through node ${at + 1}, with ${step} nodes upgraded`;
        await succeeds(`writing to ${where}`, () => run.write(pinned));
        if (step === 0 || step === nodes.length) return;
        const brief = runOf(workload, `${workload.name}-${step}-${at}`);
        await succeeds(`creating ${where}`, () => brief.setUp(pinned));
        await succeeds(`deleting ${where}`, () => brief.remove(pinned));
      };
      await Promise.all(runs.map(call));
      await pinned.varve.close();
    }
  }

  const health = () => client.varve.admin.describeHealth();
  for (const [at, node] of nodes.entries()) {
    await callEachNode(at);
    await node.stop(at === 1 ? "SIGKILL" : "SIGTERM");
    await node.start(currentCli);
    await expect.poll(async () => (await health()).underReplicated.count, patiently).toBe(0);
  }
  await expect.poll(async () => (await health()).featureLevel, patiently).toBe(supportedFeatureLevels.max);
  await callEachNode(nodes.length);

  const check = async ({ workload, run }: (typeof runs)[number]) => {
    await succeeds(`finishing ${workload.name}`, async () => run.finish?.(client));
    await expect.poll(() => run.check(client), { ...patiently, message: workload.name }).toEqual([]);
  };
  await Promise.all(runs.map(check));
  stopping.abort(new Error("the test has ended"));
  await Promise.all(serving);
  expect(failures).toEqual([]);
});
