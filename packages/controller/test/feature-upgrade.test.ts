// When the active controller (node 0) raises the feature level, and what it rejects before and after.

import type { NodeDescription } from "@varve/api";
import {
  decodeRecords,
  emptyImage,
  encodeRecords,
  type MetadataRecord,
  replayAll,
  snapshotRecords,
} from "@varve/metadata";
import { ClusterError, supportedFeatureLevels } from "@varve/model";
import { sleep } from "@varve/runtime";
import { expect, test, vi } from "vitest";
import { raiseFeatureLevel } from "../src/decide/raise-feature-level.ts";
import type { Controller } from "../src/index.ts";
import { started } from "./controller-stage.ts";
import { clusterOf, incarnationOf, registration, uuidOf } from "./images.ts";
import { PeerProcesses } from "./peer-processes.ts";
import { inProcess, patient } from "./platform.ts";
import { ScriptedLog } from "./scripted-log.ts";

type Versions = Record<number, "old" | "level 2" | "new" | "down">;
const { min: floor, max: top } = supportedFeatureLevels;

/** Nodes 1 and 2 are quorum members. The script may change `versions`. */
function withPeers(
  versions: Versions,
  script: (controller: Controller, nextPoll: () => Promise<void>, log: ScriptedLog) => Promise<void>,
  stored: MetadataRecord[] = [],
): Promise<void> {
  return inProcess(async (ports) => {
    const log = new ScriptedLog();
    log.members = [1, 2].map((nodeId) => ({ nodeId, address: `n${nodeId}:7071` }));
    vi.spyOn(log, "resign").mockResolvedValue();
    const start = log.start.bind(log);
    log.start = (listener) => {
      log.listener = listener;
      if (stored.length > 0) log.deliver([{ index: 0, term: 1, payload: encodeRecords(stored) }]);
      return start(listener);
    };
    const processes = new PeerProcesses(ports.clock);
    const describeNode = async (nodeId: number): Promise<NodeDescription> => {
      await sleep(ports.clock, 20);
      if (versions[nodeId] === "new") return { incarnation: uuidOf(nodeId), featureLevels: supportedFeatureLevels };
      if (versions[nodeId] === "level 2") return { incarnation: uuidOf(nodeId), featureLevels: { min: 1, max: 2 } };
      throw new ClusterError(versions[nodeId] === "old" ? "UNSUPPORTED_VERSION" : "NETWORK_EXCEPTION", "no response");
    };
    const controller = await started(log, ports, {
      featureLevelMax: top,
      describePeer: ({ nodeId }) => describeNode(nodeId),
      connect(address, nodeId) {
        processes.start(address);
        return {
          ...processes.connect(address, nodeId),
          node: {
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
    await script(controller, () => sleep(ports.clock, 1_100), log);
    await controller.close();
  });
}

test("a new cluster is at the top level when its first broker is registered, and rejects old nodes", () =>
  withPeers({ 1: "new", 2: "new", 3: "old" }, async (controller) => {
    const { api } = controller;
    await api.registerBroker(registration(0, uuidOf(7)), patient);
    const { image } = controller;
    expect(image.featureLevel).toBe(top);
    expect(replayAll(emptyImage, decodeRecords(encodeRecords(snapshotRecords(image)))).featureLevel).toBe(top);
    const { featureLevels: _, ...old } = registration(3, uuidOf(3));
    await expect(api.registerBroker(old, patient)).rejects.toThrow("broker 3 supports only level 1");
    await expect(api.addController(3, "n3:7071", patient)).rejects.toThrow("node 3 supports only level 1");
  }));

test("a new cluster reaches the floor while one of its nodes is absent", () =>
  withPeers({ 1: "new", 2: "down" }, async (controller) => {
    await controller.api.registerBroker(registration(0, uuidOf(7)), patient);
    expect(controller.image.featureLevel).toBe(floor);
  }));

test.each(["old", "level 2"] as const)(
  "no broker registers while a node is %s, and the error has the step",
  (version) => {
    const versions: Versions = { 1: "new", 2: version };
    return withPeers(versions, async (controller, _, log) => {
      const register = () => controller.api.registerBroker(registration(0, uuidOf(7)), patient);
      await expect(register()).rejects.toThrow(/node 2 supports only level \d .*upgrade every node to 0.5.0 first/);
      expect(controller.image.featureLevel).toBe(1);
      expect(log.resign).toHaveBeenCalledWith(expect.anything(), [0, 1]);
      versions[2] = "new";
      await register();
      expect(controller.image.featureLevel).toBe(top);
    });
  },
);

test("stored data is raised without a node only after ten seconds of silence, and no broker is fenced before", () => {
  const versions: Versions = { 1: "old", 2: "down" };
  return withPeers(
    versions,
    async (controller, nextPoll) => {
      const levelAfter = async (version: Versions[number], polls: number) => {
        versions[1] = version;
        for (let poll = 0; poll < polls; poll++) await nextPoll();
        return controller.image.featureLevel;
      };
      expect(await levelAfter("old", 20)).toBe(2);
      expect(await levelAfter("down", 7)).toBe(2);
      expect(await levelAfter("old", 2)).toBe(2);
      expect(await levelAfter("down", 7)).toBe(2);
      expect(controller.image.brokers.get(1)).toMatchObject({ isFenced: false });
      expect(await levelAfter("down", 4)).toBe(floor);
    },
    [...snapshotRecords({ ...clusterOf(1, 2), featureLevel: 2 })],
  );
});

test("above the floor, an absent node or a report from an earlier incarnation holds the level back", () => {
  const image = clusterOf(3);
  const own = [0, { levelMax: top + 1 }] as const;
  const raise = (...reports) => raiseFeatureLevel(image, [0], new Map([own, ...reports]), new Set([3]), "unused");
  expect(raise().response).toMatch("node 3 is unreachable");
  expect(raise([3, { levelMax: top + 1, incarnation: uuidOf(3) }]).response).toBe("node 3 is restarting");
  expect(raise([3, { levelMax: top + 1, incarnation: incarnationOf(3) }]).records).toMatchObject([{ level: top + 1 }]);
});

test("the unfenced registration of a killed broker does not keep stored data below the floor", () => {
  const image = { ...clusterOf(3), featureLevel: floor - 1 };
  expect(image.brokers.get(3)).toMatchObject({ isFenced: false });
  const reports = new Map([0, 1, 2, 3].map((nodeId) => [nodeId, { levelMax: top, incarnation: uuidOf(nodeId) }]));
  expect(raiseFeatureLevel(image, [0], reports, new Set(), "unused").records).toMatchObject([{ level: top }]);
});

test("a level above this version's range is not replayed", () => {
  const bytes = encodeRecords([{ kind: "feature-level", level: top + 1 }]);
  expect(() => [...decodeRecords(bytes)]).toThrow(`this node supports only level ${top}`);
});

test("an upgrade of the oldest data stores no setting, such as log.retention.strict", () =>
  withPeers(
    { 1: "new", 2: "new" },
    async (controller, nextPoll) => {
      for (let poll = 0; poll < 15; poll++) await nextPoll();
      expect(controller.image.featureLevel).toBeGreaterThanOrEqual(floor);
      expect([...controller.image.settings.cluster]).toEqual([]);
    },
    [...snapshotRecords({ ...clusterOf(1, 2), featureLevel: 2 })],
  ));
