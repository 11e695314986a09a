// What happens in a seed, in its order: servers and clients begin, faults come and are healed, one folder may stand still, the cluster comes to
// rest, clients come to their end, the servers die or stop once more, everything is read, and nothing is left behind.

import { offsetsTopicName } from "@varve/model";
import { acknowledgedMin } from "../workload/checker/void.ts";
import { Finale } from "./clients/finale.ts";
import { scheduleFaults } from "./faults/schedule.ts";
import { groupTopics } from "./groups/plan.ts";
import type { Stage } from "./stage.ts";
import { standStill } from "./still-folder.ts";
import { differenceBetweenReplicas } from "./wholeness.ts";

/** Operations of a seed, at least. */
export const operationsMin = 1_000;
/** How long the cluster may take to be whole again once nothing is wrong any more: behind a pause or a stall that had just begun. */
const recoveryMsMax = 120_000;
/** No message takes so long when nothing is wrong. */
const underWayMs = 1_000;
/** Within it everything that was appended is committed, everywhere. */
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
  await stage.within("clients did not come to their end", () => clients.every(({ isDone }) => isDone));
  // What acks=none was sent with is on its way when its client has ended.
  await world.runFor(underWayMs);
  await lastEnd(stage);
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
  await stage.within("not everything could be read at the end", () => finale.isDone);
  await stage.groups?.audit();
  await leave(stage);
}

/** Everything that was promised is still there after one more end of the processes, which nobody was ready for. */
async function lastEnd(stage: Stage): Promise<void> {
  const { world, servers } = stage;
  const end = world.random.stream("last").pick(["none", "clean", "process", "power", "power"] as const);
  // What acks=leader was answered for is not committed yet; nothing more is sent, so soon it is.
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

/** With nobody there, the servers hold nothing for anybody. */
async function leave(stage: Stage): Promise<void> {
  const { servers } = stage;
  const held = ["varve_waiting_writes", "varve_grpc_produce_held_bytes", "varve_grpc_streams"] as const;
  const atRest = () => servers.every(({ ports }) => ports !== undefined && held.every((name) => ports.metrics.value(name) === 0));
  await stage.within("a server still holds something for clients that are gone", atRest);
  let downCount = 0;
  for (const server of servers) {
    server.stopForGood(() => {
      downCount++;
    });
  }
  await stage.within("a server did not stop", () => downCount === servers.length);
  checkFolders(stage);
}

/** Nothing of a topic that was deleted is left on a disk. */
function checkFolders(stage: Stage): void {
  const topicIds = new Set<string | undefined>(stage.topics.all.map(({ topicId }) => topicId));
  for (const name of [...groupTopics, offsetsTopicName]) topicIds.add(stage.sight.topic(name)?.topicId);
  for (const { name, node } of stage.servers) {
    for (const folder of node.disk.root.names()) {
      const topicId = /^(.{22})-\d+$/.exec(folder)?.[1];
      if (topicId !== undefined && !topicIds.has(topicId)) stage.report(`${name}: ${folder} is left of a topic that was deleted`);
    }
  }
}
