// Fencing, registration and leader balancing on a whole controller, with in-memory peers and a
// virtual clock.

import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { leaderCount } from "../src/decide/leader-count.ts";
import { type Controller, startController, waitingRequestsMax } from "../src/index.ts";
import { balancedLeadersMax } from "../src/limits.ts";
import { drainHoldMsMin, holdMsMax, holdMsMin } from "../src/preferred-leaders.ts";
import { clusterId, newTopic, onePartition, partitionStates, registration, uuidOf } from "./images.ts";
import { PeerProcesses } from "./peer-processes.ts";
import { inProcess, patient } from "./platform.ts";
import { ScriptedLog } from "./scripted-log.ts";

const sessionTimeoutMs = 6000;
const addressOf = (broker: number) => `127.0.0.1:${7000 + broker}`;

interface Stage {
  readonly log: ScriptedLog;
  readonly controller: Controller;
  readonly peers: PeerProcesses;
  readonly wait: (ms: number) => Promise<void>;
  /** Starts the broker's process and registers it. */
  readonly join: (broker: number, incarnation?: number) => Promise<void>;
  readonly beat: (broker: number, isDraining?: boolean) => Promise<unknown>;
  /** Heartbeats of these brokers while time advances. */
  readonly live: (ms: number, ...brokers: readonly number[]) => Promise<void>;
}

/** Node 1 leads; brokers 1, 2 and 3 run, and a partition is led by each: `1* 2+ 3+`, `2* 3+ 1+`, `3* 1+ 2+`. */
function onStage(script: (stage: Stage) => Promise<void>): Promise<void> {
  return inProcess(async (ports) => {
    const log = new ScriptedLog();
    const peers = new PeerProcesses(ports.clock);
    const rest = { defaults: onePartition, snapshotRecordsMin: 1000, onStorageFailure: () => {} };
    const controller = startController(log, ports, {
      nodeId: 1,
      connect: peers.connect,
      sessionTimeoutMs,
      clusterId,
      ...rest,
    });
    await controller.whenReady(patient);
    const { api } = controller;
    const wait = (ms: number) => sleep(ports.clock, ms);
    const join = async (broker: number, incarnation = broker) => {
      peers.start(addressOf(broker));
      await api.registerBroker(registration(broker, uuidOf(100 + incarnation)), patient);
    };
    const beat = async (broker: number, isDraining = false) => {
      const brokerEpoch = controller.image.brokers.get(broker)!.epoch;
      return api.heartbeat({ brokerId: broker, brokerEpoch, isDraining, problem: undefined }, patient);
    };
    const live = async (ms: number, ...brokers: readonly number[]) => {
      for (let passed = 0; passed < ms; passed += 1000) {
        await Promise.all(brokers.map((broker) => beat(broker)));
        await wait(Math.min(1000, ms - passed));
      }
    };
    for (const broker of [1, 2, 3]) await join(broker);
    await api.createTopics([newTopic("orders", { partitionCount: 3 })], false, patient);
    await live(1000, 1, 2, 3);
    await script({ log, controller, peers, wait, join, beat, live });
    await controller.close();
  });
}

test("healthy heartbeats bypass a slow log", () =>
  onStage(async ({ log, controller, wait, beat, live }) => {
    const before = log.entries.length;
    await live(20_000, 1, 2, 3);
    log.isPrompt = false;
    const waiting = controller.api.allocateProducerIds(patient);
    await wait(1);
    expect(await beat(2)).toEqual({ isFenced: false, leaderCount: 1, metadataIndex: 6 });
    expect(log.entries.length).toBe(before);
    log.commit();
    await waiting;
  }));

test("leaderships move within 500 ms of a broker's exit", () =>
  onStage(async ({ controller, peers, wait }) => {
    peers.end(addressOf(2));
    await wait(500);
    expect(partitionStates(controller.image)).toEqual([
      { replicas: [1, 2, 3], leader: 1, leaderEpoch: 0, isr: [1, 3] },
      { replicas: [2, 3, 1], leader: 3, leaderEpoch: 1, isr: [1, 3] },
      { replicas: [3, 1, 2], leader: 3, leaderEpoch: 0, isr: [1, 3] },
    ]);
  }));

