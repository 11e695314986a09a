// Broker sessions under heartbeats, exits, disconnects and stalls, on a virtual clock.

import type { BrokerImage, MetadataImage } from "@varve/metadata";
import { replay } from "@varve/metadata";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { Sessions } from "../src/sessions.ts";
import { clusterOf, uuidOf, withBroker } from "./images.ts";
import { PeerProcesses } from "./peer-processes.ts";
import { machineOf, portsOf } from "./platform.ts";

const sessionTimeoutMs = 6000;
const addressOf = (broker: number) => `127.0.0.1:${7000 + broker}`;

interface Stage {
  readonly sessions: Sessions;
  readonly peers: PeerProcesses;
  readonly image: MetadataImage;
  /** Which broker was reported, when, and why. */
  readonly gone: [brokerId: number, atMs: number, why: string][];
  readonly wait: (ms: number) => Promise<void>;
  /** Heartbeats of these brokers, each second, while time advances. */
  readonly beat: (ms: number, ...brokers: readonly number[]) => Promise<void>;
  /** Stalls this process's event loop, including its timers. */
  readonly stall: (ms: number) => void;
}

/** Node 1 leads the quorum of a cluster with brokers 1, 2 and 3, all of which run. */
async function onStage(script: (stage: Stage) => Promise<void>, image = clusterOf(1, 2, 3)): Promise<void> {
  const machine = machineOf(1);
  const outcome = await machine.run(async (bare) => {
    const { clock } = portsOf(bare);
    const peers = new PeerProcesses(clock);
    for (const broker of image.brokers.keys()) peers.start(addressOf(broker));
    const gone: Stage["gone"] = [];
    const beganMs = clock.monotonicMs();
    const reported = (broker: BrokerImage) => {
      if (gone.at(-1)?.[0] !== broker.id)
        gone.push([broker.id, Math.round(clock.monotonicMs() - beganMs), sessions.expiryReason(broker)!]);
    };
    const sessions: Sessions = new Sessions(clock, { nodeId: 1, connect: peers.connect, sessionTimeoutMs }, reported);
    sessions.start(image.brokers);
    const wait = (ms: number) => sleep(clock, ms);
    const beat = async (ms: number, ...brokers: readonly number[]) => {
      for (let passed = 0; passed < ms; passed += 1000) {
        for (const broker of brokers) sessions.recordHeartbeat(broker, image.brokers.get(broker)!.epoch);
        await wait(Math.min(ms - passed, 1000));
      }
    };
    await script({ sessions, peers, image, gone, wait, beat, stall: (ms) => machine.machine.pause(ms) });
    sessions.stop();
  });
  expect(outcome.kind).toBe("finished");
}

test("a session expires without heartbeats, even if the process is running", () =>
  onStage(async ({ beat, gone }) => {
    await beat(5000, 1, 2, 3);
    await beat(5000, 1, 2);
    expect(gone).toEqual([]);
    await beat(3000, 1, 2);
    expect(gone).toEqual([[3, expect.any(Number), "it was silent for 6000 ms"]]);
    expect(gone[0]![1]).toBeGreaterThanOrEqual(10_000);
    expect(gone[0]![1]).toBeLessThan(11_500);
  }));

test("an exit is detected after 300 ms", () =>
  onStage(async ({ beat, peers, gone, wait }) => {
    await beat(2000, 1, 2, 3);
    peers.end(addressOf(2));
    await wait(290);
    expect(gone).toEqual([]);
    await wait(100);
    expect(gone).toEqual([[2, expect.any(Number), "its process has ended, or cannot be reached"]]);
  }));

test("a broken connection does not expire a session", () =>
  onStage(async ({ beat, peers, gone }) => {
    for (let round = 0; round < 5; round += 1) {
      await beat(1000, 1, 2, 3);
      peers.breakStreams(addressOf(2));
    }
    await beat(5000, 1, 2, 3);
    expect([gone, peers.streamCount(addressOf(2))]).toEqual([[], 1]);
  }));

test("a crash-looping broker's session expires", () =>
  onStage(async ({ peers, gone, wait }) => {
    for (let round = 0; round < 10; round += 1) {
      peers.breakStreams(addressOf(2));
      await wait(60);
    }
    expect(gone).toEqual([[2, expect.any(Number), "its process has ended, or cannot be reached"]]);
  }));

test("a clean shutdown expires the session at once, even on a new controller", () =>
  onStage(async ({ sessions, image, beat, peers, gone, wait }) => {
    await beat(1000, 1, 2, 3);
    peers.endPresence(addressOf(2));
    await wait(10);
    expect(gone).toEqual([[2, expect.any(Number), "it has stopped"]]);
    gone.length = 0;
    sessions.start(image.brokers);
    await wait(10);
    expect(gone).toEqual([[2, expect.any(Number), "it has stopped"]]);
    // It still sends heartbeats while it waits to be fenced.
    await beat(1000, 2);
    expect(sessions.expiryReason(image.brokers.get(2)!)).toBe("it has stopped");
  }));

test("a draining broker's session survives a broken connection", () =>
  onStage(
    async ({ beat, peers, gone, wait }) => {
      await beat(1000, 1, 2, 3);
      peers.breakStreams(addressOf(2));
      await beat(2000, 1, 2, 3);
      expect(gone).toEqual([]);
      peers.end(addressOf(2));
      await wait(400);
      expect(gone).toEqual([[2, expect.any(Number), "its process has ended, or cannot be reached"]]);
    },
    withBroker(clusterOf(1, 2, 3), 2, { isDraining: true }),
  ));

