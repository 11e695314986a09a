// Operator commands against four nodes, three of them controllers.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LocalCluster } from "@varve/local-cluster";
import { afterAll, beforeAll, expect, test } from "vitest";
import { json, type Options, runCommand } from "../../support/processes/command.ts";
import { bareEnvironment, varve } from "../../support/processes/server-process.ts";

const stopMsMax = 60_000;
const unhurried = new AbortController().signal;
const directory = mkdtempSync(join(tmpdir(), "varve-operators-"));
let cluster: LocalCluster;

beforeAll(async () => {
  cluster = await LocalCluster.open({
    folder: directory,
    brokers: 4,
    areRolesApart: false,
    port: 0,
    kafkaPort: 0,
    program: {
      file: process.execPath,
      args: [varve],
      environment: { ...bareEnvironment(), VARVE_LOG_LEVEL: "error", VARVE_AUTO_LEADER_REBALANCE_ENABLE: "false" },
    },
    isPretty: false,
    tell: () => {},
    say: () => {},
  });
  cluster.supervisor.start();
  await cluster.supervisor.whenServing(unhurried);
  expect((await run(["topic", "create", "t", "--partitions", "4", "--replication-factor", "2"])).code).toBe(0);
  expect((await run(["cluster", "health", "--wait"])).code).toBe(0);
});

afterAll(async () => {
  await cluster.stop(stopMsMax);
  rmSync(directory, { recursive: true, force: true });
});

function run(args: readonly string[], options: Options = {}) {
  const environment = { VARVE_BOOTSTRAP: cluster.bootstrap, VARVE_TIMEOUT: "60s" };
  return runCommand(args, { ...options, environment: { ...environment, ...options.environment } });
}

interface Partition {
  readonly partition: number;
  readonly leader: number | null;
  readonly replicas: readonly number[];
  readonly inSyncReplicas: readonly number[];
}

async function partitions(): Promise<readonly Partition[]> {
  return json((await run(["partition", "ls", "t", "--format", "json"])).out) as readonly Partition[];
}

test("a healthy cluster reports its health and nodes", async () => {
  const [info, health, nodes, unhealthy] = await Promise.all([
    run(["cluster", "info", "--format", "json"]),
    run(["cluster", "health"]),
    run(["cluster", "nodes", "--format", "json"]),
    run(["partition", "ls", "--unhealthy"]),
  ]);
  expect(json(info.out)).toMatchObject({
    clusterId: cluster.layout.clusterId,
    brokers: 4,
    brokersUp: 4,
    topics: 1,
    partitions: 4,
    isHealthy: true,
  });
  expect(health).toMatchObject({ code: 0, out: "healthy: 4 brokers, 4 partitions, all in sync\n" });
  const listed = json(nodes.out) as readonly {
    nodeId: number;
    state: string;
    leads: number;
    isController: boolean;
    isActiveController: boolean;
  }[];
  expect(listed.map(({ nodeId, state, leads }) => [nodeId, state, leads])).toEqual(
    [1, 2, 3, 4].map((nodeId) => [nodeId, "up", 1]),
  );
  expect(listed.filter(({ isController }) => isController)).toHaveLength(3);
  expect(listed.filter(({ isActiveController }) => isActiveController)).toHaveLength(1);
  expect(unhealthy).toMatchObject({ code: 0, out: "", err: expect.stringContaining("all partitions have a leader") });
});

