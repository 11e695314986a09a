// NATS queue groups while their members change, and the liveness of connections.

import { bytesOfSubject, type NodeId, subjectOfBytes } from "@varve/model";
import { sleep, type TcpSocket } from "@varve/runtime";
import { healthyNetwork, noFaults, type SimPorts } from "@varve/sim";
import { expect, test } from "vitest";
import { inPlannedCluster, type SmallCluster, settings } from "../../../../../test/sim/scenarios/small-world.ts";
import { bothRoles, planServers } from "../../../../../test/sim/server-plans.ts";
import { leavingBatchMax } from "../../src/limits.ts";

class Client {
  /** The payloads of its messages. */
  readonly got: number[] = [];
  /** Its other lines. */
  readonly lines: string[] = [];
  isClosed = false;
  respondsToPing = true;
  socket!: TcpSocket;
  #input = "";
  readonly #flushes: (() => void)[] = [];

  static async connect({ ports }: SmallCluster, node: number): Promise<Client> {
    const client = new Client();
    client.socket = await (ports as SimPorts).tcp.connect(`n${node}:4222`, client, new AbortController().signal);
    await client.flush('CONNECT {"verbose":false}\r\n');
    return client;
  }

  send(text: string): void {
    this.socket.write([bytesOfSubject(text)], () => {});
  }

