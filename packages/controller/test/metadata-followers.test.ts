// The metadata as other nodes receive it: a snapshot in parts, then every entry, however slowly they take it.

import type { MetadataUpdate, PeerStream, PeerStreamEvents } from "@varve/api";
import {
  decodeRecords,
  emptyImage,
  encodeRecords,
  type MetadataImage,
  type MetadataRecord,
  replayAll,
  snapshotRecords,
} from "@varve/metadata";
import type { ClusterError } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { type Controller, followerWaitingBytesMax, metadataFollowersMax, startController } from "../src/index.ts";
import { clusterId, newTopic, onePartition, registration, uuidOf } from "./images.ts";
import { inProcess, patient } from "./platform.ts";
import { ScriptedLog } from "./scripted-log.ts";

/** A node that follows: it takes one message at a time, when it is told to or at once. */
class Node implements PeerStream<MetadataUpdate> {
  image: MetadataImage = emptyImage;
  index = -1;
  snapshotParts = 0;
  isSlow = false;
  ended: { readonly error: ClusterError | undefined } | undefined;
  private readonly clock: Clock;
  private readonly events: PeerStreamEvents<never>;
  private readonly untaken: MetadataUpdate[] = [];
  private readonly parts: Uint8Array[] = [];

  constructor(controller: Controller, clock: Clock, cluster: string = clusterId) {
    this.clock = clock;
    this.events = controller.acceptMetadata({ clusterId: cluster, nodeId: 9, incarnation: uuidOf(9) }, this);
  }

  send(update: MetadataUpdate): boolean {
    if (this.ended !== undefined) throw new Error("a message after the end");
    if (!this.isSlow) this.apply(update);
    else this.untaken.push(update);
    return this.untaken.length === 0;
  }

  close(error?: ClusterError): void {
    if (this.ended !== undefined) throw new Error("closed twice");
    this.ended = { error };
    this.clock.defer(() => this.events.closed(error));
  }

  get untakenCount(): number {
    return this.untaken.length;
  }

  take(): void {
    for (const update of this.untaken.splice(0)) this.apply(update);
    this.events.drained();
  }

  private apply(update: MetadataUpdate): void {
    if (update.kind === "entry") {
      expect(update.index).toBe(this.index + 1);
      this.image = replayAll(this.image, decodeRecords(update.records));
    } else {
      this.snapshotParts += 1;
      this.parts.push(update.records);
      if (!update.isLast) return;
      this.image = replayAll(
        emptyImage,
        this.parts.splice(0).flatMap((part) => [...decodeRecords(part)]),
      );
    }
    this.index = update.index;
  }
}

interface Stage {
  readonly log: ScriptedLog;
  readonly controller: Controller;
  readonly clock: Clock;
  readonly rest: () => Promise<void>;
}

function onStage(script: (stage: Stage) => Promise<void>): Promise<void> {
  return inProcess(async (ports) => {
    const log = new ScriptedLog();
    const rest = { defaults: onePartition, snapshotRecordsMin: 100_000, onStorageFailure: () => {} };
    const controller = startController(log, ports, {
      nodeId: 0,
      connect: undefined,
      sessionTimeoutMs: 600_000,
      clusterId,
      ...rest,
    });
    await controller.whenReady(patient);
    await controller.api.registerBroker(registration(0, uuidOf(7)), patient);
    await script({ log, controller, clock: ports.clock, rest: () => sleep(ports.clock, 20) });
  });
}

function brokerRecord(epoch: number, addresses: readonly string[]): MetadataRecord {
  const {
    clusterId: _,
    startedClean: __,
    lostPartitions: ___,
    ...broker
  } = registration(1, uuidOf(epoch), { addresses });
  return { kind: "broker", ...broker, epoch, isFenced: false, isDraining: false };
}

const records = (image: MetadataImage): readonly MetadataRecord[] => [...snapshotRecords(image)];

test("a node that follows has the same image as the controller, from the last part of the snapshot on", () =>
  onStage(async ({ controller, clock, rest }) => {
    await controller.api.createTopics([newTopic("big", { partitionCount: 5000 })], false, patient);
    const node = new Node(controller, clock);
    await controller.api.createTopics([newTopic("meanwhile")], false, patient);
    await rest();
    expect(node.snapshotParts).toBeGreaterThan(2);
    expect([node.index, records(node.image)]).toEqual([
      await controller.api.committedIndex(patient),
      records(controller.image),
    ]);
    await controller.api.deleteTopics([{ name: "big" }], patient);
    await rest();
    expect(records(node.image)).toEqual(records(controller.image));
  }));

