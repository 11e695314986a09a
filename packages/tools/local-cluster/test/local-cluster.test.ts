// Layout and locking of local clusters, with a stand-in for the server.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nodeDisk } from "@varve/runtime/node";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { freePort, isFree } from "../src/free-ports.ts";
import { type LocalLayout, protocolAddressesOf, rolesOf, serverArguments } from "../src/layout.ts";
import { LocalCluster, type LocalClusterOptions } from "../src/local-cluster.ts";
import { PortReservations } from "../src/port-reservations.ts";
import { firstPortsOf } from "../src/protocol-ports.ts";
import { takeDown } from "../src/take-down.ts";
import { standIn } from "./stand-in.ts";

const graceMs = 60_000;
let directory = "";
const open = new Set<LocalCluster>();

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "varve-cluster-"));
});

afterEach(async () => {
  for (const cluster of open) await cluster.stop(graceMs);
  open.clear();
  rmSync(directory, { recursive: true, force: true });
});

async function openCluster(options: Partial<LocalClusterOptions> = {}): Promise<LocalCluster> {
  const preset = {
    folder: directory,
    brokers: undefined,
    areRolesApart: false,
    port: 0,
    program: standIn,
    isPretty: false,
    tell() {},
    say() {},
  };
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

test("two clusters that draw the same random numbers share no port, although no node is listening", async () => {
  const random = vi.spyOn(Math, "random").mockReturnValue(Math.random());
  onTestFinished(() => random.mockRestore());
  const options = { kafkaPort: 0, protocols: { amqp: 0 } };
  const clusters = [await openCluster(options), await openCluster({ ...options, folder: join(directory, "other") })];
  const ports = clusters.flatMap(({ layout }) => layout.nodes.flatMap((node) => Object.values(node.ports)));
  expect(new Set(ports).size).toBe(30);

  const reservations = new PortReservations();
  onTestFinished(() => reservations.releaseAll());
  await close(clusters[0]!);
  const reopened = await openCluster();
  expect(await reservations.reserve(ports[0]!)).toBe(false);
  await close(reopened);
  expect(await reservations.reserve(ports[0]!)).toBe(true);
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

test("a reopened cluster keeps its layout and rejects conflicting options", async () => {
  const first = await openCluster({ brokers: 3 });
  const { layout } = first;
  const ports = layout.nodes.flatMap((node) => Object.values(node.ports));
  expect(new Set(ports).size).toBe(9);
  await close(first);
  const second = await openCluster();
  expect(second.layout).toEqual(layout);
  await close(second);
  await expect(openCluster({ brokers: 5 })).rejects.toThrow("omit --nodes and --roles-apart");
  await expect(openCluster({ areRolesApart: true })).rejects.toThrow("varve reset");
  // A failed open releases the lock.
  await openCluster({ brokers: 3 });
});

test("only occupied ports are replaced on restart", async () => {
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

test("another first port also moves the metrics ports, and leaves the client ports where they were", async () => {
  const port = await freePort(0, new Set());
  const { nodes } = (await openCluster({ port })).layout;
  const inOrder = [
    ...nodes.flatMap(({ ports }) => [ports.client!, ports.cluster!]),
    ...nodes.map(({ ports }) => ports.http),
  ];
  expect(inOrder).toEqual(inOrder.toSorted((a, b) => a - b));
  expect(inOrder[0]).toBeGreaterThanOrEqual(port);
  expect(inOrder.at(-1)).toBeLessThan(port + 100);
});

describe("Kafka ports", () => {
  async function kafkaPorts(options: Partial<LocalClusterOptions>): Promise<readonly number[]> {
    const cluster = await openCluster(options);
    await close(cluster);
    return cluster.layout.nodes.flatMap(({ ports }) => ports.kafka ?? []);
  }

  test("are added to the brokers of an older cluster, and the last choice is remembered", async () => {
    expect(await kafkaPorts({ areRolesApart: true })).toEqual([]);
    const ports = await kafkaPorts({ kafkaPort: "auto" });
    expect(new Set(ports).size).toBe(3);
    for (const kafkaPort of ["auto", 0, undefined] as const) expect(await kafkaPorts({ kafkaPort })).toEqual(ports);
    for (const kafkaPort of ["off", "auto"] as const) expect(await kafkaPorts({ kafkaPort })).toEqual([]);
    expect(await kafkaPorts({ kafkaPort: ports[1] })).toContain(ports[1]);
  });

  test("skip a taken port, and stay where they are once it is free", async () => {
    const [taken, ...others] = await kafkaPorts({ kafkaPort: 0 });
    const stranger = createServer().listen(taken, "127.0.0.1");
    await once(stranger, "listening");
    const [moved, ...kept] = await kafkaPorts({ kafkaPort: "auto" });
    const chosen = await kafkaPorts({ kafkaPort: taken });
    await once(stranger.close(), "close");
    expect(kept).toEqual(others);
    expect(Math.min(moved!, ...chosen)).toBeGreaterThan(taken!);
    expect(await kafkaPorts({ kafkaPort: taken })).toEqual(chosen);
  });

  test("are distinct from the gateway's, which also skip a taken port", async () => {
    const [taken] = await kafkaPorts({ kafkaPort: 0 });
    const stranger = createServer().listen(taken, "127.0.0.1");
    await once(stranger, "listening");
    const cluster = await openCluster({ kafkaPort: "auto", gatewayPort: taken });
    await close(cluster);
    await once(stranger.close(), "close");
    const ports = cluster.layout.nodes.flatMap(({ ports }) => [ports.kafka, ports.gateway]);
    expect(new Set([taken, undefined, ...ports]).size).toBe(8);
    expect(cluster.gatewayUrl).toBe(`http://127.0.0.1:${ports[1]}`);
  });
});

test("a second supervisor is rejected with the first one's pid, even before nodes start", async () => {
  await openCluster({ brokers: 1 });
  await expect(openCluster()).rejects.toThrow(`is up (process ${process.pid})`);
});

test("takeDown accepts a stopped cluster and reports a missing one", async () => {
  await close(await openCluster({ brokers: 3 }));
  const { wasUp, lock } = await takeDown(directory, () => {});
  expect(wasUp).toBe(false);
  await lock.release();
  await expect(takeDown(join(directory, "nowhere"), () => {})).rejects.toThrow("`varve up` creates one");
});

describe("stale pids from a previous run", () => {
  const processesFile = () => join(directory, "processes.json");
  const leave = (supervisor: number, node: number) =>
    writeFileSync(processesFile(), JSON.stringify({ supervisor, nodes: [{ nodeId: 1, pid: node }] }));

  /** An unrelated process that reuses a recorded pid. */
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
    await (await takeDown(directory, () => {})).lock.release();
    expect(existsSync(processesFile())).toBe(false);
  });

  test("do not cause an unrelated process to be killed", async () => {
    await close(await openCluster({ brokers: 1 }));
    const { pid, state } = await stranger();
    leave(pid, pid);
    const other = await nodeDisk(directory).lock();
    await expect(takeDown(directory, () => {})).rejects.toThrow("another process uses it");
    await expect(openCluster()).rejects.toThrow("another process uses it");
    await other.release();
    process.kill(pid, "SIGSTOP");
    while (!/[TZ]/.test(state())) await new Promise((resolve) => setTimeout(resolve, 5));
    // Still suspended, not killed.
    expect(state()).toBe("T");

    const data = join(directory, "node-1");
    mkdirSync(data);
    const node = await nodeDisk(data).lock();
    const { lock } = await takeDown(directory, () => void node.release());
    await lock.release();
    expect(state()).toBe("T");
  });
});

test("an unwritable directory is reported with advice", async () => {
  // Simulates another user's lock file in a way that also stops root.
  mkdirSync(join(directory, ".lock"));
  const refusal = await openCluster().catch((error: unknown) => error);
  expect(refusal).toMatchObject({
    name: "LocalClusterError",
    exit: "denied",
    message: expect.stringContaining(directory),
    help: expect.stringContaining("sudo"),
  });
});

test("an unknown layout file is left untouched", async () => {
  await close(await openCluster());
  const path = join(directory, "cluster.json");
  const strange = readFileSync(path, "utf8").replace('"version": 1', '"version": 2');
  writeFileSync(path, strange);
  await expect(openCluster()).rejects.toThrow("is corrupt or from another version");
  expect(readFileSync(path, "utf8")).toBe(strange);
});

test.runIf(process.platform === "linux")(
  "nodes start on a full disk, and their pids are recorded once they serve",
  async () => {
    const { supervisor } = await openCluster({ brokers: 1 });
    const path = join(directory, "processes.json");
    // /dev/full fails every write with ENOSPC.
    symlinkSync("/dev/full", `${path}.new`);
    supervisor.start();
    rmSync(`${path}.new`);
    await supervisor.whenServing(new AbortController().signal);
    expect(JSON.parse(readFileSync(path, "utf8")).nodes).toEqual([{ nodeId: 1, pid: supervisor.pidOf(1) }]);
  },
);

describe("protocol gateways", () => {
  /** The first of four free ports, below those that the cluster takes at random. */
  async function freeRange(): Promise<number> {
    for (;;) {
      const first = await freePort(10_000 + Math.floor(Math.random() * 4_000), new Set());
      if ((await Promise.all([1, 2, 3].map((step) => isFree(first + step)))).every(Boolean)) return first;
    }
  }

  test("a protocol without a port keeps its earlier one, or else has the standard one", () => {
    const choice = { mqtt: "auto", nats: "auto", redis: 7 } as const;
    expect(firstPortsOf({ nats: 9, zeromq: 8 }, choice, false)).toEqual({ mqtt: 1883, nats: 9, redis: 7 });
    expect(firstPortsOf({}, choice, true)).toEqual({ mqtt: 0, nats: 0, redis: 7 });
  });

  test("brokers take consecutive ports, and keep them and the routes until the next choice", async () => {
    const first = await freeRange();
    const routes = ["plant/#=telemetry"];
    const created = await openCluster({ areRolesApart: true, protocols: { mqtt: first, nats: 0 }, routes });
    const addresses = protocolAddressesOf(created.layout);
    expect(addresses.mqtt).toEqual([0, 1, 2].map((step) => `127.0.0.1:${first + step}`));
    expect(new Set(addresses.nats).size).toBe(3);
    await close(created);

    const reopened = await openCluster();
    const { layout } = reopened;
    expect(protocolAddressesOf(layout)).toEqual(addresses);
    expect(serverArguments("data", layout, layout.nodes[1]!)).toEqual(
      expect.arrayContaining([`--mqtt-listener=127.0.0.1:${first + 1}`, "--gateway-routes=plant/#=telemetry"]),
    );
    expect(serverArguments("data", layout, layout.nodes[3]!).join(" ")).not.toMatch(/mqtt|routes/);
    await close(reopened);

    const changed = (await openCluster({ protocols: { nats: "auto" }, routes: [] })).layout;
    expect([protocolAddressesOf(changed), changed.routes]).toEqual([{ nats: addresses.nats }, []]);
  });

  test("a port that is in use is an error, and the choice is not saved", async () => {
    const first = await freeRange();
    const other = createServer().listen(first + 1, "127.0.0.1");
    onTestFinished(() => void other.close());
    await once(other, "listening");
    await close(await openCluster());
    await expect(openCluster({ protocols: { mqtt: 0, redis: first } })).rejects.toMatchObject({
      message: expect.stringContaining(`node 2 needs port ${first + 1} for Redis Pub/Sub, but it is in use`),
      help: expect.stringContaining("--enable mqtt=0,redis=16379"),
    });
    expect(protocolAddressesOf((await openCluster()).layout)).toEqual({});
  });

  test("ranges must not overlap each other or the cluster's other ports", async () => {
    const first = await freeRange();
    await expect(openCluster({ protocols: { mqtt: first, nats: first + 1 } })).rejects.toThrow(
      `node 1 needs port ${first + 1} for NATS, but node 2 has it for MQTT`,
    );
    await expect(openCluster({ kafkaPort: first, protocols: { mqtt: first } })).rejects.toThrow(
      "node 1 has it for its kafka listener",
    );
  });
});