test("a silent broker is fenced, and its next heartbeat unfences it outside the ISR", () =>
  onStage(async ({ controller, live, beat }) => {
    await live(7500, 1, 3);
    expect(controller.image.brokers.get(2)?.isFenced).toBe(true);
    expect(await beat(2)).toEqual({ isFenced: false, leaderCount: 0, metadataIndex: 8 });
    expect(partitionStates(controller.image)).toEqual([
      { replicas: [1, 2, 3], leader: 1, leaderEpoch: 0, isr: [1, 3] },
      { replicas: [2, 3, 1], leader: 3, leaderEpoch: 1, isr: [1, 3] },
      { replicas: [3, 1, 2], leader: 3, leaderEpoch: 0, isr: [1, 3] },
    ]);
  }));

test("a stopping broker is drained by its heartbeat and fenced on exit", () =>
  onStage(async ({ controller, peers, beat, wait }) => {
    expect(await beat(2, true)).toEqual({ isFenced: false, leaderCount: 0, metadataIndex: 7 });
    expect(partitionStates(controller.image)[1]).toEqual({
      replicas: [2, 3, 1],
      leader: 3,
      leaderEpoch: 1,
      isr: [1, 2, 3],
    });
    peers.endPresence(addressOf(2));
    await wait(20);
    expect(partitionStates(controller.image)[1]).toEqual({
      replicas: [2, 3, 1],
      leader: 3,
      leaderEpoch: 1,
      isr: [1, 3],
    });
  }));

test("a restarted broker registers at once, but a duplicate of a live broker is rejected", () =>
  onStage(async ({ peers, join, wait }) => {
    await expect(join(2, 20)).rejects.toMatchObject({ code: "DUPLICATE_BROKER_REGISTRATION" });
    peers.end(addressOf(2));
    await wait(5);
    await join(2, 20);
    await expect(join(2, 21)).rejects.toMatchObject({ code: "DUPLICATE_BROKER_REGISTRATION" });
    await expect(join(1, 10)).rejects.toMatchObject({ code: "DUPLICATE_BROKER_REGISTRATION" });
  }));

test("a quickly restarted broker does not yield to a suspect one", () =>
  onStage(async ({ controller, peers, join, wait, live }) => {
    const config = new Map([["min.insync.replicas", "1"]]);
    await controller.api.createTopics(
      [newTopic("pairs", { partitionCount: 3, replicationFactor: 2, config })],
      false,
      patient,
    );
    const shared = () =>
      partitionStates(controller.image, "pairs").filter(({ replicas }) => replicas.includes(2) && replicas.includes(3));
    expect(shared()).toEqual([{ replicas: [2, 3], leader: 2, leaderEpoch: 0, isr: [2, 3] }]);
    for (const broker of [2, 3]) peers.end(addressOf(broker));
    await wait(50);
    await join(2, 20);
    expect(shared()).toEqual([{ replicas: [2, 3], leader: 2, leaderEpoch: 1, isr: [2, 3] }]);
    await live(1000, 1, 2);
    expect(shared()).toEqual([{ replicas: [2, 3], leader: 2, leaderEpoch: 1, isr: [2] }]);
  }));

test("a process that hangs keeps its id until it is fenced", () =>
  onStage(async ({ join, live, peers }) => {
    await live(5000, 1, 3);
    await expect(join(2, 20)).rejects.toMatchObject({ code: "DUPLICATE_BROKER_REGISTRATION" });
    await live(3000, 1, 3);
    expect(peers.streamCount(addressOf(2))).toBe(1);
    await join(2, 20);
  }));

test("a broker that restarts before its exit is detected registers at once", () =>
  onStage(async ({ peers, join, wait }) => {
    peers.breakStreams(addressOf(2));
    await wait(100);
    expect(peers.streamCount(addressOf(2))).toBe(1);
    await join(2, 20);
  }));

