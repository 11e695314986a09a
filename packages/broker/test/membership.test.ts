// Broker registration, heartbeats and draining.

import { ClusterError, type ErrorCode } from "@varve/model";
import { expect, test } from "vitest";
import { releaseMsMax, silenceMsMax } from "../src/membership/draining.ts";
import {
  batchOf,
  machine,
  ordersPartition,
  partitionRecord,
  type Rig,
  signal,
  topicRecords,
  withBroker,
} from "./broker-rig.ts";
import { brokerRecord, FakeController } from "./fake-controller.ts";

const refuse = (code: ErrorCode) => Promise.reject(new ClusterError(code, "as the test says"));

/** Rejects the first registrations. */
function reluctant(code: ErrorCode, times: number): FakeController {
  const controller = new FakeController();
  const { registerBroker } = controller.api;
  let left = times;
  controller.api.registerBroker = (registration, within) => {
    left -= 1;
    return left >= 0 ? refuse(code) : registerBroker(registration, within);
  };
  return controller;
}

test.each<readonly [ErrorCode, string]>([
  ["NOT_CONTROLLER", "while the controller quorum has no leader"],
  ["DUPLICATE_BROKER_REGISTRATION", "while the controller considers the previous incarnation alive"],
  ["THROTTLING_QUOTA_EXCEEDED", "while the controller has too much to do"],
])("%s: a broker waits to be registered %s", (code) =>
  withBroker(machine(), reluctant(code, 5), async ({ broker, controller }) => {
    expect(controller.registrations).toMatchObject([
      { brokerId: 1, addresses: ["broker-1:7070"], clusterAddress: "broker-1:7071" },
    ]);
    expect(broker.image.brokers.get(1)?.incarnation).toBe(controller.registrations[0]!.incarnation);
  }),
);

test("a broker of another cluster does not start", async () => {
  const starting = withBroker(machine(), reluctant("INCONSISTENT_CLUSTER_ID", 1), async () => {});
  await expect(starting).rejects.toMatchObject({ code: "INCONSISTENT_CLUSTER_ID" });
});

test("a broker heartbeats every second", () =>
  withBroker(machine(), new FakeController(), async ({ controller, sleep }) => {
    await sleep(5_500);
    expect(controller.heartbeats).toHaveLength(5);
    expect(controller.heartbeats[0]).toEqual({
      observations: expect.objectContaining({ stall: undefined, failingLinks: [] }),
      brokerId: 1,
      brokerEpoch: 1,
      isDraining: false,
      problem: undefined,
    });
  }));

test("heartbeats report disk problems", () =>
  withBroker(
    machine(),
    new FakeController(),
    async ({ controller, logs, sleep }) => {
      await sleep(1_500);
      expect(logs.writeRejection).toBeDefined();
      expect(controller.heartbeats).toMatchObject([{ problem: logs.writeRejection!.message }]);
    },
    { diskFreeBytesMin: Number.MAX_SAFE_INTEGER },
  ));

test.each([1_000, 60_000])(
  "the broker promptly reports the start and end of a disk stall, with a heartbeat every %i ms",
  (heartbeatIntervalMs) => {
    const host = machine();
    const script = async ({ broker, controller, logs, sleep }: Rig) => {
      await sleep(100);
      host.disk.stall(20_000);
      const entries = [{ id: ordersPartition, leaderEpoch: undefined, batch: batchOf(["a"]) }];
      const response = broker.api(0).produce({ acks: "all", timeoutMs: 30_000, entries }, signal);
      await sleep(2_900);
      expect(controller.heartbeats.every(({ problem }) => problem === undefined)).toBe(true);
      await sleep(1_000);
      expect(controller.heartbeats.at(-1)).toMatchObject({ problem: logs.syncStall!.message });
      expect(await response).toMatchObject([{ baseOffset: 0 }]);
      expect(controller.heartbeats.at(-1)?.problem).toBeDefined();
      await sleep(11_000);
      expect(controller.heartbeats.at(-1)).toMatchObject({ problem: undefined });
    };
    return withBroker(host, new FakeController(topicRecords()), script, { broker: { heartbeatIntervalMs } });
  },
);

test.each(["STALE_BROKER_EPOCH", "BROKER_ID_NOT_REGISTERED"] as const)(
  "%s: the same incarnation registers again",
  (code) =>
    withBroker(machine(), new FakeController(), async ({ controller, sleep }) => {
      const { heartbeat } = controller.api;
      controller.api.heartbeat = () => {
        controller.api.heartbeat = heartbeat;
        return refuse(code);
      };
      await sleep(2_500);
      const [first, second] = controller.registrations;
      expect(second).toEqual(first);
      expect(controller.heartbeats).toMatchObject([{ brokerEpoch: 2 }]);
    }),
);

