// The controller over a scripted log: batching, response timing, lost leadership and listeners.

import { encodeRecords } from "@varve/metadata";
import { expect, test } from "vitest";
import { batchRecordsMax, waitingRequestsMax } from "../src/index.ts";
import { create, failed, names, onStage, started, watch } from "./controller-stage.ts";
import { newTopic, registration, topicIdOf, uuidOf } from "./images.ts";
import { inProcess, patient } from "./platform.ts";
import { ScriptedLog } from "./scripted-log.ts";

test("queued requests are decided in order and appended as one batch", () =>
  onStage(async ({ log, controller, rest }) => {
    const before = log.entries.length;
    const responses = Promise.all([
      create(controller, "a"),
      create(controller, "a"),
      create(controller, "b"),
      controller.api.alterConfigs(
        { topicName: "a", set: new Map([["retention.ms", "1"]]), unset: [], validateOnly: false },
        patient,
      ),
      controller.api.allocateProducerIds(patient),
    ]);
    await rest();
    expect(log.waiting).toBe(4);
    log.commit();
    const [created, again, , , block] = await responses;
    expect(created[0]?.kind).toBe("ok");
    expect(again).toMatchObject([{ kind: "failed", failure: { code: "TOPIC_ALREADY_EXISTS" } }]);
    expect(block).toEqual({ first: 0, count: 1000 });
    expect(log.entries.length - before).toBe(4);
    expect(controller.image.topics.get(controller.image.topicIds.get("a")!)).toMatchObject({
      config: { "retention.ms": 1 },
    });
  }));

test("responses wait for the commit, including errors based on uncommitted state", () =>
  onStage(async ({ log, controller, rest }) => {
    const asked = [watch(create(controller, "a")), watch(controller.api.createPartitions("a", 1, false, patient))];
    await rest();
    expect(asked.map(({ outcome }) => outcome)).toEqual(["waits", "waits"]);
    expect(names(controller)).toEqual([]);
    log.commit();
    await rest();
    expect(asked.map(({ outcome }) => outcome)).toEqual(["answered", { code: "INVALID_PARTITIONS" }]);
    expect(names(controller)).toEqual(["a"]);
  }));

test("requests that arrive during a batch wait for the next one", () =>
  onStage(async ({ log, controller, rest }) => {
    const first = watch(create(controller, "a"));
    await rest();
    const second = watch(create(controller, "b"));
    await rest();
    expect(log.waiting).toBe(1);
    log.commit();
    await rest();
    expect([first.outcome, second.outcome, log.waiting]).toEqual(["answered", "waits", 1]);
    log.commit();
    await rest();
    expect(second.outcome).toBe("answered");
  }));

test("a leader without a majority gives no definite response, even to a no-op", () =>
  onStage(async ({ log, controller, rest }) => {
    log.isReached = false;
    // Another leader may have created it.
    const asked = [
      watch(controller.api.deleteTopics([{ name: "a" }], patient)),
      watch(controller.api.createPartitions("a", 3, false, patient)),
    ];
    await rest();
    expect(asked.map(({ outcome }) => outcome)).toEqual(["waits", "waits"]);
    log.lose(2, false);
    await rest();
    expect(asked.map(({ outcome }) => outcome)).toEqual(Array(2).fill({ code: "NOT_CONTROLLER" }));
  }));

test("a request that changes nothing appends no entry", () =>
  onStage(async ({ log, controller }) => {
    const before = log.entries.length;
    expect(await controller.api.createTopics([newTopic("a")], true, patient)).toMatchObject([{ kind: "ok" }]);
    await expect(controller.api.createPartitions("none", 2, false, patient)).rejects.toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
    });
    expect([log.entries.length - before, log.waiting]).toEqual([0, 0]);
  }));

