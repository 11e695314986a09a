// A growth ends with its points and partitions stored together, or with nothing changed.

import { topicByName } from "@varve/metadata";
import { expect, test } from "vitest";
import type { Controller } from "../src/index.ts";
import { create, onStage, type Stage, watch } from "./controller-stage.ts";
import { patient } from "./platform.ts";

const topicOf = (controller: Controller) => topicByName(controller.image, "a")!;
const leader = (committedBounds) => ({ localBroker: () => ({ committedBounds }) });
const endingAt = (highWatermark: number) =>
  leader(async (ids) => ids.map((id) => ({ id, logStart: 0, highWatermark })));
const silent = leader(async () => []);

async function withTopic({ log, controller }: Stage) {
  log.isPrompt = true;
  await create(controller, "a");
}

test("the points, the partitions and new leader epochs are one entry", () =>
  onStage(async (stage) => {
    const { log, controller } = stage;
    await withTopic(stage);
    const before = log.entries.length;
    await controller.api.createPartitions("a", 3, false, patient);
    expect(log.entries.length - before).toBe(2);
    const { growths, growingTo, partitions } = topicOf(controller);
    expect({ growths, growingTo }).toEqual({ growths: [{ points: [7] }], growingTo: undefined });
    expect(Array.from(partitions.values(), ({ leaderEpoch }) => leaderEpoch)).toEqual([1, 0, 0]);
  }, endingAt(7)));

test("concurrent growths of a topic run one after the other", () =>
  onStage(async (stage) => {
    await withTopic(stage);
    await Promise.all([2, 4].map((count) => stage.controller.api.createPartitions("a", count, false, patient)));
    expect(topicOf(stage.controller).growths).toEqual([{ points: [7] }, { points: [7, 7] }]);
  }, endingAt(7)));

test("an empty topic keeps no points", () =>
  onStage(async (stage) => {
    await withTopic(stage);
    await stage.controller.api.createPartitions("a", 2, false, patient);
    expect(topicOf(stage.controller).growths).toBeUndefined();
  }, endingAt(0)));

test("a growth is undone if a leader does not report its point", () =>
  onStage(async (stage) => {
    await withTopic(stage);
    const before = topicOf(stage.controller);
    await expect(stage.controller.api.createPartitions("a", 2, false, patient)).rejects.toThrow("a has not grown");
    expect(topicOf(stage.controller)).toEqual(before);
  }, silent));

test("the next active controller undoes a growth that was under way", () =>
  onStage(async (stage) => {
    const { log, controller, rest } = stage;
    await withTopic(stage);
    const growth = watch(controller.api.createPartitions("a", 2, false, patient));
    await rest();
    expect(topicOf(controller).growingTo).toBe(2);
    log.lose(2, false);
    await rest();
    expect(growth.outcome).toEqual({ code: "NOT_CONTROLLER" });
    log.lead(3);
    await rest();
    expect(topicOf(controller).growingTo).toBeUndefined();
    expect(topicOf(controller).partitions.size).toBe(1);
  }, silent));
