import { nodeMemberId } from "@varve/api";
import { expect, test } from "vitest";
import { ordersPartition as id, orders } from "../broker-rig.ts";
import { brokerRecord } from "../fake-controller.ts";
import { controllerWith, newEpoch, withQueues } from "./queue-rig.ts";

const member = { groupId: "g", memberId: "node", from: "earliest", partitions: [id] } as const;
const credit = { ...member, maxRecords: 100, maxBytes: 1e6, maxWaitMs: Number.POSITIVE_INFINITY };
const rangesOf = ([{ value }]) => value.ranges.map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset]);

function subscribe(rig) {
  const endings: string[] = [];
  const subscription = rig.api.subscribe(({ code }) => endings.push(code));
  const hold = (generation: number, received: number[] = []) =>
    subscription.hold({ ...member, generation, received: [received] });
  return { subscription, hold, endings };
}

test("credit stands until a record is committed, or until it is withdrawn", () =>
  withQueues(async (rig) => {
    const { subscription } = subscribe(rig);
    const waiting = subscription.acquire(credit);
    await rig.sleep(3_600_000);
    expect((await rig.status()).idleMs).toBe(0);
    await rig.send(["a", "b"]);
    expect(rangesOf(await waiting)).toEqual([[0, 1]]);
    const withdrawn = [subscription.acquire(credit), subscription.acquire(credit)];
    subscription.interrupt();
    expect((await Promise.all(withdrawn)).map(rangesOf)).toEqual([[], []]);
  }));

test("standing credit follows a change of settings", () =>
  withQueues(async (rig) => {
    await rig.configure({ "share.order": "key" });
    await rig.send([{ key: "k" }, { key: "k" }]);
    const { subscription, hold } = subscribe(rig);
    await hold(1);
    expect(rangesOf(await subscription.acquire(credit))).toEqual([[0, 0]]);
    const waiting = subscription.acquire(credit);
    const startMs = rig.clock.monotonicMs();
    await rig.configure({ "share.order": "none" });
    expect(rangesOf(await waiting)).toEqual([[1, 1]]);
    expect(rig.clock.monotonicMs() - startMs).toBeLessThan(1_000);
  }));

test("held locks last as long as the subscription, and one lock duration more", () =>
  withQueues(async (rig) => {
    await rig.configure({ "share.record.lock.duration.ms": 8_000, "share.retry.backoff.ms": 0 });
    await rig.send(["a"]);
    const { subscription, hold, endings } = subscribe(rig);
    await hold(1);
    await subscription.acquire(credit);
    await rig.sleep(3_600_000);
    subscription.close();
    await rig.sleep(7_000);
    expect(await rig.values()).toEqual([]);
    await rig.sleep(1_500);
    expect(await rig.acquire()).toMatchObject([{ value: "a", count: 2 }]);
    expect(endings).toEqual([]);
    await expect(subscription.acquire(credit)).rejects.toMatchObject({ code: "NETWORK_EXCEPTION" });
  }));

test("a request that only returns jobs holds none, may be repeated, and fences a late one", () =>
  withQueues(async (rig) => {
    await rig.configure({ "share.record.lock.duration.ms": 8_000, "share.retry.backoff.ms": 0 });
    await rig.send(["a", "b"]);
    const { subscription } = subscribe(rig);
    const list = (generation: number, received: number[]) =>
      subscription.hold({ ...member, generation, received: [received], onlyReturns: true });
    await subscription.acquire(credit);
    await list(1, [0, 1, 1]);
    await list(3, [0, 0, 1]);
    expect(await list(2, [])).toMatchObject([{ kind: "failed" }]);
    expect(await rig.acquire()).toMatchObject([{ value: "b", count: 1 }]);
    await rig.ack(1);
    await rig.sleep(8_500);
    expect(await rig.acquire()).toMatchObject([{ value: "a", count: 2 }]);
  }));

test("a hold ends the earlier one, returns the jobs that never arrived, and fences a late one", () =>
  withQueues(async (rig) => {
    await rig.send(["a", "b", "c", "d", "e"]);
    const [first, second, late] = [subscribe(rig), subscribe(rig), subscribe(rig)];
    await first.hold(1);
    await first.subscription.acquire(credit);
    const standing = first.subscription.acquire(credit).catch(({ code }) => code);
    // The member knows only another delivery of the last job.
    await second.hold(3, [0, 1, 1, 3, 3, 1, 4, 4, 2]);
    expect(await late.hold(2)).toMatchObject([{ kind: "failed" }]);
    expect(await standing).toBe("NETWORK_EXCEPTION");
    expect(await rig.acquire()).toMatchObject([
      { value: "c", count: 1 },
      { value: "e", count: 1 },
    ]);
    expect([first.endings, second.endings]).toEqual([["NETWORK_EXCEPTION"], []]);
  }));

test("a hold ends with the leadership, and rejects ranges out of order", () => {
  const controller = controllerWith();
  return withQueues(
    async (rig) => {
      await expect(subscribe(rig).hold(1, [3, 4, 1, 1, 2, 1])).rejects.toMatchObject({ code: "INVALID_REQUEST" });
      const { hold, endings } = subscribe(rig);
      await hold(2);
      await rig.commit(newEpoch(orders, 1));
      await rig.sleep(100);
      expect(endings).toEqual(["NOT_LEADER_OR_FOLLOWER"]);
    },
    { controller },
  );
});

test("a fenced node loses its hold, and gets none until it is unfenced", () => {
  const controller = controllerWith();
  controller.api.reassignPartitions = async () => [];
  return withQueues(
    async (rig) => {
      const node = brokerRecord(2, { epoch: 50 });
      const memberId = nodeMemberId({ id: 2, incarnation: node.incarnation });
      const endings: string[] = [];
      const hold = (generation: number) =>
        rig.api.subscribe(({ code }) => endings.push(code)).hold({ ...member, memberId, generation, received: [[]] });
      await rig.commit(node);
      expect(await hold(1)).toMatchObject([{ kind: "ok" }]);
      await rig.commit({ ...node, isFenced: true });
      await rig.sleep(100);
      expect(endings).toEqual(["BROKER_NOT_AVAILABLE"]);
      expect(await hold(2)).toMatchObject([{ failure: { code: "BROKER_NOT_AVAILABLE" } }]);
      await rig.commit(node);
      expect(await hold(3)).toMatchObject([{ kind: "ok" }]);
    },
    { controller },
  );
});

test("after a change of share.owner, only a member with locks may hold under the old owner", () =>
  withQueues(async (rig) => {
    await rig.configure({ "share.owner": "old" });
    await rig.send(["a"]);
    await subscribe(rig).subscription.acquire(credit);
    await rig.configure({ "share.owner": "new" });
    const hold = (memberId: string) =>
      subscribe(rig).subscription.hold({ ...member, memberId, ifOwner: "old", generation: 1, received: [[0, 0, 1]] });
    expect(await hold("other")).toMatchObject([{ failure: { code: "GROUP_ID_NOT_FOUND" } }]);
    expect(await hold("node")).toMatchObject([{ kind: "ok" }]);
  }));
