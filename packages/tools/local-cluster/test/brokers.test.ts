// The parts of a node with several brokers that need no process. test/system/brokers runs such nodes.

import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { Server } from "node:net";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { defaults, type ServerConfig, serverConfigTable } from "@varve/model";
import type { Observed } from "@varve/server";
import { expect, onTestFinished, test, vi } from "vitest";
import { asClusterNode, brokerConfig, multiBrokerProblems } from "../src/brokers/broker-configs.ts";
import { brokerCountOf } from "../src/brokers/broker-count.ts";
import { BrokerDirectories } from "../src/brokers/broker-directories.ts";
import { mergeMetrics } from "../src/brokers/member/merge-metrics.ts";
import { observeNode } from "../src/brokers/member/node-probes.ts";
import { reserveSharedPorts } from "../src/brokers/port-sharing.ts";
import type { SupervisorCalls } from "../src/brokers/protocol.ts";
import { StopOrder } from "../src/brokers/stop-order.ts";
import { watchForHang } from "../src/brokers/watchdog.ts";
import { freePort } from "../src/free-ports.ts";

const configWith = (settings: Partial<ServerConfig>): ServerConfig => ({ ...defaults(serverConfigTable), ...settings });
const gibibyte = 2 ** 30;
const v2 = { "/proc/self/cgroup": "0::/pods/varve\n" };
const v1 = { "/proc/self/cgroup": "4:memory:/docker/1\n3:cpuset:/other\n2:cpu,cpuacct:/docker/1\n" };
const root = "/sys/fs/cgroup";

test.each<[string, Record<string, string>, number]>([
  ["no cgroups", {}, 8],
  ["no limits", { ...v2, [`${root}/pods/varve/cpu.max`]: "max 100000\n", [`${root}/pods/memory.max`]: "max\n" }, 8],
  ["a CPU limit", { ...v2, [`${root}/pods/varve/cpu.max`]: "450000 100000\n" }, 3],
  ["half a core", { ...v2, [`${root}/pods/varve/cpu.max`]: "50000 100000\n" }, 1],
  ["an ancestor's memory limit", { ...v2, [`${root}/pods/memory.max`]: `${2.5 * gibibyte}\n` }, 2],
  ["a v1 memory limit", { ...v1, [`${root}/memory/docker/1/memory.limit_in_bytes`]: `${5 * gibibyte}\n` }, 5],
  ["a v1 CPU limit", { ...v1, [`${root}/cpu/cpu.cfs_quota_us`]: "600\n", [`${root}/cpu/cpu.cfs_period_us`]: "100" }, 4],
  ["no v1 CPU limit", { ...v1, [`${root}/cpu/cpu.cfs_quota_us`]: "-1\n", [`${root}/cpu/cpu.cfs_period_us`]: "100" }, 8],
])("auto on 12 cores with %s", (_, files, count) => {
  const machine = { cores: 12, memoryBytes: 64 * gibibyte, read: (path: string) => files[path] ?? "" };
  expect(brokerCountOf(configWith({ brokers: "auto" }), machine)).toBe(count);
  expect(brokerCountOf(configWith({ brokers: "auto", roles: ["controller"] }), machine)).toBe(1);
  expect(brokerCountOf(configWith({ brokers: "20" }), machine)).toBe(20);
});

test("an extra broker has its own id, directory and client ports, and shares the host and the gateways", () => {
  const settings = configWith({
    "node.id": 3,
    listener: ["[::]:7070", "127.0.0.1:0"],
    "advertised.listener": ["n3.test:30703", "localhost:7072"],
    "mqtt.listener": "127.0.0.1:1883",
    "pulsar.listener": "127.0.0.1:6650",
    "gateway.listener": "127.0.0.1:8080",
  });
  const node = asClusterNode(settings, "stored-id");
  const shared = {
    "cluster.id": "stored-id",
    "controller.quorum.voters": ["3@127.0.0.1:7071"],
    "broker.host": "node-3",
    "mqtt.listener": "127.0.0.1:1883",
  };
  expect(brokerConfig(node, 1, false)).toMatchObject({ ...shared, "node.id": 3, "data.dir": ".data" });
  expect(brokerConfig(node, 3, true)).toMatchObject({
    ...shared,
    "node.id": 47000303,
    roles: ["broker"],
    "data.dir": join(".data", "extra-brokers", "3"),
    listener: ["[::]:7270", "127.0.0.1:0"],
    "advertised.listener": ["n3.test:30903", "localhost:7272"],
    "cluster.listener": "127.0.0.1:7271",
    "pulsar.listener": "127.0.0.1:6850",
    "gateway.listener": "",
  });
  expect(brokerConfig(node, 3, false)).toMatchObject({ "mqtt.listener": "", "pulsar.listener": "127.0.0.1:6850" });
});

test.each<[Partial<ServerConfig>, string]>([
  [{ roles: ["controller"] }, "roles must include broker"],
  [{ "node.id": 10_000 }, "node.id must be at most 9999"],
  [{ "mqtt.listener": "127.0.0.1:0" }, "mqtt.listener needs a fixed port"],
  [{ "cluster.listener": "127.0.0.1:0" }, "cluster.listener needs a fixed port"],
  [{ "access.control": "enforce", "super.users": ["User:admin"] }, "could bypass access.control"],
  [{ "cluster.listener": "10.0.0.1:7071" }, "is not loopback"],
  [{ "advertised.listener": ["n1.test:65500"] }, "listener of broker 47000102 would be n1.test:65600"],
  [{ insecure: true, "http.listener": "0.0.0.0:7170" }, "would be 127.0.0.1:7170, which http.listener uses"],
])("several brokers are rejected with %j", (settings, problem) => {
  expect(multiBrokerProblems(configWith(settings), [1, 2])).toEqual([expect.stringContaining(problem)]);
});

