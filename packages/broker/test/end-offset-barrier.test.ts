// The read barrier that stops a deposed leader from reporting a stale end offset.

import type { ListOffsetsEntry } from "@varve/api";
import { ClusterError } from "@varve/model";
import { expect, test } from "vitest";
import { leadershipDoubtMsMax } from "../src/metadata/read-barrier.ts";
import { machine, ordersPartition, partitionRecord, type Rig, signal, topicRecords, withBroker } from "./broker-rig.ts";
import { FakeController } from "./fake-controller.ts";

type Position = ListOffsetsEntry["position"];

async function ask({ broker }: Rig, position: Position): Promise<string> {
  const [outcome] = await broker
    .api(0)
    .listOffsets([{ id: ordersPartition, leaderEpoch: undefined, position }], signal);
  return outcome!.kind === "ok" ? `at ${outcome!.value.offset}` : outcome!.failure.code;
}

const ends: readonly Position[] = [{ kind: "latest" }, { kind: "timestamp", timestampMs: 0 }];

test("the end offset waits for previously committed metadata to apply", async () => {
  for (const position of ends) {
    await withBroker(machine(), new FakeController(topicRecords()), async (rig) => {
      const { controller, sleep, commit } = rig;
      expect(await ask(rig, { kind: "latest" })).toBe("at 0");
      // Leadership moved in an entry that this broker has not received.
      controller.api.committedIndex = async () => controller.index + 1;
      const asked = ask(rig, position);
      expect(await Promise.race([asked, sleep(1_000).then(() => "waits")])).toBe("waits");
      expect(await ask(rig, { kind: "earliest" })).toBe("at 0");
      const moved = { replicas: [1, 2], inSyncReplicas: [1, 2], leader: 2, leaderEpoch: 1, partitionEpoch: 1 };
      controller.api.committedIndex = async () => controller.index;
      await commit({ ...partitionRecord(moved), kind: "partition-change" });
      expect(await asked).toBe("NOT_LEADER_OR_FOLLOWER");
    });
  }
});

test("without a controller only the start offset is available", () =>
  withBroker(machine(), new FakeController(topicRecords()), async (rig) => {
    rig.controller.api.committedIndex = async () => {
      throw new ClusterError("NOT_CONTROLLER", "no active controller");
    };
    for (const position of ends) {
      const asked = ask(rig, position);
      await rig.sleep(leadershipDoubtMsMax);
      expect(await asked).toBe("OFFSET_NOT_AVAILABLE");
    }
    expect(await ask(rig, { kind: "earliest" })).toBe("at 0");
  }));