  flush(text: string): Promise<void> {
    this.send(`${text}PING\r\n`);
    return new Promise((resolve) => this.#flushes.push(resolve));
  }

  data(chunk: Uint8Array): void {
    const lines = (this.#input + subjectOfBytes(chunk)).split("\r\n");
    this.#input = lines.pop()!;
    for (const line of lines) {
      if (/^\d+$/.test(line)) this.got.push(Number(line));
      else if (line === "PONG") this.#flushes.shift()!();
      else if (!/^(MSG|INFO) /.test(line)) this.lines.push(line);
      if (line === "PING" && this.respondsToPing) this.send("PONG\r\n");
    }
  }

  closed(): void {
    this.isClosed = true;
  }
}

function inNatsCluster(
  seed: number,
  size: number,
  scenario: (cluster: SmallCluster) => Promise<void>,
  withoutNats = "",
): Promise<void> {
  const shape = Array.from({ length: size }, () => bothRoles);
  const plans = planServers(shape, "dmFydmUtc21hbGwtd29ybA", (name) => ({
    ...settings,
    "nats.listener": name === withoutNats ? "" : `${name}:4222`,
  }));
  const faults = { ...noFaults, network: { ...healthyNetwork, delayMsMean: 3 } };
  return inPlannedCluster(seed, plans, faults, (cluster) => cluster.world.run(scenario(cluster), 400_000));
}

const sorted = (members: readonly Client[]) => members.flatMap(({ got }) => got).sort((one, other) => one - other);
const upTo = (count: number) => Array.from({ length: count }, (_, at) => at);

test.each([1, 2])("each record of a producer reaches one member while members join and drain (seed %i)", (seed) =>
  inNatsCluster(seed, 3, async (cluster) => {
    const members: Client[] = [];
    const join = async (node: number) => {
      const member = await Client.connect(cluster, node);
      members.push(member);
      await member.flush(`SUB ${members.length % 2 ? "jobs.*" : "jobs.a"} workers 1\r\n`);
      return member;
    };
    const drain = async (member: Client) => {
      await member.flush("UNSUB 1\r\n");
      member.socket.destroy();
    };
    const first = await join(1);
    const sends: Promise<unknown>[] = [];
    let isRunning = true;
    const producing = (async () => {
      for (; isRunning; await sleep(cluster.ports.clock, 1))
        sends.push(cluster.varve.send("nats", { key: "jobs.a", value: `${sends.length}` }));
    })();
    const last = await join(3);
    await drain(first);
    const churn = async (node: number) => {
      for (let round = 0; round < 4; round += 1) {
        const member = await join(1 + ((node + round * node) % 3));
        await sleep(cluster.ports.clock, 50);
        await drain(member);
      }
    };
    await Promise.all([churn(1), churn(2), churn(3)]);
    isRunning = false;
    await Promise.all([producing, ...sends]);
    await drain(last);

    expect(sorted(members)).toEqual(upTo(sends.length));
    expect(members.filter(({ got }) => got.length > 0).length).toBeGreaterThan(10);
  }),
);

/** Joins a member on each node, and publishes through the last every 20 ms until `stop`. */
async function startLoad(cluster: SmallCluster, nodes: readonly number[]) {
  const members = await Promise.all(nodes.map((node) => Client.connect(cluster, node)));
  for (const member of members) await member.flush("SUB jobs workers 1\r\n");
  const publisher = await Client.connect(cluster, nodes.at(-1)!);
  const load = { members, sent: 0, stop };
  let isRunning = true;
  const publishing = (async () => {
    for (; isRunning; await sleep(cluster.ports.clock, 20)) {
      await publisher.flush(`PUB jobs ${`${load.sent}`.length}\r\n${load.sent}\r\n`);
      load.sent += 1;
    }
  })();
  async function stop(): Promise<void> {
    isRunning = false;
    await publishing;
    await sleep(cluster.ports.clock, 2_000);
  }
  await sleep(cluster.ports.clock, 200);
  return load;
}

test("a group goes on while its arbiter stalls, and the arbiter repeats nothing afterwards", () =>
  inNatsCluster(3, 3, async (cluster) => {
    const load = await startLoad(cluster, [1, 2, 3]);
    cluster.servers[0]!.node.pause(10_000);
    await sleep(cluster.ports.clock, 7_000);
    const forgottenAt = load.sent;
    await sleep(cluster.ports.clock, 5_000);
    await load.stop();

    const got = sorted(load.members);
    expect(got).toEqual([...new Set(got)]);
    expect(got.filter((at) => at >= forgottenAt)).toEqual(upTo(load.sent).slice(forgottenAt));
    expect(load.sent - forgottenAt).toBeGreaterThan(20);
  }));

test("a killed node's share moves as soon as the node is fenced", () =>
  inNatsCluster(5, 3, async (cluster) => {
    const load = await startLoad(cluster, [1, 2, 3]);
    cluster.servers[0]!.kill("process", 60_000);
    const isFenced = ({ view }: SmallCluster["servers"][number]) =>
      view!.broker!.metadata!.image.brokers.get(1 as NodeId)!.isFenced;
    while (!cluster.servers.slice(1).every(isFenced)) await sleep(cluster.ports.clock, 5);
    const fencedAt = load.sent + 1;
    await sleep(cluster.ports.clock, 1_500);
    await load.stop();
    expect(sorted(load.members).filter((at) => at >= fencedAt)).toEqual(upTo(load.sent).slice(fencedAt));
    expect(load.sent - fencedAt).toBeGreaterThan(10);
  }));

test("a node that is behind repeats nothing when the first arbiter dies as the group changes", () =>
  inNatsCluster(7, 3, async (cluster) => {
    const load = await startLoad(cluster, [1, 3, 2]);
    cluster.servers[2]!.node.pause(600);
    await sleep(cluster.ports.clock, 500);
    cluster.servers[0]!.kill("process", 60_000);
    await sleep(cluster.ports.clock, 3_000);
    await load.stop();
    const got = sorted(load.members);
    expect(got).toEqual([...new Set(got)]);
    expect(got.slice(-10)).toEqual(upTo(load.sent).slice(-10));
  }));

test("a restart of the arbiter loses and repeats nothing, also if a lower node lacks NATS", () =>
  inNatsCluster(
    6,
    3,
    async (cluster) => {
      const load = await startLoad(cluster, [2, 3]);
      cluster.servers[1]!.stop();
      await sleep(cluster.ports.clock, 3_000);
      await load.stop();
      expect(load.members[0]!.isClosed).toBe(true);
      expect(sorted(load.members)).toEqual(upTo(load.sent));
    },
    "n1",
  ));

test("pipelined SUB, PUB and UNSUB share their round trips, and keep their order", () =>
  inNatsCluster(5, 3, async (cluster) => {
    const { clock } = cluster.ports;
    const client = await Client.connect(cluster, 1);
    const publish = (subject: string, value: number) => `PUB ${subject} ${`${value}`.length}\r\n${value}\r\n`;
    await client.flush(`SUB warm 0\r\n${publish("other", 0)}`);
    const startMs = clock.monotonicMs();
    const request = (at: number) => `SUB in.${at} ${at + 1}\r\n${publish(`in.${at}`, at)}`;
    await client.flush(upTo(100).map(request).join(""));
    const next = (at: number) => `UNSUB ${at + 1}\r\n${publish(`in.${at}`, 999)}${request(100 + at)}`;
    await client.flush(upTo(100).map(next).join(""));
    expect(client.got).toEqual(upTo(200));
    expect(clock.monotonicMs() - startMs).toBeLessThan(500);

    client.got.length = 0;
    const late = `SUB a a\r\n${publish("b.1", 1)}SUB b.* b\r\n${publish("b.1", 2)}`;
    const reused = `UNSUB b\r\nSUB c b\r\n${publish("b.1", 3)}${publish("c", 4)}UNSUB b\r\n${publish("c", 5)}`;
    await client.flush(late + reused);
    expect(client).toMatchObject({ got: [2, 4], lines: [] });
  }));

test("a subscriber whose PINGs wait behind its messages is not stale", () =>
  inNatsCluster(6, 1, async (cluster) => {
    const client = await Client.connect(cluster, 1);
    await client.flush("SUB big 1\r\n");
    client.socket.pause();
    const value = `${"x".repeat(500_000)}\r\n7`;
    for (const _ of upTo(8)) await cluster.varve.send("nats", { key: "big", value });
    await sleep(cluster.ports.clock, 361_000);
    client.socket.resume();
    await sleep(cluster.ports.clock, 2_000);
    expect([client.isClosed, client.got.length]).toEqual([false, 8]);
  }));

test("a connection that ignores two PINGs is stale", () =>
  inNatsCluster(4, 1, async (cluster) => {
    const [alive, silent] = [await Client.connect(cluster, 1), await Client.connect(cluster, 1)];
    silent.respondsToPing = false;
    await sleep(cluster.ports.clock, 361_000);
    expect(silent).toMatchObject({ isClosed: true, lines: ["PING", "PING", "-ERR 'Stale Connection'"] });
    expect(alive).toMatchObject({ isClosed: false, lines: ["PING", "PING", "PING"] });
  }));

test("a client with more groups than leave in one batch disconnects, and the remaining members get every message", () =>
  inNatsCluster(1, 2, async (cluster) => {
    const [leaving, staying] = [await Client.connect(cluster, 1), await Client.connect(cluster, 2)];
    const count = 2 * leavingBatchMax + 1;
    await leaving.flush(
      upTo(count)
        .map((at) => `SUB jobs.${at} group-${at} ${at}\r\n`)
        .join(""),
    );
    await staying.flush(`SUB jobs.0 group-0 1\r\nSUB jobs.${count - 1} group-${count - 1} 2\r\n`);
    leaving.socket.destroy();
    await sleep(cluster.ports.clock, 20);
    for (const at of upTo(10))
      await cluster.varve.send("nats", { key: `jobs.${at % 2 === 0 ? 0 : count - 1}`, value: `${at}` });
    await sleep(cluster.ports.clock, 2_000);
    expect(sorted([staying])).toEqual(upTo(10));
    const gatewayBytes = cluster.servers[0]!.ports!.metrics.value("varve_memory_state_bytes", { owner: "gateways" });
    expect(gatewayBytes).toBeLessThan(10_000);
  }));
