// The phases of a seed: workload under faults, recovery, a final restart, a full read and shutdown.

import { internalTopicNames } from "@varve/model";
import { acknowledgedMin } from "../support/workload/checker/inconclusive.ts";
import { FinalReader } from "./clients/final-reader.ts";
import { ledgerTopic, topicSpecs } from "./delivery/topics.ts";
import { scheduleFaults } from "./faults/schedule.ts";
import { groupTopics } from "./groups/plan.ts";
import { differenceBetweenReplicas } from "./health.ts";
import { degradeAfterFaults, degradeDuringFaults } from "./liveness/cluster-seeds.ts";
import type { Simulation } from "./simulation.ts";
import { stallOneDirectory } from "./stalled-directory.ts";

/** Minimum client operations per seed. */
export const operationsMin = 1_000;
/** Time allowed for recovery, including a pause or stall that began just before healing. */
const recoveryMsMax = 120_000;
/** Upper bound on message latency in a healthy network. */
const inFlightMs = 1_000;
/** Time allowed for all appended records to be committed on every replica. */
const settleMsMax = 30_000;

export async function runPhases(sim: Simulation): Promise<void> {
  const { world, servers, clients, configuration } = sim;
  const { busyMs, faultsUntilMs, graceMs } = configuration.timing;
  for (const server of servers) server.start();
  for (const client of clients) client.start();
  sim.groups?.start();
  sim.kafka?.scheduleFaults();
  sim.tiered?.scheduleFaults();
  if (configuration.grayFailure === "during faults") degradeDuringFaults(sim);
  let isHealed = false;
  scheduleFaults(sim.faultContext, configuration, () => {
    isHealed = true;
  });
  await world.runUntil(() => isHealed && world.nowMs >= faultsUntilMs + graceMs);
  await sim.awaitHealthy(recoveryMsMax);
  await sim.groups?.converge();
  await sim.kafka?.converge();
  if (configuration.grayFailure === "after faults") await degradeAfterFaults(sim);
  await stallOneDirectory(sim);
  await sim.awaitStable(recoveryMsMax);
  if (configuration.corruptsAllReplicas) sim.corruptAllReplicas();
  const isEnough = () =>
    sim.operations >= (configuration.operationsMin ?? operationsMin) && sim.acknowledged >= acknowledgedMin;
  await world.runUntil(() => world.nowMs >= busyMs && isEnough(), 4 * busyMs);
  sim.end();
  await sim.waitFor("clients did not finish", () => clients.every(({ isDone }) => isDone));
  // Requests with acks=none can still be in flight after their client has finished.
  await world.runFor(inFlightMs);
  await finalRestart(sim);
  await awaitEqualReplicas(sim);
  sim.invariants.readLogs({ isFinal: true });
  const finalReader = new FinalReader(world, sim.shared);
  finalReader.start();
  await sim.waitFor("the final read did not finish", () => finalReader.isDone);
  await sim.awaitRepairs(recoveryMsMax);
  await sim.groups?.audit();
  await sim.kafka?.audit();
  await sim.security?.audit();
  await sim.tiered?.audit();
  await shutDown(sim);
}

export async function runDeliveryPhases(sim: Simulation, workload: NonNullable<Simulation["delivery"]>): Promise<void> {
  const { world, servers, configuration } = sim;
  for (const server of servers) server.start();
  workload.start();
  let isHealed = false;
  scheduleFaults(sim.faultContext, configuration, () => {
    isHealed = true;
  });
  await world.runUntil(() => isHealed);
  await sim.awaitHealthy(recoveryMsMax);
  await sim.waitFor(
    "too few operations succeed",
    () => world.nowMs >= configuration.timing.busyMs && workload.hasProgressed,
  );
  sim.end();
  await workload.converge();
  await finalRestart(sim);
  await workload.audit();
  await awaitEqualReplicas(sim);
  sim.invariants.readLogs({ isFinal: true });
  await shutDown(sim);
}

async function awaitEqualReplicas(sim: Simulation): Promise<void> {
  await sim.pollUntil(
    "equal",
    () =>
      differenceBetweenReplicas(
        sim.observer,
        (id) => sim.isCorrupt(id),
        (id) => sim.invariants.compactedEnd(id),
      ),
    settleMsMax,
  );
}

/** Usually stops or crashes all servers once more, so that the final read tests recovery too. */
async function finalRestart(sim: Simulation): Promise<void> {
  const { world, servers } = sim;
  const end = world.random.stream("last").pick(["none", "clean", "process", "power", "power"] as const);
  // Wait until records acked with acks=leader are committed.
  await awaitEqualReplicas(sim);
  if (end === "none") return;
  for (const server of servers) {
    if (end === "clean") server.stop();
    else server.kill(end);
  }
  await sim.waitFor("a server did not come back", () => servers.every(({ isUp }) => isUp));
  await sim.awaitStable(recoveryMsMax);
}

/** Checks that the servers have released all client resources (L6), then stops them. */
async function shutDown(sim: Simulation): Promise<void> {
  const { servers } = sim;
  const protocol = sim.configuration.fleet?.protocol;
  // A gateway keeps its own streams to the brokers, so there the fleet's connections count instead.
  const ofClients =
    protocol === undefined
      ? (["varve_grpc_streams"] as const)
      : (["varve_protocol_connections", "varve_protocol_output_bytes", "varve_bus_unacknowledged_bytes"] as const);
  const held = ["varve_waiting_writes", "varve_grpc_produce_held_bytes", ...ofClients] as const;
  const labelsOf = (name: string) =>
    name === "varve_protocol_connections" ? { protocol: protocol === "queues" ? "amqp" : protocol! } : undefined;
  const atRest = () =>
    servers.every(
      ({ ports }) => ports !== undefined && held.every((name) => ports.metrics.value(name, labelsOf(name)) === 0),
    );
  await sim.waitFor("a server still holds resources for disconnected clients", atRest);
  let downCount = 0;
  for (const server of servers) {
    server.stopForGood(() => {
      downCount++;
    });
  }
  await sim.waitFor("a server did not stop", () => downCount === servers.length);
  checkDirectories(sim);
}

/** Checks that no directory of a deleted topic remains. */
function checkDirectories(sim: Simulation): void {
  const topicIds = new Set<string | undefined>(sim.topics.all.map(({ topicId }) => topicId));
  const deliveryTopics = sim.configuration.delivery
    ? topicSpecs(sim.configuration.delivery).map(({ name }) => name)
    : [];
  for (const name of [...groupTopics, ledgerTopic, ...deliveryTopics, "mqtt", ...internalTopicNames])
    topicIds.add(sim.observer.topic(name)?.topicId);
  // The gateway creates a topic for each lasting queue.
  if (["amqp", "queues"].includes(sim.configuration.fleet?.protocol ?? ""))
    for (const topicId of sim.observer.committed?.image.topics.keys() ?? []) topicIds.add(topicId);
  for (const { name, node } of sim.servers) {
    for (const directory of node.disk.root.names()) {
      const topicId = /^(.{22})-\d+$/.exec(directory)?.[1];
      if (topicId !== undefined && !topicIds.has(topicId))
        sim.report(`${name}: ${directory} belongs to a deleted topic`);
    }
  }
}
