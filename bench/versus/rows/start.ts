// Measures a new node: its start time, its idle memory and the memory of idle Kafka connections.

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { ageSeconds, residentBytes } from "../../load/proc.ts";
import type { System } from "../cluster.ts";
import { withTimeout } from "../polling.ts";
import type { RowContext, Sample } from "../row.ts";
import { settle } from "../settle.ts";
import { createTopic } from "../topics.ts";

const connections = 5_000;
/** Below Kafka's listen backlog. */
const connectionsAtOnce = 25;
const settleMs = 1_000;
/** Length 10, ApiVersions v0, correlation id 1, empty client id. */
const apiVersionsRequest = Uint8Array.of(0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0, 0);

export async function measureStart(system: System, { testbed }: RowContext): Promise<Sample> {
  await testbed.stopClusters();
  await settle(testbed.directory, testbed.pids);
  const cluster = await testbed.cluster(system, { nodeCount: 1 });
  const pid = cluster.pids[0]!;
  await createTopic(cluster, 1, true);
  // The age of the process leaves out Kafka's separate formatting step.
  const firstAckMs = ageSeconds(pid) * 1_000;
  await sleep(settleMs);
  const idleBytes = residentBytes(pid);

  const { hostname, port } = new URL(`tcp://${cluster.nodes[0]!.kafka}`);
  const sockets: Socket[] = [];
  function open(): Promise<unknown> {
    const socket = connect(Number(port), hostname).on("error", () => socket.destroy());
    sockets.push(socket);
    socket.write(apiVersionsRequest);
    return once(socket, "data");
  }
  try {
    while (sockets.length < connections)
      await withTimeout("ApiVersions", Promise.all(Array.from({ length: connectionsAtOnce }, open)));
    await sleep(settleMs);
    if (sockets.some(({ destroyed }) => destroyed)) throw new Error(`${system} closed an idle connection`);
    return {
      firstAckMs,
      residentMb: idleBytes / 1e6,
      connectionKb: (residentBytes(pid) - idleBytes) / connections / 1_000,
    };
  } finally {
    for (const socket of sockets) socket.resetAndDestroy();
  }
}