test("fencing is retried once the request queue has capacity", () =>
  onStage(async ({ log, controller, peers, wait }) => {
    log.isPrompt = false;
    const asked = [controller.api.allocateProducerIds(patient)];
    await wait(1);
    for (let count = 0; count < waitingRequestsMax; count += 1) asked.push(controller.api.allocateProducerIds(patient));
    peers.end(addressOf(2));
    await wait(1000);
    log.isPrompt = true;
    log.commit();
    await Promise.all(asked);
    await wait(1000);
    expect(controller.image.brokers.get(2)?.isFenced).toBe(true);
  }));

test("a heartbeat cancels a queued fencing", () =>
  onStage(async ({ log, controller, wait, live, beat }) => {
    log.isPrompt = false;
    const waiting = controller.api.allocateProducerIds(patient);
    await live(8000, 1, 3);
    expect(await beat(2)).toMatchObject({ isFenced: false });
    log.isPrompt = true;
    log.commit();
    await waiting;
    await wait(1000);
    expect(controller.image.brokers.get(2)?.isFenced).toBe(false);
  }));

test("a deposed controller fences no broker, and re-election resets the sessions", () =>
  onStage(async ({ log, controller, peers, wait, live }) => {
    log.lose(2, false);
    await expect(live(1000, 2)).rejects.toMatchObject({ code: "NOT_CONTROLLER" });
    await wait(60_000);
    expect(peers.streamCount(addressOf(2))).toBe(0);
    peers.end(addressOf(3));
    log.lead(3);
    await wait(500);
    expect([...controller.image.brokers.values()].map(({ isFenced }) => isFenced)).toEqual([false, false, true]);
    await live(6000, 1, 2);
    expect([...controller.image.brokers.values()].map(({ isFenced }) => isFenced)).toEqual([false, false, true]);
  }));

const fencedOf = ({ image }: Controller) =>
  [...image.brokers.values()].filter(({ isFenced }) => isFenced).map(({ id }) => id);

test.each<[string, (stage: Stage) => Promise<void>]>([
  [
    "cannot be reached",
    async ({ peers, wait }) => {
      for (const broker of [2, 3]) peers.end(addressOf(broker));
      await wait(500);
    },
  ],
  [
    "are silent",
    async ({ live, wait }) => {
      await live(5000, 1);
      await wait(3000);
    },
  ],
])("a controller for which most brokers %s lets another one lead before it fences them", (_, lose) =>
  onStage(async (stage) => {
    const { log, controller, wait } = stage;
    log.hasSuccessor = true;
    await lose(stage);
    expect([log.resigned, controller.leadership.kind, fencedOf(controller)]).toEqual([1, "follower", []]);
    // The lead comes back, and it is as it was: now they are gone.
    log.lead(log.term + 1);
    await wait(8000);
    expect([log.resigned, fencedOf(controller)]).toEqual([1, [1, 2, 3]]);
  }),
);

test("where no other controller can lead, most brokers are fenced as fast as one", () =>
  onStage(async ({ log, controller, peers, wait }) => {
    for (const broker of [2, 3]) peers.end(addressOf(broker));
    await wait(500);
    expect([log.resigned, fencedOf(controller)]).toEqual([1, [2, 3]]);
  }));

test("a new controller that hears from only some brokers fences the rest", () =>
  onStage(async ({ log, controller, peers, wait, live }) => {
    log.lose(2, false);
    for (const broker of [2, 3]) peers.end(addressOf(broker));
    await wait(500);
    log.hasSuccessor = true;
    log.lead(3);
    await live(500, 1);
    expect([log.resigned, fencedOf(controller)]).toEqual([0, [2, 3]]);
  }));

const leaders = ({ image }: Controller) => partitionStates(image).map(({ leader }) => leader);

