// Client of the replication baseline: starts a leader and two followers, and produces to the
// leader.

import { driveProduce } from "./produce-client.ts";
import type { BareOptions, BareResult } from "./protocol.ts";
import { startServer } from "./server-process.ts";

const followerCount = 2;

export interface LeaderOptions extends BareOptions {
  readonly followerPorts: readonly number[];
}

export async function runReplicated(options: BareOptions): Promise<BareResult> {
  const followers = await Promise.all(Array.from({ length: followerCount }, () => startServer("produce", options)));
  const leaderOptions: LeaderOptions = { ...options, followerPorts: followers.map(({ port }) => port) };
  const leader = await startServer("replicated", leaderOptions);
  const result = await driveProduce(
    "replicated",
    options,
    leader.port,
    [leader, ...followers].map(({ pid }) => pid),
  );
  await leader.stop();
  for (const follower of followers) await follower.stop();
  return result;
}