test("a node of a cluster has every metric that docs/reference/metrics.md lists", async () => {
  const response = await fetch(`http://127.0.0.1:${cluster.layout.nodes[0]!.ports.http}/metrics`);
  const scraped = [...(await response.text()).matchAll(/^# HELP (varve_\w+ .+)$/gm)].map(([, metric]) => metric!);
  // The gateway's metrics have their own table, since they exist only once it is loaded.
  const [, section] = readFileSync(join(import.meta.dirname, "../../../docs/reference/metrics.md"), "utf8").split(
    "\n## Every node\n",
  );
  const documented = [...section!.matchAll(/^\| `(varve_\w+)` \| (.+) \|$/gm)].map(
    ([, name, help]) => `${name} ${help}`,
  );
  expect(documented).toEqual(scraped.sort());
});

test("a demoted node stays only in the ISRs that have no spare replica, until it is readmitted", async () => {
  expect((await run(["topic", "create", "spare", "--partitions", "4", "--replication-factor", "3"])).code).toBe(0);
  expect(await run(["cluster", "demote", "2"])).toMatchObject({
    code: 0,
    out: "node 2 is demoted until `varve cluster readmit 2`\npartitions that still need it in the ISR: 2, of which it leads 0\n",
  });
  expect((await run(["cluster", "nodes"])).out).toContain("demoted (operator)");
  expect(await run(["cluster", "health"])).toMatchObject({
    code: 7,
    out: expect.stringContaining("broker 2 was demoted by an operator, yet 2 partitions need it in the ISR"),
  });
  // For one partition of "spare", only the demoted node could replace node 4.
  expect(await run(["partition", "move", "--from", "4"])).toMatchObject({
    code: 1,
    err: expect.stringContaining("nothing was moved"),
  });
  expect((await run(["cluster", "readmit", "2"])).code).toBe(0);
  expect((await run(["cluster", "health", "--wait"])).code).toBe(0);
  expect((await run(["partition", "elect"])).code).toBe(0);
  expect((await run(["topic", "rm", "spare", "--yes"])).code).toBe(0);
});

test("a drained broker leads nothing until the drain is undone and an election runs", async () => {
  const [before] = await partitions();
  const nodeId = before!.leader!;
  expect(await run(["cluster", "drain", String(nodeId)])).toMatchObject({
    code: 0,
    out: `node ${nodeId} leads no partitions and can be stopped\n`,
  });
  expect((await partitions()).map(({ leader }) => leader)).not.toContain(nodeId);
  const rejected = await run(["partition", "elect", "t"]);
  expect(rejected).toMatchObject({ code: 1, out: expect.stringContaining("PREFERRED_LEADER_NOT_AVAILABLE") });
  expect((await run(["cluster", "drain", String(nodeId), "--undo"])).code).toBe(0);
  expect(await run(["partition", "elect", "t", "0"])).toMatchObject({ code: 0, out: `t-0 is led by node ${nodeId}\n` });
  expect(await run(["partition", "elect", "t"])).toMatchObject({
    code: 0,
    out: "",
    err: expect.stringContaining("nothing to do"),
  });
  expect(await run(["partition", "elect", "t", "99"])).toMatchObject({
    code: 3,
    err: expect.stringContaining("has no partition 99"),
  });
});

test("a reassigned partition keeps its records", async () => {
  expect((await run(["produce", "t", "--partition", "1", "-q"], { input: "one\ntwo\n" })).code).toBe(0);
  const { replicas } = (await partitions())[1]!;
  const newcomer = [1, 2, 3].find((nodeId) => !replicas.includes(nodeId))!;
  const to = [newcomer, replicas[0]!];
  const moved = await run(["partition", "move", "t", "1", "--to", to.join(","), "--wait"]);
  expect(moved).toMatchObject({ code: 0, out: expect.stringContaining(`t-1 is on ${to.join(", ")}`) });
  expect((await run(["consume", "t", "--partition", "1", "-q"])).out).toBe("one\ntwo\n");
  expect(await run(["partition", "move", "t", "1", "--cancel"])).toMatchObject({
    code: 1,
    err: expect.stringContaining("NO_REASSIGNMENT_IN_PROGRESS"),
  });
});

test("the replicas of a topic are compared, and are the same", async () => {
  expect(await run(["partition", "verify", "t"])).toMatchObject({
    code: 0,
    err: "",
    out: expect.stringMatching(/^t-1 {2}offsets 0 to 2, .* the same on \d, \d$/m),
  });
});

test.each([
  [["cluster", "drain", "second"], 2, "a node id must be a number"],
  [["cluster", "drain", "9"], 5, "no broker 9"],
  [["cluster", "remove", "9"], 3, "no broker 9 is registered"],
  [["cluster", "remove", "1"], 1, "broker 1 is up; stop it first"],
  [["controller", "add", "4@127.0.0.1:1"], 1, "node 4 does not run as a controller"],
  [["controller", "add", "4"], 2, "4@10.0.0.4:7071"],
  [["cluster", "remove", "4"], 1, "broker 4 is up; stop it first"],
  [["partition", "move", "--from", "9"], 3, "no broker 9"],
  [["partition", "move", "t", "0", "--from", "4"], 2, "--from cannot be combined"],
  [["partition", "move", "--from", "4", "--to", "4"], 1, "nothing was moved"],
  [["partition", "move", "--from", "4", "--throttle", "10000000000000000000"], 2, "--throttle must be"],
  [["cluster", "balance", "--set-throttle", "10000000000GB/s"], 2, "--set-throttle must be"],
  [["partition", "move", "t", "0", "--cancel", "--throttle", "1MB/s"], 2, "--throttle cannot be combined"],
  [["cluster", "balance", "--cancel", "--throttle", "1MB"], 2, "exclude each other"],
  [["partition", "move", "t", "--to", "1,2"], 2, "give a topic and a partition"],
  [["partition", "move", "t", "0"], 2, "either --to or --cancel"],
  [["partition", "move", "t", "0", "--to", "1,1"], 2, "--to must list distinct"],
  [["partition", "move", "t", "0", "--to", "1,9"], 1, "INVALID_REPLICA_ASSIGNMENT"],
  [["partition", "move", "t", "7", "--to", "1,2"], 3, "has no partition 7"],
  [["partition", "ls", "nowhere"], 3, "nowhere"],
])("varve %j ends with %i", async (args, code, message) => {
  expect(await run(args)).toMatchObject({ code, out: "", err: expect.stringContaining(message) });
});

test("the cluster is unhealthy while a broker is down, and recovers when it returns", async () => {
  const [{ replicas }] = (await partitions()) as readonly [Partition];
  await cluster.supervisor.kill(replicas[0]!);
  let degraded = await run(["cluster", "health"]);
  // The controller fences a disconnected broker only after a grace period.
  while (!/broker \d is down/.test(degraded.out)) degraded = await run(["cluster", "health"]);
  expect(degraded).toMatchObject({ code: 7, out: expect.stringMatching(/broker \d is down/) });
  expect((await run(["partition", "ls", "--unhealthy", "--format", "json"])).out).toContain('"partition":0');
  cluster.supervisor.start();
  await cluster.supervisor.whenServing(unhurried);
  expect((await run(["cluster", "health", "--wait"])).code).toBe(0);
});

test("a broker is decommissioned: drained, emptied, stopped and removed", async () => {
  expect((await run(["cluster", "drain", "4"])).code).toBe(0);
  expect((await partitions()).some(({ replicas }) => replicas.includes(4))).toBe(true);
  await cluster.supervisor.kill(4);
  let rejected = await run(["cluster", "remove", "4", "--format", "json"]);
  // The controller fences a disconnected broker only after a grace period.
  while (rejected.err.includes("is up")) rejected = await run(["cluster", "remove", "4", "--format", "json"]);
  expect(rejected.code).toBe(1);
  expect(json(rejected.err)).toEqual({
    error: {
      code: "INVALID_REQUEST",
      message: expect.stringContaining("broker 4 has replicas of"),
      help: expect.stringContaining("`varve partition move --from 4 --wait`"),
    },
  });
  expect(await run(["partition", "move", "--from", "4", "--wait"])).toMatchObject({
    code: 0,
    out: "node 4 holds no replicas\n",
    err: "",
  });
  for (const { replicas } of await partitions()) expect(replicas).toHaveLength(2);
  expect(await run(["cluster", "remove", "4"])).toMatchObject({ code: 0, out: "node 4 is removed\n" });
  expect(await run(["cluster", "remove", "4"])).toMatchObject({
    code: 3,
    err: expect.stringContaining("No broker is registered with this id"),
  });
  expect(await run(["cluster", "health", "--wait"])).toMatchObject({
    code: 0,
    out: "healthy: 3 brokers, 4 partitions, all in sync\n",
  });
  cluster.supervisor.start();
  await cluster.supervisor.whenServing(unhurried);
  const nodes = json((await run(["cluster", "nodes", "--format", "json"])).out) as readonly {
    nodeId: number;
    replicas: number;
  }[];
  expect(nodes.at(-1)).toMatchObject({ nodeId: 4, state: "up", replicas: 0 });
});
