// Adding and removing controllers in a running cluster.

import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { patient } from "../platform.ts";
import { Cluster, type Member } from "./cluster.ts";
import { elected, electionTimeoutMs, followers, level, propose, quick, three } from "./three-controllers.ts";

function add(cluster: Cluster, member: Member, address: string = member.address): Promise<void> {
  return cluster.world.run(
    cluster.leader!.instance!.quorum!.addMember({ nodeId: member.id, address }, patient),
    60_000,
  );
}

function remove(cluster: Cluster, member: Member): Promise<boolean> {
  return cluster.world.run(cluster.leader!.instance!.quorum!.removeMember(member.id, patient), 60_000);
}

const voterIds = ({ voters }: Cluster) => voters.map(({ id }) => id).sort();

async function replaced(cluster: Cluster, gone: Member, next: Member): Promise<void> {
  await remove(cluster, gone);
  await add(cluster, next);
  await cluster.world.runUntil(() => cluster.voters.includes(next), 10_000);
}

test("a dead controller's replacement catches up and votes", async () => {
  using cluster = await three({ joiners: 1 });
  await propose(cluster, "a");
  const [gone, stays] = followers(cluster) as readonly [Member, Member];
  const fourth = cluster.member(4);
  gone.kill("process");
  await replaced(cluster, gone, fourth);
  expect(voterIds(cluster)).toEqual([cluster.leader!.id, stays.id, 4].sort());
  await level(cluster);
  expect(fourth.instance!.machine.entries).toContain("1 a");

  // Stop one of the voters, so that an election needs the fourth node.
  cluster.leader!.kill("process");
  await elected(cluster, 5_000);
  expect(await propose(cluster, "b")).toBe("committed");
  await level(cluster);
  expect(fourth.instance!.machine.entries.at(-1)).toMatch(/ b$/);
});

test("a controller warns that it waits to be added, not of data loss, until it joins", async () => {
  using cluster = await three({ joiners: 1 });
  await propose(cluster, "a");
  const fourth = cluster.member(4);
  const said = async () => {
    const before = fourth.node.logBook.lines.length;
    await cluster.world.runFor(25 * electionTimeoutMs);
    const lines = fourth.node.logBook.lines.slice(before).filter(({ level }) => level === "warn");
    return lines.map(({ message, fields: { add } }) => [message, add]);
  };
  const waits = ["it waits until it is added", "varve controller add 4@HOST:PORT"].map((text) =>
    expect.stringContaining(text),
  );
  expect(await said()).toEqual([waits]);
  fourth.kill("process");
  fourth.start();
  expect(await said()).toEqual([waits, waits]);
  await add(cluster, fourth);
  expect(await said()).toEqual([]);
});

test("rejects removing a running controller, and adding one while a voter is down", async () => {
  using cluster = await three({ joiners: 1 });
  const [one, other] = followers(cluster) as readonly [Member, Member];
  await expect(remove(cluster, one)).rejects.toMatchObject({
    code: "INVALID_REQUEST",
    message: `controller ${one.id} is running; stop it first`,
  });
  one.kill("process");
  await propose(cluster, "a");
  await add(cluster, cluster.member(4));
  // It does not know of the fourth, so it would report three members to a peer that lost its disk.
  await cluster.world.runFor(5_000);
  expect(voterIds(cluster)).toEqual([1, 2, 3]);
  one.start();
  await cluster.world.runUntil(() => cluster.voters.length === 4, 10_000);
  other.kill("process");
  await remove(cluster, other);
  expect(voterIds(cluster)).not.toContain(other.id);
});

test("two concurrent additions both complete, even on a slow disk", async () => {
  using cluster = await three({ joiners: 2, faults: { ...noFaults, disk: { ...noFaults.disk, syncMs: 60 } } });
  const { quorum } = cluster.leader!.instance!;
  let count = 0;
  const added = [4, 5].map(async (id) => {
    await quorum!.addMember({ nodeId: id, address: cluster.member(id).address }, patient);
    count += 1;
  });
  // The leader always has a write pending while it receives its followers' acks.
  for (let tries = 0; count < added.length && tries < 100; tries += 1) await propose(cluster, "a");
  expect(count).toBe(added.length);
});

test("adding and removing are idempotent", async () => {
  using cluster = await three({ joiners: 1 });
  for (let tries = 0; tries < 2; tries += 1) await add(cluster, cluster.member(4));
  await cluster.world.runUntil(() => cluster.voters.length === 4, 10_000);
  cluster.member(4).kill("process");
  for (let tries = 0; tries < 2; tries += 1) await remove(cluster, cluster.member(4));
  expect(voterIds(cluster)).toEqual([1, 2, 3]);
});

test("a removed controller that returns neither deposes the leader nor receives entries", async () => {
  using cluster = await three({ joiners: 1 });
  const [gone] = followers(cluster) as readonly [Member];
  gone.kill("process");
  await replaced(cluster, gone, cluster.member(4));
  const { leader } = cluster;
  const { term } = leader!.instance!.machine.current as { term: number };
  gone.start();
  await cluster.world.runFor(20_000);
  await propose(cluster, "later");
  expect(cluster.leader).toBe(leader);
  expect(leader!.instance!.machine.current).toEqual({ kind: "leader", term });
  expect(gone.instance!.machine.entries.join()).not.toContain("later");
});

