// Clusters on one machine: what they are laid out as, and who may use their folder, with a tiny program in the place of a server.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nodeDisk } from "@varve/runtime/node";
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { failureOf } from "../src/failure.ts";
import { type LocalLayout, rolesOf, serverArguments } from "../src/local-cluster/layout.ts";
import { LocalCluster, type LocalClusterOptions } from "../src/local-cluster/local-cluster.ts";
import { takeDown } from "../src/local-cluster/take-down.ts";
import { standIn } from "./stand-in.ts";

const graceMs = 60_000;
let folder = "";
const open = new Set<LocalCluster>();

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "varve-cluster-"));
});

afterEach(async () => {
  for (const cluster of open) await cluster.stop(graceMs);
  open.clear();
  rmSync(folder, { recursive: true, force: true });
});

async function openCluster(options: Partial<LocalClusterOptions> = {}): Promise<LocalCluster> {
  const preset = { folder, brokers: undefined, areRolesApart: false, port: 0, program: standIn, isPretty: false, tell() {}, say() {} };
  const cluster = await LocalCluster.open({ ...preset, ...options });
  open.add(cluster);
  return cluster;
}

async function close(cluster: LocalCluster): Promise<void> {
  open.delete(cluster);
  await cluster.stop(graceMs);
}

test.each([
  [1, false, ["1 broker controller"]],
  [2, false, ["1 broker controller", "2 broker"]],
  [3, false, ["1 broker controller", "2 broker controller", "3 broker controller"]],
  [4, false, ["1 broker controller", "2 broker controller", "3 broker controller", "4 broker"]],
  [3, true, ["1 broker", "2 broker", "3 broker", "101 controller", "102 controller", "103 controller"]],
  [1, true, ["1 broker", "101 controller"]],
] as const)("%i brokers, roles apart: %s", (brokers, areRolesApart, nodes) => {
  expect(rolesOf(brokers, areRolesApart).map(({ nodeId, roles }) => [nodeId, ...roles].join(" "))).toEqual(nodes);
});

test("each node is started with its own addresses, and with the same cluster and controllers", () => {
  const node = (nodeId: number) => ({
    nodeId,
    roles: ["broker", "controller"] as const,
    ports: { client: 7000 + nodeId, cluster: 7100 + nodeId, http: 7200 + nodeId },
  });
  const layout: LocalLayout = { clusterId: "-x", nodes: [node(1), node(2), node(3)] };
  expect(serverArguments("data", layout, layout.nodes[1]!)).toEqual([
    "server",
    "--format=json",
    "--node-id=2",
    "--cluster-id=-x",
    "--data-dir=data/node-2",
    "--http-listener=127.0.0.1:7202",
    "--listener=127.0.0.1:7002",
    "--roles=broker,controller",
    "--cluster-listener=127.0.0.1:7102",
    "--controller-quorum-voters=1@127.0.0.1:7101,2@127.0.0.1:7102,3@127.0.0.1:7103",
  ]);
});

test("a cluster that is opened again is the same one, and refuses to be another", async () => {
  const first = await openCluster({ brokers: 3 });
  const { layout } = first;
  const ports = layout.nodes.flatMap((node) => Object.values(node.ports));
  expect(new Set(ports).size).toBe(9);
  await close(first);
  const second = await openCluster();
  expect(second.layout).toEqual(layout);
  await close(second);
  await expect(openCluster({ brokers: 5 })).rejects.toThrow("leave --nodes and --roles-apart out to go on with it");
  await expect(openCluster({ areRolesApart: true })).rejects.toThrow("varve reset");
  // A refusal lets go of the folder.
  await openCluster({ brokers: 3 });
});

test("a port that somebody else has taken meanwhile is replaced, and the others stay", async () => {
  const first = await openCluster({ brokers: 3 });
  const [one, ...others] = first.layout.nodes;
  await close(first);
  const stranger = createServer();
  await new Promise<void>((resolve) => stranger.listen(one!.ports.client, "127.0.0.1", resolve));
  const { layout } = await openCluster();
  expect(layout.nodes.slice(1)).toEqual(others);
  expect(layout.nodes[0]!.ports).toEqual({ ...one!.ports, client: expect.any(Number) });
  expect(layout.nodes[0]!.ports.client).not.toBe(one!.ports.client);
  stranger.close();
});

