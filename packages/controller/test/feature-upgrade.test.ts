// When the active controller (node 0) raises the feature level, and what it rejects before and after.

import type { NodeDescription } from "@varve/api";
import { decodeRecords, emptyImage, encodeRecords, replayAll, snapshotRecords } from "@varve/metadata";
import { baseFeatureLevels, ClusterError, supportedFeatureLevels } from "@varve/model";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { raiseFeatureLevel } from "../src/decide/raise-feature-level.ts";
import type { Controller } from "../src/index.ts";
import { started } from "./controller-stage.ts";
import { newTopic, registration, uuidOf } from "./images.ts";
import { PeerProcesses } from "./peer-processes.ts";
import { inProcess, patient } from "./platform.ts";
import { ScriptedLog } from "./scripted-log.ts";

type Versions = Record<number, "old" | "level 2" | "new" | "down">;
const top = supportedFeatureLevels.max;

/** Nodes 1 and 2 are quorum members. The script may change `versions`. */
function withPeers(
  versions: Versions,
  script: (controller: Controller, nextPoll: () => Promise<void>) => Promise<void>,
): Promise<void> {
  return inProcess(async (ports) => {
    const log = new ScriptedLog();
    log.members = [1, 2].map((nodeId) => ({ nodeId, address: `n${nodeId}:7071` }));
    const processes = new PeerProcesses(ports.clock);
    const describeNode = async (nodeId: number): Promise<NodeDescription> => {
      await sleep(ports.clock, 20);
      if (versions[nodeId] === "new") return { incarnation: uuidOf(nodeId), featureLevels: supportedFeatureLevels };
      if (versions[nodeId] === "level 2") return { incarnation: uuidOf(nodeId), featureLevels: { min: 1, max: 2 } };
      throw new ClusterError(versions[nodeId] === "old" ? "UNSUPPORTED_VERSION" : "NETWORK_EXCEPTION", "no response");
    };
    const controller = await started(log, ports, {
      featureLevelMax: top,
      connect(address, nodeId) {
        processes.start(address);
        return {
          ...processes.connect(address, nodeId),
          node: {
            describeNode: () => describeNode(nodeId),
            logBounds: async () => [],
            producerState: async ({ offset }) => ({ offset }),
            verifyLog: async ({ fromOffset }) => ({ nextOffset: fromOffset, logEnd: fromOffset }),
            locateNode: async () => [],
            exchangeMemory: async (report) => report,
            reportDuplicate: async () => {},
            readIntactBatches: async ({ fromOffset }) => ({
              copies: [],
              cleanedOffset: fromOffset,
              targetOffset: fromOffset,
            }),
            logSizes: async () => ({ spareBytes: 0, sizes: [] }),
            logPositions: async () => [],
            healthFindings: async () => [],
            transactions: {} as never,
            queues: {} as never,
            catalog: {} as never,
          },
        };
      },
    });
    await controller.api.registerBroker(registration(0, uuidOf(7)), patient);
    await script(controller, () => sleep(ports.clock, 1_100));
    await controller.close();
  });
}

test("a new cluster is at the top level when its first broker is registered, and rejects old nodes", () =>
  withPeers({ 1: "new", 2: "new", 3: "old" }, async ({ api, image }) => {
    expect(image.featureLevel).toBe(top);
    expect(replayAll(emptyImage, decodeRecords(encodeRecords(snapshotRecords(image)))).featureLevel).toBe(top);
    const { featureLevels: _, ...old } = registration(3, uuidOf(3));
    await expect(api.registerBroker(old, patient)).rejects.toThrow("broker 3 supports only level 1");
    await expect(api.addController(3, "n3:7071", patient)).rejects.toThrow("node 3 supports only level 1");
  }));

test.each([
  ["cleanup.policy", "delete, compact"],
  ["delete.retention.ms", "1"],
  ["min.compaction.lag.ms", "1"],
  ["max.compaction.lag.ms", "1"],
  ["min.cleanable.dirty.ratio", "0.1"],
  ["compression.type", "producer"],
  ["preallocate", "true"],
  ["flush.ms", "1000"],
  ["flush.messages", "10"],
  ["segment.jitter.ms", "1000"],
  ["max.message.bytes", "10MiB"],
])("%s=%s names the nodes in the way, and works as soon as they are upgraded", (key, value) => {
  const versions: Versions = { 1: "old", 2: "down" };
  return withPeers(versions, async ({ api }) => {
    const config = new Map([[key, value]]);
    const failure = {
      code: "UNSUPPORTED_VERSION",
      message: expect.stringMatching(/node 1 supports only level 1.*node 2 is unreachable/),
    };
    const topics = [
      { ...newTopic("gated"), config },
      { ...newTopic("plain"), config: new Map([["cleanup.policy", "delete"]]) },
    ];
    expect(await api.createTopics(topics, false, patient)).toMatchObject([{ failure }, { kind: "ok" }]);
    const change = { topicName: "plain", set: config, unset: [], validateOnly: false };
    await expect(api.alterConfigs(change, patient)).rejects.toMatchObject(failure);
    Object.assign(versions, { 1: "new", 2: "new" });
    await api.alterConfigs(change, patient);
  });
});

test.each([
  ["old", 1],
  ["level 2", 2],
] as const)(
  "with a node that is %s, security changes name it, and work as soon as it is upgraded",
  (version, level) => {
    const versions: Versions = { 1: "new", 2: version };
    return withPeers(versions, async (controller) => {
      const { api } = controller;
      const quota = { user: "*", set: { connections: 1 }, unset: [] };
      const changes = [
        () => api.alterUsers([], patient),
        () => api.createAcls([], patient),
        () => api.deleteAcls([{}], patient),
        () => api.alterQuotas([quota], false, patient),
      ];
      const message = expect.stringContaining(
        `need feature level 3, but the cluster is at level ${level}: node 2 supports only level ${level}`,
      );
      for (const change of changes)
        await expect(change()).rejects.toMatchObject({ code: "UNSUPPORTED_VERSION", message });
      versions[2] = "new";
      await api.alterQuotas([quota], false, patient);
      expect(controller.image.featureLevel).toBe(supportedFeatureLevels.max);
      expect(controller.image.quotas.size).toBe(1);
    });
  },
);

test("a node that was rolled back or went down holds the level back, whatever it reported before", () => {
  const versions: Versions = { 1: "new", 2: "old" };
  return withPeers(versions, async (controller, nextPoll) => {
    for (const version of ["old", "down", "new"]) {
      Object.assign(versions, { 1: version, 2: "new" });
      await nextPoll();
      expect(controller.image.featureLevel).toBe(version === "new" ? top : 1);
    }
  });
});

test("a report does not count for a broker that has registered again since", () =>
  withPeers({ 1: "old", 2: "old" }, async (controller) => {
    await controller.api.registerBroker(registration(3, uuidOf(33), { featureLevels: baseFeatureLevels }), patient);
    const reports = new Map([
      [0, { levelMax: top }],
      [3, { levelMax: top, incarnation: uuidOf(3) }],
    ]);
    expect(raiseFeatureLevel(controller.image, [0], reports, "unused")).toEqual({
      records: [],
      response: "node 3 is restarting",
    });
  }));

test("a level above this version's range is not replayed", () => {
  const bytes = encodeRecords([{ kind: "feature-level", level: top + 1 }]);
  expect(() => [...decodeRecords(bytes)]).toThrow(`this node supports only level ${top}`);
});