test("a blank controller finds the current members from its bootstrap settings", async () => {
  using cluster = await three({ joiners: 2 });
  const [first, second] = followers(cluster) as readonly [Member, Member];
  const [leader, fourth, fifth] = [cluster.leader!, cluster.member(4), cluster.member(5)];
  first.kill("process");
  await replaced(cluster, first, fourth);
  second.kill("process");
  await replaced(cluster, second, fifth);
  expect(voterIds(cluster)).toEqual([leader.id, 4, 5].sort());
  // Both nodes that it knows have left the quorum. One still runs and knows the new members.
  leader.kill("power");
  leader.node.disk.replace();
  await elected(cluster, 5_000);
  second.start();
  leader.start();
  await cluster.world.runUntil(
    () => leader.instance?.machine.entries.length === cluster.promises.committed.length,
    60_000,
  );
  fourth.kill("process");
  await elected(cluster, 5_000);
  expect(await propose(cluster, "with its vote")).toBe("committed");
});

test("a controller configured as the only voter adds no member", async () => {
  using cluster = await three({ size: 1 });
  const added = cluster.world.run(
    cluster.leader!.instance!.quorum!.addMember({ nodeId: 2, address: "c2:7071" }, patient),
  );
  await expect(added).rejects.toMatchObject({
    message: expect.stringContaining("first restart it with all future controllers"),
  });
});

test("two of five that are lost at once can be removed one after the other", async () => {
  using cluster = await three({ size: 5 });
  await propose(cluster, "a");
  const old = cluster.leader!;
  const other = followers(cluster)[0]!;
  old.kill("process");
  other.kill("process");
  await elected(cluster, 5_000);
  await propose(cluster, "b");
  await cluster.world.runFor(5_000);
  const outcomes: string[] = [];
  for (const gone of [old, other, old])
    await remove(cluster, gone).then(
      () => outcomes.push("ok"),
      (error) => outcomes.push(error.message),
    );
  expect(outcomes).toEqual(["ok", "ok", "ok"]);
});

test("a blank controller whose configured peers are gone learns the members from inbound messages", async () => {
  using cluster = await three({ joiners: 2 });
  const [first, second] = followers(cluster) as readonly [Member, Member];
  const stays = cluster.leader!;
  first.kill("process");
  await replaced(cluster, first, cluster.member(4));
  second.kill("process");
  await replaced(cluster, second, cluster.member(5));
  stays.kill("power");
  stays.node.disk.replace();
  await elected(cluster, 5_000);
  stays.start();
  await cluster.world.runFor(120_000);
  expect(stays.instance!.machine.entries.length).toBe(cluster.promises.committed.length);
});

/**
 * The simulated network looks at the node's number only: here an address counts, and one that
 * grpc-js cannot parse throws, as it does there.
 */
async function withAddresses(joiners: number): Promise<Cluster> {
  const cluster = new Cluster({ seed: 1, size: 3, joiners, electionTimeoutMs, ...quick });
  const connect = cluster.network.connect.bind(cluster.network);
  cluster.network.connect = (peer) => {
    const to = connect(peer);
    return (address, nodeId) => {
      if (address.includes("\n")) throw new Error("Could not parse target name");
      return to(address, address === `c${nodeId}:7071` ? nodeId : 99);
    };
  };
  for (const member of cluster.members) member.start();
  await cluster.world.runUntil(() => cluster.members.every(({ instance }) => instance?.hasStarted), 1_000);
  await elected(cluster);
  return cluster;
}

test("mistyped address is rejected, or put right by the same command", async () => {
  using cluster = await withAddresses(1);
  await add(cluster, cluster.member(4), "c3:7071").catch(() => {});
  await add(cluster, cluster.member(4));
  await cluster.world.runFor(20_000);
  expect(voterIds(cluster)).toEqual([1, 2, 3, 4]);
});

test("an unparsable address fails the request without stopping a controller", async () => {
  using cluster = await withAddresses(1);
  await add(cluster, cluster.member(4), "c4:7071\n").catch(() => {});
  await cluster.world.runFor(20_000);
  expect(cluster.members.map(({ instance }) => instance !== undefined)).toEqual([true, true, true, true]);
});

for (const withLearner of [false, true])
  test(`a learner that died keeps no later one from voting: ${withLearner ? "it is there" : "control, without it"}`, async () => {
    using cluster = await three({ joiners: 2 });
    const [down] = followers(cluster) as readonly [Member];
    down.kill("process");
    await propose(cluster, "a");
    if (withLearner) await add(cluster, cluster.member(4));
    await cluster.world.runFor(1_000);
    cluster.member(4).kill("process");
    // The voter is replaced as the documentation has it: the first command, then the second.
    await remove(cluster, down);
    // A new node: its disk is empty.
    cluster.member(5).kill("power");
    cluster.member(5).node.disk.replace();
    await cluster.world.runFor(10_000);
    cluster.member(5).start();
    await cluster.world.runFor(1_000);
    await add(cluster, cluster.member(5));
    await cluster.world.runFor(60_000);
    expect(voterIds(cluster).includes(5)).toBe(true);
  });