test("unreachable brokers suggest controller isolation, unless they shut down cleanly", () =>
  onStage(
    async ({ sessions, beat, peers, wait }) => {
      const isCutOffWithout = async (leave: (address: string) => void) => {
        await beat(1000, 1, 2, 3);
        leave(addressOf(2));
        peers.end(addressOf(3));
        await wait(5);
        return sessions.mayBeIsolated;
      };
      expect(await isCutOffWithout((address) => peers.end(address))).toBe(true);
      for (const broker of [2, 3]) peers.start(addressOf(broker));
      expect(await isCutOffWithout((address) => peers.endPresence(address))).toBe(false);
    },
    withBroker(clusterOf(1, 2, 3), 2, { isDraining: true }),
  ));

test("a controller stall expires no session", () =>
  onStage(async ({ beat, gone, wait, stall }) => {
    await beat(3000, 1, 2, 3);
    stall(60_000);
    await wait(1500);
    expect(gone).toEqual([]);
    await beat(5000, 1, 2);
    expect(gone.map(([broker]) => broker)).toEqual([3]);
  }));

test("a new active controller grants a full timeout but still detects exits", () =>
  onStage(async ({ sessions, image, beat, peers, gone, wait }) => {
    await beat(5500, 1);
    peers.end(addressOf(3));
    sessions.start(image.brokers);
    await wait(400);
    expect(gone.map(([broker]) => broker)).toEqual([3]);
    await wait(5500);
    expect(gone.map(([broker]) => broker)).toEqual([3]);
    await wait(1500);
    expect(gone.map(([broker]) => broker)).toContain(2);
  }));

test("the local broker is alive from its first contact, without a stream", () =>
  onStage(async ({ sessions, image, wait, beat, gone, peers }) => {
    expect(peers.streamCount(addressOf(1))).toBe(0);
    sessions.recordHeartbeat(1, 1);
    await beat(20_000, 2, 3);
    expect(gone).toEqual([]);
    sessions.start(image.brokers);
    await beat(7500, 2, 3);
    expect(gone.map(([broker]) => broker)).toEqual([1]);
    await wait(0);
  }));

test("a heartbeat confirms liveness only while the stream stays open", () =>
  onStage(async ({ sessions, image, peers, beat, wait }) => {
    const isAlive = (brokerId: number) => sessions.isAlive(image.brokers.get(brokerId)!);
    expect([isAlive(1), isAlive(2)]).toEqual([false, false]);
    await beat(1000, 1, 2, 3);
    expect([isAlive(1), isAlive(2)]).toEqual([true, true]);
    // A new incarnation may now be at that address, and must not wait for the old session.
    peers.breakStreams(addressOf(2));
    await wait(100);
    expect([isAlive(2), peers.streamCount(addressOf(2))]).toEqual([false, 1]);
    await beat(1000, 2);
    expect(isAlive(2)).toBe(true);
  }));

test("a broker is suspect after a missed heartbeat or a disconnect", () =>
  onStage(async ({ sessions, image, peers, beat, wait }) => {
    const doubtful = () =>
      [...image.brokers.values()].filter((broker) => sessions.isSuspect(broker)).map(({ id }) => id);
    await beat(2000, 1, 2, 3);
    expect(doubtful()).toEqual([]);
    await beat(2500, 1, 2);
    expect(doubtful()).toEqual([3]);
    peers.end(addressOf(2));
    await wait(5);
    expect(doubtful()).toEqual([2, 3]);
  }));

test("a registration confirms liveness and replaces the previous session", () =>
  onStage(async ({ sessions, image, peers, wait, beat, gone }) => {
    const before = image.brokers.get(2)!;
    const next = replay(image, { kind: "broker", brokerId: 2, ...before, epoch: 4, incarnation: uuidOf(7) });
    sessions.follow(next.brokers);
    await wait(10);
    expect([sessions.isAlive(before), sessions.isAlive(next.brokers.get(2)!), peers.streamCount(addressOf(2))]).toEqual(
      [false, true, 1],
    );
    // Heartbeats from the old epoch are ignored.
    await beat(8000, 1, 2, 3);
    expect(gone.map(([broker]) => broker)).toEqual([2]);
    sessions.follow(replay(next, { kind: "remove-broker", brokerId: 2 }).brokers);
    await wait(10);
    expect([sessions.isAlive(next.brokers.get(2)!), peers.streamCount(addressOf(2))]).toEqual([false, 0]);
  }));

test("a fenced broker that sends heartbeats is reachable when a stream to it has lasted for 300 ms", () =>
  onStage(async ({ sessions, image, peers, wait }) => {
    peers.end(addressOf(2));
    await wait(500);
    sessions.follow(withBroker(image, 2, { isFenced: true }).brokers);
    expect(sessions.isReachable(2)).toBe(false);
    const opened = peers.opened;
    await wait(5000);
    expect(peers.opened).toBe(opened);
    peers.start(addressOf(2));
    sessions.recordHeartbeat(2, 2);
    expect([sessions.isReachable(2), peers.streamCount(addressOf(2))]).toEqual([false, 1]);
    await wait(310);
    expect(sessions.isReachable(2)).toBe(true);
  }));

test("expiry is reported until fencing, and a deposed controller closes its streams", () =>
  onStage(async ({ sessions, image, peers, gone, wait }) => {
    peers.end(addressOf(2));
    await wait(400);
    gone.length = 0;
    await wait(700);
    expect(gone.map(([broker]) => broker)).toEqual([2]);
    sessions.follow(withBroker(image, 2, { isFenced: true }).brokers);
    gone.length = 0;
    await wait(2000);
    expect(gone).toEqual([]);
    sessions.stop();
    await wait(10_000);
    expect([gone, peers.streamCount(addressOf(3))]).toEqual([[], 0]);
  }));