test.each([
  ["is committed by the next leader", true],
  ["is not committed", false],
])(
  "on losing leadership only the in-flight batch has an unknown outcome; the image reflects that it %s",
  (_, isCommitted) =>
    onStage(async ({ log, controller, rest }) => {
      const onItsWay = watch(create(controller, "a"));
      const rejected = watch(controller.api.createPartitions("a", 1, false, patient));
      await rest();
      const behind = watch(create(controller, "b"));
      await rest();
      log.lose(2, isCommitted);
      await rest();
      const outcomes = [onItsWay, rejected, behind].map(({ outcome }) => outcome);
      expect(outcomes).toEqual([{ code: "REQUEST_TIMED_OUT" }, { code: "NOT_CONTROLLER" }, { code: "NOT_CONTROLLER" }]);
      await expect(create(controller, "c")).rejects.toMatchObject({
        code: "NOT_CONTROLLER",
        message: expect.stringContaining("node 2 is the leader"),
      });
      expect(names(controller)).toEqual(isCommitted ? ["a"] : []);

      log.isPrompt = true;
      log.lead(3);
      expect(await create(controller, "a")).toMatchObject([{ kind: isCommitted ? "failed" : "ok" }]);
      expect(names(controller)).toEqual(["a"]);
    }),
);

test("a request during a leadership transfer fails as not written", () =>
  onStage(async ({ log, controller, rest }) => {
    log.isHandingOver = true;
    const asked = [watch(create(controller, "a")), watch(create(controller, "b"))];
    await rest();
    expect(asked.map(({ outcome }) => outcome)).toEqual(Array(2).fill({ code: "NOT_CONTROLLER" }));
    // No controller took over.
    log.isHandingOver = false;
    log.isPrompt = true;
    expect(await create(controller, "a")).toMatchObject([{ kind: "ok" }]);
    expect(names(controller)).toEqual(["a"]);
  }));

test("a request not yet proposed when leadership is lost fails as not written", () =>
  onStage(async ({ log, controller, rest }) => {
    // The lead is lost one step later each time: while it waits, is decided, is encoded, and when it is proposed.
    for (let steps = 0, isProposed = false; !isProposed; steps += 1) {
      const asked = watch(create(controller, "a"));
      for (let step = 0; step < steps; step += 1) await Promise.resolve();
      isProposed = log.waiting > 0;
      log.lose(log.term + 1, false);
      log.lead(log.term + 1);
      await rest();
      expect([asked.outcome, log.waiting]).toEqual([{ code: isProposed ? "REQUEST_TIMED_OUT" : "NOT_CONTROLLER" }, 0]);
    }
  }));

test("another leader's commits never mix with an in-flight request", () =>
  onStage(async ({ log, controller, rest }) => {
    const lost = watch(create(controller, "mine"));
    await rest();
    log.lose(2, false);
    const payload = encodeRecords([{ kind: "topic", topicId: topicIdOf(5), name: "theirs" }]);
    log.deliver([{ index: 0, term: 2, payload }]);
    expect(names(controller)).toEqual(["theirs"]);
    log.isPrompt = true;
    log.lead(3);
    expect(await create(controller, "mine", "theirs")).toMatchObject([{ kind: "ok" }, { kind: "failed" }]);
    expect(lost.outcome).toEqual({ code: "REQUEST_TIMED_OUT" });
  }));

test("only requests beyond the queue limit are rejected", () =>
  onStage(async ({ log, controller, rest }) => {
    const onItsWay = create(controller, "a");
    await rest();
    const waiting = Array.from({ length: waitingRequestsMax }, () => controller.api.allocateProducerIds(patient));
    await expect(controller.api.allocateProducerIds(patient)).rejects.toMatchObject({
      code: "THROTTLING_QUOTA_EXCEEDED",
    });
    log.isPrompt = true;
    log.commit();
    await onItsWay;
    const blocks = await Promise.all(waiting);
    expect(new Set(blocks.map(({ first }) => first)).size).toBe(waitingRequestsMax);
  }));

test("a full batch defers further requests to the next one", () =>
  onStage(async ({ log, controller, rest }) => {
    const big = newTopic("big", { partitionCount: batchRecordsMax });
    const asked = [watch(controller.api.createTopics([big], false, patient)), watch(create(controller, "small"))];
    await rest();
    expect(log.waiting).toBe(1);
    log.commit();
    await rest();
    expect([asked.map(({ outcome }) => outcome), log.waiting]).toEqual([["answered", "waits"], 1]);
  }));