test("one supervisor at a time uses a folder, and the second is told which one does, before there are nodes too", async () => {
  await openCluster({ brokers: 1 });
  await expect(openCluster()).rejects.toThrow(`is up (process ${process.pid})`);
});

test("a cluster that is down already can be taken down, and where none is that is said", async () => {
  await close(await openCluster({ brokers: 3 }));
  const { wasUp, lock } = await takeDown(folder, () => {});
  expect(wasUp).toBe(false);
  await lock.release();
  await expect(takeDown(join(folder, "nowhere"), () => {})).rejects.toThrow("`varve up` makes one");
});

describe("numbers of processes that an earlier life has left in the folder", () => {
  const processesFile = () => join(folder, "processes.json");
  const leave = (supervisor: number, node: number) =>
    writeFileSync(processesFile(), JSON.stringify({ supervisor, nodes: [{ nodeId: 1, pid: node }] }));

  /** Has such a number by chance. */
  async function stranger(): Promise<{ readonly pid: number; readonly state: () => string }> {
    const child = spawn("sleep", ["600"], { stdio: "ignore" });
    onTestFinished(() => void child.kill("SIGKILL"));
    await once(child, "spawn");
    const pid = child.pid!;
    return { pid, state: () => execFileSync("ps", ["-o", "stat=", "-p", String(pid)], { encoding: "utf8" })[0]! };
  }

  test("are gone once the cluster is taken down", async () => {
    await close(await openCluster({ brokers: 1 }));
    leave(1, 1);
    await (await takeDown(folder, () => {})).lock.release();
    expect(existsSync(processesFile())).toBe(false);
  });

  test("are no reason to end a program that has one of them now", async () => {
    await close(await openCluster({ brokers: 1 }));
    const { pid, state } = await stranger();
    leave(pid, pid);
    const other = await nodeDisk(folder).lock();
    await expect(takeDown(folder, () => {})).rejects.toThrow("another process uses it");
    await expect(openCluster()).rejects.toThrow("another process uses it");
    await other.release();
    process.kill(pid, "SIGSTOP");
    while (!/[TZ]/.test(state())) await new Promise((resolve) => setTimeout(resolve, 5));
    // It stands still, and is not dead.
    expect(state()).toBe("T");

    const data = join(folder, "node-1");
    mkdirSync(data);
    const node = await nodeDisk(data).lock();
    const { lock } = await takeDown(folder, () => void node.release());
    await lock.release();
    expect(state()).toBe("T");
  });
});

test("a folder that this user may not write to is told as such, with what to do", async () => {
  // As good as a lock that another user has made: nobody can open it, not even root.
  mkdirSync(join(folder, ".lock"));
  const refusal = await openCluster().catch((error: unknown) => error);
  expect(failureOf(refusal, "up")).toMatchObject({
    exitCode: 4,
    message: expect.stringContaining(folder),
    help: expect.stringContaining("sudo"),
  });
});

test("a layout that is not ours is left as it is", async () => {
  await close(await openCluster());
  const path = join(folder, "cluster.json");
  const strange = readFileSync(path, "utf8").replace('"version": 1', '"version": 2');
  writeFileSync(path, strange);
  await expect(openCluster()).rejects.toThrow("not what this version of varve writes");
  expect(readFileSync(path, "utf8")).toBe(strange);
});

test("nodes are started on a full disk, too, and their processes are written down when they serve", async () => {
  const { supervisor } = await openCluster({ brokers: 1 });
  const path = join(folder, "processes.json");
  // /dev/full answers every write with ENOSPC.
  symlinkSync("/dev/full", `${path}.new`);
  supervisor.start();
  rmSync(`${path}.new`);
  await supervisor.whenServing(new AbortController().signal);
  expect(JSON.parse(readFileSync(path, "utf8")).nodes).toEqual([{ nodeId: 1, pid: supervisor.pidOf(1) }]);
});
