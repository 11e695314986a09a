// Opening and reopening the stream to a leader.

import type { ConnectPeer, FollowerMessage, LeaderMessage, PeerStreamEvents } from "@varve/api";
import { ClusterError, defaults, toOffset, topicConfigTable, toTopicId } from "@varve/model";
import { Partition } from "@varve/partition";
import { Allowance } from "@varve/runtime";
import { busyClock, createWorld } from "@varve/sim";
import { expect, test } from "vitest";
import { LeaderLink, reopenMsMax } from "../../src/replication/leader-link.ts";

function linking(isBusy = false) {
  const turn = () => new Promise<void>((done) => setImmediate(done));
  const world = createWorld({ seed: 1, turn, compression: {} as never });
  const { clock, logger } = world.node("broker").ports;
  const opened: { readonly address: string; readonly events: PeerStreamEvents<LeaderMessage>; isClosed: boolean }[] =
    [];
  const sent: string[] = [];
  const connect = ((address: string) => ({
    openReplication: (events: PeerStreamEvents<LeaderMessage>) => {
      const stream = { address, events, isClosed: false };
      opened.push(stream);
      const close = () => {
        stream.isClosed = true;
      };
      const send = ({ entries }: FollowerMessage) => {
        for (const { kind, id } of entries) sent.push(`${address} ${kind} ${id.partition}`);
        return true;
      };
      return { send, close };
    },
    close: async () => {},
  })) as unknown as ConnectPeer;
  const link = new LeaderLink({
    leader: 2,
    clock: isBusy ? busyClock(clock) : clock,
    logger,
    connect,
    memory: new Allowance(2 ** 30),
  });
  const end = toOffset(0);
  const followershipOf = (partition: number) => {
    const log = {
      id: { topicId: toTopicId("AAAAAAAAAAAAAAAAAAAAAQ"), partition },
      logStart: end,
      logEnd: end,
      durableEnd: end,
      cleaning: { cleanedOffset: end, targetOffset: end },
      onDurable: () => {},
      noteReplicaCleaning: () => {},
    };
    return new Partition("orders", log as never, defaults(topicConfigTable)).follow({ leader: 2, leaderEpoch: 1 })!;
  };
  return { world, link, opened, sent, followership: followershipOf(0), followershipOf };
}

const broken = new ClusterError("NETWORK_EXCEPTION", "the connection broke");

test("the stream opens for the first partition and closes after the last", async () => {
  const { link, opened, followership } = linking();
  link.setEndpoint("two:7071", "first");
  expect(opened).toEqual([]);
  link.follow(followership);
  link.follow(followership);
  expect(opened.map(({ address }) => address)).toEqual(["two:7071"]);
  link.leave(followership.id);
  expect(link.isIdle).toBe(true);
  link.close();
  expect(opened[0]!.isClosed).toBe(true);
});

test("a short-lived stream reopens with backoff of up to a second", async () => {
  const { world, link, opened, followership } = linking();
  link.setEndpoint("two:7071", "first");
  link.follow(followership);
  const pausesMs: number[] = [];
  for (let count = 1; count < 12; count += 1) {
    const endedMs = world.nowMs;
    opened.at(-1)!.events.closed(broken);
    await world.runUntil(() => opened.length > count, 2 * reopenMsMax);
    pausesMs.push(Math.round(world.nowMs - endedMs));
  }
  expect(pausesMs.slice(0, 4)).toEqual([20, 40, 80, 160]);
  expect(pausesMs.at(-1)).toBe(reopenMsMax);
  link.close();
});

test("reconnects at once when the leader restarts or moves", async () => {
  const { world, link, opened, followership } = linking();
  link.setEndpoint("two:7071", "first");
  link.follow(followership);
  opened[0]!.events.closed(broken);
  link.setEndpoint("two:7071", "second");
  link.setEndpoint("two:7072", "second");
  expect(opened.map(({ address, isClosed }) => [address, isClosed])).toEqual([
    ["two:7071", false],
    ["two:7071", true],
    ["two:7072", false],
  ]);
  await world.runFor(10 * reopenMsMax);
  expect(opened.length).toBe(3);
  link.close();
});

test("a stream takes on many partitions in slices, and respects changes between them", async () => {
  const { world, link, sent, followershipOf } = linking(true);
  const followerships = Array.from({ length: 201 }, (_, partition) => followershipOf(partition));
  for (const followership of followerships.slice(0, 200)) link.follow(followership);
  link.setEndpoint("old", "first");
  link.setEndpoint("new", "second");
  link.leave(followerships[199]!.id);
  link.follow(followerships[200]!);
  await Promise.resolve();
  expect(sent.length).toBeLessThan(100);
  await world.runFor(10);
  const expected = followerships.flatMap(({ id }) => (id.partition === 199 ? [] : `new position ${id.partition}`));
  expect(sent.toSorted()).toEqual(expected.toSorted());
  link.close();
});
