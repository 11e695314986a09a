// The phases of a seed: workload under faults, recovery, a final restart, a full read and shutdown.

import { offsetsTopicName } from "@varve/model";
import { acknowledgedMin } from "../workload/checker/void.ts";
import { Finale } from "./clients/finale.ts";
import { scheduleFaults } from "./faults/schedule.ts";
import { groupTopics } from "./groups/plan.ts";
import type { Stage } from "./stage.ts";
import { standStill } from "./still-folder.ts";
import { differenceBetweenReplicas } from "./wholeness.ts";

/** Minimum client operations per seed. */
export const operationsMin = 1_000;
/** Time allowed for recovery, including a pause or stall that began just before healing. */
const recoveryMsMax = 120_000;
/** Upper bound on message latency in a healthy network. */
const inFlightMs = 1_000;
/** Time allowed for all appended records to be committed on every replica. */
const settleMsMax = 30_000;

export async function play(stage: Stage): Promise<void> {
  const { world, servers, clients, configuration } = stage;
  const { busyMs, faultsUntilMs, restMs } = configuration.span;
  for (const server of servers) server.start();
  for (const client of clients) client.start();
  stage.groups?.start();
  let isHealed = false;
  scheduleFaults(stage.faultContext, configuration, () => {
    isHealed = true;
  });
  await world.runUntil(() => isHealed && world.nowMs >= faultsUntilMs + restMs);
  await stage.whole(recoveryMsMax);
  await stage.groups?.converge();
  await standStill(stage);
  await stage.rest(recoveryMsMax);
  const isEnough = () => stage.operations >= operationsMin && stage.acknowledged >= acknowledgedMin;
  await world.runUntil(() => world.nowMs >= busyMs && isEnough(), 4 * busyMs);
  stage.end();
  await stage.within("clients did not finish", () => clients.every(({ isDone }) => isDone));
  // Requests with acks=none can still be in flight after their client has finished.
  await world.runFor(inFlightMs);
  await finalRestart(stage);
  await stage.becomes(
    "equal",
    () =>
      differenceBetweenReplicas(
        stage.sight,
        (id) => stage.isDamaged(id),
        (id) => stage.invariants.compactedEnd(id),
      ),
    settleMsMax,
  );
  stage.invariants.readLogs({ isFinal: true });
  const finale = new Finale(world, stage.shared);
  finale.start();
  await stage.within("the final read did not finish", () => finale.isDone);
  await stage.groups?.audit();
  await shutDown(stage);
}

/** Usually stops or crashes all servers once more, so that the final read tests recovery too. */
async function finalRestart(stage: Stage): Promise<void> {
  const { world, servers } = stage;
  const end = world.random.stream("last").pick(["none", "clean", "process", "power", "power"] as const);
  // Wait until records acked with acks=leader are committed.
  await stage.becomes(
    "equal",
    () =>
      differenceBetweenReplicas(
        stage.sight,
        (id) => stage.isDamaged(id),
        (id) => stage.invariants.compactedEnd(id),
      ),
    settleMsMax,
  );
  if (end === "none") return;
  for (const server of servers) {
    if (end === "clean") server.stop();
    else server.kill(end);
  }
  await stage.within("a server did not come back", () => servers.every(({ isUp }) => isUp));
  await stage.rest(recoveryMsMax);
}

/** Checks that the servers have released all client resources (L6), then stops them. */
async function shutDown(stage: Stage): Promise<void> {
  const { servers } = stage;
  const held = ["varve_waiting_writes", "varve_grpc_produce_held_bytes", "varve_grpc_streams"] as const;
  const atRest = () => servers.every(({ ports }) => ports !== undefined && held.every((name) => ports.metrics.value(name) === 0));
  await stage.within("a server still holds resources for disconnected clients", atRest);
  let downCount = 0;
  for (const server of servers) {
    server.stopForGood(() => {
      downCount++;
    });
  }
  await stage.within("a server did not stop", () => downCount === servers.length);
  checkDirectories(stage);
}

/** Checks that no directory of a deleted topic remains. */
function checkDirectories(stage: Stage): void {
  const topicIds = new Set<string | undefined>(stage.topics.all.map(({ topicId }) => topicId));
  for (const name of [...groupTopics, offsetsTopicName]) topicIds.add(stage.sight.topic(name)?.topicId);
  for (const { name, node } of stage.servers) {
    for (const folder of node.disk.root.names()) {
      const topicId = /^(.{22})-\d+$/.exec(folder)?.[1];
      if (topicId !== undefined && !topicIds.has(topicId)) stage.report(`${name}: ${folder} belongs to a deleted topic`);
    }
  }
}