test("registration and re-registration wait until the local controller knows a leader", () => {
  const host = machine();
  const waits = /waiting to register with the controller .*varve controller add/g;
  const script = async ({ controller, sleep }: Rig) => {
    const { heartbeat } = controller.api;
    controller.hasQuorumLeader = false;
    controller.api.heartbeat = () => refuse("BROKER_ID_NOT_REGISTERED");
    // An election is nothing to speak of.
    await sleep(9_000);
    expect(host.machine.logBook.text()).not.toMatch(waits);
    await sleep(60_000);
    expect(host.machine.logBook.text().match(waits)).toHaveLength(1);
    expect(controller.registrations).toHaveLength(1);
    controller.api.heartbeat = heartbeat;
    controller.hasQuorumLeader = true;
    await sleep(100);
    expect(controller.registrations).toHaveLength(2);
  };
  return withBroker(host, new FakeController(), script);
});

/** Two replicas of one partition; this broker leads. */
function led(replicas = [1, 2]): FakeController {
  const [topic] = topicRecords();
  return new FakeController([brokerRecord(2, { epoch: 1 }), topic!, partitionRecord({ replicas, leader: 1 })]);
}

/** Makes broker 2 the leader, as the controller does when this broker drains. */
function handOver(controller: FakeController): void {
  const state = partitionRecord({ replicas: [1, 2], leader: 2, leaderEpoch: 1, partitionEpoch: 1 });
  controller.commit({ ...state, kind: "partition-change" });
}

/** @returns how long `broker.drain(10_000)` takes. */
async function drainMs({ broker, sleep }: Rig): Promise<number> {
  let isOver = false;
  void broker.drain(10_000).then(() => {
    isOver = true;
  });
  await sleep(1);
  for (let ms = 0; ; ms += 10) {
    if (isOver) return ms;
    await sleep(10);
  }
}

test("draining completes when all leaderships have moved", () =>
  withBroker(machine(), led(), async (rig) => {
    const { controller } = rig;
    const { heartbeat } = controller.api;
    let heard = 0;
    controller.api.heartbeat = (message, within) => {
      // Its follower catches up while it waits.
      if (message.isDraining && ++heard === 3) handOver(controller);
      return heartbeat(message, within);
    };
    const tookMs = await drainMs(rig);
    expect(tookMs).toBeGreaterThan(300);
    expect(tookMs).toBeLessThan(600);
  }));

test("draining completes at once if no other broker can lead", async () => {
  await withBroker(machine(), new FakeController(topicRecords()), async (rig) => {
    expect(await drainMs(rig)).toBe(0);
    expect(rig.controller.heartbeats).toEqual([]);
  });
  for (const state of [{ isFenced: true }, { isDraining: true }]) {
    await withBroker(machine(), led(), async (rig) => {
      await rig.commit(brokerRecord(2, { epoch: 1, ...state }));
      expect(await drainMs(rig)).toBe(0);
    });
  }
  await withBroker(machine(), led([1]), async (rig) => expect(await drainMs(rig)).toBe(0));
});

test("draining ends after the grace period, or after two seconds without a controller", async () => {
  await withBroker(machine(), led(), async (rig) => expect(await drainMs(rig)).toBeGreaterThanOrEqual(10_000));
  await withBroker(machine(), led(), async (rig) => {
    rig.controller.api.heartbeat = () => refuse("NOT_CONTROLLER");
    const tookMs = await drainMs(rig);
    expect(tookMs).toBeGreaterThanOrEqual(silenceMsMax);
    expect(tookMs).toBeLessThan(silenceMsMax + 100);
  });
});

test("a stopping broker replicates until fenced, for at most a second", async () => {
  const releaseMs = async ({ broker, sleep }: Rig, act: () => void) => {
    let isReleased = false;
    const waiting = broker.waitForRelease().then(() => {
      isReleased = true;
    });
    await sleep(200);
    expect(isReleased).toBe(false);
    act();
    let ms = 200;
    for (; !isReleased; ms += 10) await sleep(10);
    await waiting;
    return ms;
  };
  await withBroker(machine(), led(), async (rig) => {
    const { controller } = rig;
    const self = controller.image.brokers.get(1)!;
    const ms = await releaseMs(rig, () => controller.commit(brokerRecord(1, { ...self, isFenced: true })));
    expect(ms).toBeLessThan(250);
  });
  await withBroker(machine(), led(), async (rig) => {
    const ms = await releaseMs(rig, () => {});
    expect(ms).toBeGreaterThanOrEqual(releaseMsMax);
    expect(ms).toBeLessThan(releaseMsMax + 50);
  });
});

test("a drain request applies to the receiving broker, or gives the right broker's address", () =>
  withBroker(machine(), led(), async ({ broker, controller, sleep }) => {
    const api = broker.api(0);
    await api.setDraining(1, true, signal);
    expect(controller.heartbeats.at(-1)).toMatchObject({ isDraining: true });
    await sleep(1_000);
    expect(controller.heartbeats.at(-1)).toMatchObject({ isDraining: true });
    await api.setDraining(1, false, signal);
    expect(controller.heartbeats.at(-1)).toMatchObject({ isDraining: false });
    const other = api.setDraining(2, true, signal);
    await expect(other).rejects.toMatchObject({
      code: "INVALID_REQUEST",
      message: expect.stringContaining("broker-2:7070"),
    });
  }));