test("an aborted request has no effect unless it was already decided", () =>
  onStage(async ({ log, controller, rest }) => {
    const [early, late] = [new AbortController(), new AbortController()];
    const decided = watch(controller.api.createTopics([newTopic("decided")], false, late.signal));
    await rest();
    const undecided = watch(controller.api.createTopics([newTopic("undecided")], false, early.signal));
    early.abort("gone");
    late.abort("gone");
    await rest();
    expect([decided.outcome, undecided.outcome]).toEqual([{ code: "gone" }, { code: "gone" }]);
    log.isPrompt = true;
    log.commit();
    await rest();
    expect(names(controller)).toEqual(["decided"]);
    await expect(controller.api.allocateProducerIds(early.signal)).rejects.toBe("gone");
  }));

test("a storage failure is reported once, leaves in-flight outcomes unknown and rejects later requests", () =>
  onStage(async ({ log, controller, rest }) => {
    failed.length = 0;
    const asked = watch(create(controller, "a"));
    await rest();
    const error = new Error("the sync failed");
    log.fail(error);
    await rest();
    expect(asked.outcome).toEqual({ code: "REQUEST_TIMED_OUT" });
    expect(failed).toEqual([error]);
    await expect(create(controller, "b")).rejects.toMatchObject({
      code: "NOT_CONTROLLER",
      message: expect.stringContaining("the sync failed"),
    });
    expect(names(controller)).toEqual([]);
  }));

test("a follower gets the current image, then each committed one with its index, before the response is sent", () =>
  onStage(async ({ log, controller, rest }) => {
    log.isPrompt = true;
    await create(controller, "before");
    const seen: [string, number][] = [];
    const stop = controller.follow((image, index) => seen.push([[...image.topicIds.keys()].join(), index]));
    const index = log.entries.length;
    expect(seen).toEqual([["before", index]]);
    log.isPrompt = false;
    const asked = [watch(create(controller, "a")), watch(create(controller, "b"))];
    await rest();
    log.commit();
    expect([seen.slice(1), asked.map(({ outcome }) => outcome)]).toEqual([
      [
        ["a,before", index + 1],
        ["a,b,before", index + 2],
      ],
      ["waits", "waits"],
    ]);
    stop();
    log.isPrompt = true;
    await create(controller, "c");
    expect(seen).toHaveLength(3);
    expect(await controller.api.committedIndex(patient)).toBe(index + 3);
  }));

test("closing rejects queued requests, finishes pending writes and closes the log", () =>
  onStage(async ({ log, controller, rest }) => {
    const onItsWay = watch(create(controller, "a"));
    await rest();
    const behind = watch(create(controller, "b"));
    await rest();
    const closed = watch(controller.close());
    await rest();
    expect([onItsWay.outcome, behind.outcome, closed.outcome, log.isClosed]).toEqual([
      "waits",
      { code: "NOT_CONTROLLER" },
      "waits",
      false,
    ]);
    log.commit();
    await rest();
    expect([onItsWay.outcome, closed.outcome, log.isClosed]).toEqual(["answered", "answered", true]);
    await expect(create(controller, "c")).rejects.toMatchObject({ code: "NOT_CONTROLLER" });
    await controller.close();
  }));

test("metrics report queue length, cluster size and commit time", () =>
  inProcess(async (ports) => {
    const gauges = new Map<string, () => number>();
    const observed: number[] = [];
    const metrics = {
      ...ports.metrics,
      gauge: ({ name }: { name: string }, read: () => unknown) => void gauges.set(name, () => Number(read())),
      counter: () => ({ add: () => {} }),
      histogram: () => ({ observe: (value: number) => void observed.push(value) }),
    };
    const controller = await started(new ScriptedLog(), { ...ports, metrics });
    await controller.api.registerBroker(registration(0, uuidOf(7)), patient);
    await create(controller, "a", "b");
    expect([...gauges].map(([name, read]) => [name, read()])).toEqual([
      ["varve_controller_waiting_requests", 0],
      ["varve_cluster_brokers_fenced", 0],
      ["varve_cluster_broker_degraded", 0],
      ["varve_cluster_broker_demoted", 0],
      ["varve_cluster_topics", 2],
      ["varve_cluster_partitions", 2],
      ["varve_cluster_partitions_leaderless", 0],
      ["varve_cluster_partitions_below_min_isr", 0],
      ["varve_controller_active", 1],
      ["varve_balance_running", 0],
      ["varve_balance_remaining_moves", 0],
      ["varve_balance_remaining_bytes", 0],
      ["varve_balance_stalled_seconds", 0],
    ]);
    expect(observed).toHaveLength(3);
  }));