test("a drained broker gets its leaderships back seconds after the drain ends, and not before", () =>
  onStage(async ({ controller, live, beat, wait }) => {
    for (let second = 0; second < 20; second++) {
      await Promise.all([beat(1), beat(2, true), beat(3)]);
      await wait(1000);
    }
    await live(drainHoldMsMin - 500, 1, 2, 3);
    expect(leaders(controller)).toEqual([1, 3, 3]);
    await live(1000, 1, 2, 3);
    expect(leaders(controller)).toEqual([1, 2, 3]);
  }));

test("a broker that keeps stalling waits longer each time, until it has been stable", () =>
  onStage(async ({ controller, live, beat }) => {
    const secondsToReturn = async () => {
      await beat(2, true);
      let seconds = 0;
      for (; leaders(controller)[1] !== 2; seconds++) await live(1000, 1, 2, 3);
      return seconds;
    };
    for (const holdSeconds of [10, 10, 27, 81, 243, 300, 300])
      expect([holdSeconds, holdSeconds + 1]).toContain(await secondsToReturn());
    await live(holdMsMax, 1, 2, 3);
    expect(await secondsToReturn()).toBeLessThanOrEqual(11);
  }));

test.each([
  ["once it has rejoined its other ISRs", [0, 2], 1000],
  ["after five minutes if it cannot rejoin one of them", [0], holdMsMax],
])("a broker that is catching up leads again %s", (_, others, waitMs) =>
  onStage(async ({ controller, live }) => {
    const topicId = controller.image.topicIds.get("orders")!;
    const rejoin = async (partition: number) => {
      const { brokers, topics } = controller.image;
      const { leader, leaderEpoch, partitionEpoch } = topics.get(topicId)!.partitions.get(partition)!;
      const inSyncReplicas = [...brokers.values()].map(({ id, incarnation }) => ({ nodeId: id, incarnation }));
      const change = { id: { topicId, partition }, leaderEpoch, partitionEpoch, inSyncReplicas };
      const outcomes = await controller.api.alterInSync(leader!, brokers.get(leader!)!.epoch, [change], patient);
      expect(outcomes).toMatchObject([{ kind: "ok" }]);
    };
    await live(8000, 1, 3);
    await live(1000, 1, 2, 3);
    await rejoin(1);
    await live(3 * holdMsMin, 1, 2, 3);
    expect(leaders(controller)).toEqual([1, 3, 3]);
    for (const partition of others) await rejoin(partition);
    await live(waitMs, 1, 2, 3);
    expect(leaders(controller)).toEqual([1, 2, 3]);
  }),
);

test("a reordered partition keeps its leader for five minutes", () =>
  onStage(async ({ controller, live }) => {
    const id = { topicId: controller.image.topicIds.get("orders")!, partition: 0 };
    await controller.api.reassignPartitions([{ id, replicas: [3, 2, 1] }], patient);
    await live(holdMsMax - 1000, 1, 2, 3);
    expect(leaders(controller)).toEqual([1, 2, 3]);
    await live(2000, 1, 2, 3);
    expect(leaders(controller)).toEqual([3, 2, 3]);
  }));

test("leadership does not return to a broker that has fallen silent", () =>
  onStage(async ({ controller, live, beat }) => {
    await beat(2, true);
    await live(drainHoldMsMin - holdMsMin, 1, 2, 3);
    await live(sessionTimeoutMs - 2000, 1, 3);
    expect(leaders(controller)).toEqual([1, 3, 3]);
  }));

test("many leaderships return in bounded batches", () =>
  onStage(async ({ controller, live, beat }) => {
    await controller.api.createTopics([newTopic("wide", { partitionCount: 4500 })], false, patient);
    const led = () => leaderCount(controller.image, 2);
    const before = led();
    await beat(2, true);
    const counts = new Set<number>();
    controller.follow(() => counts.add(led()));
    await live(drainHoldMsMin + 1000, 1, 2, 3);
    expect([...counts]).toEqual([0, balancedLeadersMax, before]);
  }));