test("ports are not shared where the system rejects reusePort", async () => {
  const address = `127.0.0.1:${await freePort(0, new Set())}`;
  const { listen } = Server.prototype;
  const spy = vi.spyOn(Server.prototype, "listen").mockImplementation(function (this: Server, options: object) {
    if (!("reusePort" in options && options.reusePort)) return listen.call(this, options);
    queueMicrotask(() => this.emit("error", new Error("listen ENOTSUP")));
    return this;
  });
  onTestFinished(() => spy.mockRestore());
  expect(await reserveSharedPorts([address])).toBe(false);
});

test.runIf(process.platform === "linux")(
  "a reserved port is not given to a second node before any broker has bound it",
  async () => {
    const port = await freePort(0, new Set());
    expect(await reserveSharedPorts([`127.0.0.1:${port}`])).toBe(true);
    await expect(reserveSharedPorts([`127.0.0.1:${port}`])).rejects.toThrow("already in use");
    expect(await reserveSharedPorts([`127.0.0.2:${port}`])).toBe(true);
    const wild = await freePort(0, new Set([port]));
    const reservation = new Server().listen(`\0varve-shared-port 0.0.0.0 ${wild}`);
    onTestFinished(() => void reservation.close());
    await expect(reserveSharedPorts([`127.0.0.1:${wild}`])).rejects.toThrow("already in use");
  },
);

test.each([
  { name: "ten silent checks in a row", outcomes: Array(10).fill("silent"), hangs: true },
  {
    name: "a response between silent checks",
    outcomes: [...Array(9).fill("silent"), "ok", ...Array(9).fill("silent")],
    hangs: false,
  },
])("after $name, a broker counts as hung: $hangs", async ({ outcomes, hangs }) => {
  const link = { isClosed: false, probe: async () => ({ kind: outcomes.shift() }) };
  const wait = async () => {
    link.isClosed = outcomes.length === 0;
  };
  expect(await watchForHang(link, wait)).toBe(hangs);
});

test("a retired broker's directory is deleted only if it holds no segment", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "varve-directories-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const segment = "quarantine/kept-1/00000000000000000000.log";
  for (const file of ["2/meta.properties", `3/${segment}`, "4.removed/meta.properties"]) {
    const path = join(dataDir, "extra-brokers", file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, "");
  }
  const directories = new BrokerDirectories(dataDir);
  const lock = await directories.lock();
  expect(await directories.positions()).toEqual([2, 3]);
  expect(await directories.retire(2)).toBeUndefined();
  const kept = (await directories.retire(3))!;
  await lock.release();
  expect(readdirSync(join(dataDir, "extra-brokers"))).toEqual([".lock", basename(kept)]);
  expect(readdirSync(dirname(join(kept, segment)))).toEqual([basename(segment)]);
});

test("no broker closes before all gateways are drained, and the first waits for the others' exits", async () => {
  const order = new StopOrder(1);
  await order.whenGatewaysDrained(2);
  order.begin([1, 2, 3]);
  const passed: string[] = [];
  for (const id of [1, 2]) void order.whenGatewaysDrained(id).then(() => passed.push(`gateways ${id}`));
  void order.whenDependentsStopped(1).then(() => passed.push("first"));
  await nextTurn();
  expect(passed).toEqual([]);
  order.exited(3);
  await nextTurn();
  expect(passed).toEqual(["gateways 1", "gateways 2"]);
  order.exited(2);
  await nextTurn();
  expect(passed.at(-1)).toBe("first");
});

test("merged metrics keep each metric together, and label every sample", () => {
  const head = "# HELP wait Time waited.\n# TYPE wait histogram\n";
  const first = `${head}wait_bucket{le="+Inf"} 2\nwait_sum 0.5\n\n# TYPE up gauge\nup 1\n`;
  expect(
    mergeMetrics([
      [1, first],
      [2, `# TYPE up gauge\nup 0\n\n${head}wait_sum{topic="a b"} 3\n`],
    ]),
  ).toBe(
    `${head}wait_bucket{broker="1",le="+Inf"} 2\nwait_sum{broker="1"} 0.5\nwait_sum{broker="2",topic="a b"} 3\n\n` +
      '# TYPE up gauge\nup{broker="1"} 1\nup{broker="2"} 0\n',
  );
});

test("a check fails if it does for any broker, and a restarting broker leaves the node live", async () => {
  const check = { name: "replication", problem: undefined, isCatchUp: true };
  const survey = async () => [
    { brokerId: 2, kind: "ok", result: [{ ...check, problem: "behind" }] },
    { brokerId: 3, kind: "absent" },
  ];
  const own = { readiness: () => [check] } as unknown as Observed;
  const node = observeNode(1, own, { survey } as Pick<SupervisorCalls, "survey">);
  expect(await node.readiness()).toEqual([
    { name: "replication", problem: "broker 2: behind", isCatchUp: true },
    { name: "brokers", problem: "broker 3 is starting" },
  ]);
  expect(await node.liveness!()).toEqual([{ name: "brokers" }]);
});