test("a backpressured follower gets the remaining messages once it drains", () =>
  onStage(async ({ controller, clock, rest }) => {
    const node = new Node(controller, clock);
    await rest();
    node.isSlow = true;
    for (const name of ["a", "b", "c"]) await controller.api.createTopics([newTopic(name)], false, patient);
    await rest();
    expect([node.untakenCount, [...node.image.topicIds.keys()]]).toEqual([1, []]);
    node.isSlow = false;
    node.take();
    await rest();
    expect(records(node.image)).toEqual(records(controller.image));
  }));

test("followers see only committed images and converge on the last", () =>
  onStage(async ({ controller, clock, rest }) => {
    const random = new Random(1);
    const committed: MetadataImage[] = [];
    controller.follow((image, index) => {
      committed[index] = image;
    });
    let nodes: Node[] = [];
    for (let round = 0; round < 150; round += 1) {
      if (nodes.length < 5 && random.chance(0.2)) nodes.push(new Node(controller, clock));
      const asked = controller.api.createTopics(
        [newTopic(`t${round}`, { partitionCount: 1 + random.below(30) })],
        false,
        patient,
      );
      for (const node of nodes) {
        node.isSlow = random.chance(0.5);
        if (random.chance(0.5)) node.take();
      }
      await asked;
      if (random.chance(0.3)) await rest();
      for (const { image, index } of nodes)
        if (index >= 0 && random.chance(0.05)) expect(records(image)).toEqual(records(committed[index]!));
      if (random.chance(0.05)) nodes = nodes.slice(1);
    }
    for (let turn = 0; turn < 2; turn += 1) {
      for (const node of nodes) {
        node.isSlow = false;
        node.take();
      }
      await rest();
    }
    expect(nodes.length).toBeGreaterThan(0);
    for (const { image } of nodes) expect(records(image)).toEqual(records(controller.image));
  }));

test("a follower whose backlog overflows is disconnected and may reconnect", () =>
  onStage(async ({ log, controller, clock, rest }) => {
    const node = new Node(controller, clock);
    await rest();
    node.isSlow = true;
    log.lose(2, false);
    let sent = 0;
    for (let epoch = 2; node.ended === undefined; epoch += 500) {
      // Two kilobytes each.
      const addresses = Array.from({ length: 8 }, () => "a".repeat(261));
      const registrations = Array.from({ length: 500 }, (_, at) => brokerRecord(epoch + at, addresses));
      const payload = encodeRecords(registrations);
      log.deliver([{ index: 0, term: 2, payload }]);
      sent += payload.length;
      await rest();
    }
    expect(node.ended.error?.code).toBe("THROTTLING_QUOTA_EXCEEDED");
    expect(sent).toBeGreaterThan(followerWaitingBytesMax / 2);
    expect(sent).toBeLessThan(followerWaitingBytesMax * 2);
    const again = new Node(controller, clock);
    await rest();
    expect(records(again.image)).toEqual(records(controller.image));
  }));

test("installing a snapshot closes the metadata streams", () =>
  onStage(async ({ log, controller, clock, rest }) => {
    const node = new Node(controller, clock);
    await rest();
    log.lose(2, false);
    await log.listener?.snapshot({ index: 100, term: 2, parts: [encodeRecords([{ kind: "cluster", clusterId }])] });
    expect(node.ended?.error?.code).toBe("FETCH_SESSION_ID_NOT_FOUND");
  }));

test("rejects nodes of another cluster and followers beyond the limit", () =>
  onStage(async ({ controller, clock, rest }) => {
    expect(() => new Node(controller, clock, uuidOf(6))).toThrow(
      expect.objectContaining({ code: "INCONSISTENT_CLUSTER_ID" }),
    );
    const nodes = Array.from({ length: metadataFollowersMax }, () => new Node(controller, clock));
    expect(() => new Node(controller, clock)).toThrow(expect.objectContaining({ code: "THROTTLING_QUOTA_EXCEEDED" }));
    await controller.close();
    expect(nodes.every(({ ended }) => ended !== undefined && ended.error === undefined)).toBe(true);
    await rest();
    expect(() => new Node(controller, clock)).toThrow(expect.objectContaining({ code: "NOT_CONTROLLER" }));
  }));
