// Reports of a silent leader on a whole controller, with in-memory peers and a virtual clock.

import type { ConnectPeer, PeerConnection } from "@varve/api";
import { replayAll } from "@varve/metadata";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { deposeSilentLeader } from "./broker-decisions.ts";
import { started } from "./controller-stage.ts";
import { clusterOf, newTopic, partitionStates, registration, uuidOf, withPartition, withTopics } from "./images.ts";
import { inProcess, patient } from "./platform.ts";
import { ScriptedLog } from "./scripted-log.ts";

const orders = newTopic("orders", { partitionCount: 3 });

interface Scenario {
  /** Sends the reports about broker 3. Broker 1 shares the controller's node. */
  readonly reporter: number;
  readonly field: "overdueBrokers" | "silentBrokers";
  /** How long broker 3 takes to respond to the controller's probes. */
  readonly responseMs: number;
  readonly silenceTimeoutMs?: number;
}

/** The leaders after 3 s of reports. */
async function leadersAfter({ reporter, field, responseMs, silenceTimeoutMs = 1_000 }: Scenario) {
  let leaders: (number | undefined)[] = [];
  await inProcess(async (ports) => {
    const connect: ConnectPeer = () =>
      ({
        openPresence: () => ({}),
        close: async () => {},
      }) as unknown as PeerConnection;
    const describePeer = (_: unknown, signal: AbortSignal) => sleep(ports.clock, responseMs, signal) as Promise<never>;
    const options = { nodeId: 1, connect, describePeer, silenceTimeoutMs };
    const controller = await started(new ScriptedLog(), ports, options);
    const { api } = controller;
    for (const broker of [1, 2, 3]) await api.registerBroker(registration(broker, uuidOf(100 + broker)), patient);
    await api.createTopics([orders], false, patient);
    const brokerEpoch = controller.image.brokers.get(reporter)!.epoch;
    const report = { brokerId: reporter, brokerEpoch, isDraining: false, problem: undefined, [field]: [3, 99] };
    for (let count = 0; count < 6; count++) {
      await api.heartbeat(report, patient);
      await sleep(ports.clock, 500);
    }
    leaders = partitionStates(controller.image).map(({ leader }) => leader);
    await controller.close();
  });
  return leaders;
}

const hung: Scenario = { reporter: 2, field: "silentBrokers", responseMs: 60_000 };

test("a leader is deposed when another node and the controller both find it silent", async () => {
  expect(await leadersAfter(hung)).toEqual([1, 2, 1]);
});

test.each<[string, Partial<Scenario>]>([
  ["the report is false", { responseMs: 1 }],
  ["it is only slow", { responseMs: 900 }],
  ["it is only overdue for the reporter", { field: "overdueBrokers" }],
  ["only the controller's own node reports it", { reporter: 1 }],
  ["the controller's timeout is 0", { silenceTimeoutMs: 0 }],
])("a leader stays if %s", async (_, changed) => {
  expect(await leadersAfter({ ...hung, ...changed })).toEqual([1, 2, 3]);
});

test("only the partitions that it leads change, and only where the responsive ISR members meet min ISR", () => {
  const image = withPartition(withTopics(clusterOf(1, 2, 3), 1, orders), 1, { leader: 3, inSyncReplicas: [2, 3] });
  const { records, response } = deposeSilentLeader(image, 3, [3]);
  expect(response).toBe(1);
  expect(partitionStates(replayAll(image, records))).toMatchObject([
    { leader: 1, isr: [1, 2, 3] },
    { leader: 3, isr: [2, 3] },
    { leader: 1, leaderEpoch: 1, isr: [1, 2] },
  ]);
  expect(deposeSilentLeader(image, 3, [1, 3]).records).toEqual([]);
});
