// Assembles a quorum member from its store, the Raft core and the driver (member.ts).

import { ClusterError, type NodeId } from "@varve/model";
import { membersOf, Raft, type RaftOptions } from "@varve/raft";
import { QuorumMember } from "./member.ts";
import type { Quorum, QuorumOptions, QuorumPorts } from "./quorum.ts";
import { QuorumStore } from "./store.ts";

/** Raft ticks per election timeout. */
const electionTicks = 10;

export const raftLimits: Omit<RaftOptions, "id" | "keptEntries" | "random"> = {
  electionTicks,
  heartbeatTicks: 2,
  snapshotTicksMax: 60 * electionTicks,
  messageBytesMax: 1_048_576,
  inFlightMessagesMax: 64,
  inFlightBytesMax: 4_194_304,
  uncommittedBytesMax: 67_108_864,
  keptBytesMax: 4_194_304,
};

/** How many Raft entries below a snapshot are kept in memory, for slightly lagging followers. */
const keptEntriesMax = 1_000;

const adviceWithoutPeers =
  "This is the only copy of the cluster's metadata, so the controller does not start. Restore the whole data directory from a " +
  "point-in-time backup. Do not delete the controller directory: the partition logs are unusable without it";
const adviceWithPeers = "The other controllers hold copies of the metadata";

/**
 * Opens and recovers a controller's Raft log. Nothing is delivered before `start`.
 * @throws {CorruptionError} if acknowledged state is missing and there are no peers; {DiskError}; {ClusterError}
 * UNSUPPORTED_VERSION, or INVALID_CONFIG if the configured voters contradict the log.
 */
export async function openQuorum(ports: QuorumPorts, options: QuorumOptions): Promise<Quorum> {
  const { nodeId, folder, connect, electionTimeoutMs } = options;
  const voters = options.voters.length === 0 ? [nodeId] : options.voters.map((voter) => voter.nodeId);
  if (new Set(voters).size < voters.length)
    throw new ClusterError("INVALID_CONFIG", `a controller is named twice in the voter list ${voters.join(", ")}`);
  const isAlone = voters.length === 1;
  if (isAlone && voters[0] !== nodeId)
    throw new ClusterError(
      "INVALID_CONFIG",
      `controller ${voters[0]} is the only configured voter; add node ${nodeId} to controller.quorum.voters on all nodes`,
    );
  if (!isAlone && connect === undefined)
    throw new ClusterError("INVALID_CONFIG", "several voters are configured, but no inter-node transport");
  const advice = isAlone ? adviceWithoutPeers : adviceWithPeers;
  const { store, found } = await QuorumStore.open(ports, {
    directory: folder,
    bootstrap: { voters, learners: [] },
    hasPeers: !isAlone,
    advice,
  });
  try {
    /** A random number in [0, 1). */
    const fraction = () => ports.entropy.u32() / 2 ** 32;
    const random = (bound: number) => Math.floor(fraction() * bound);
    const raft = new Raft({ ...raftLimits, id: nodeId, keptEntries: isAlone ? 0 : keptEntriesMax, random }, found);
    const members = membersOf(raft.log.configuration);
    const isSoleMember = members.length === 1 && members[0] === nodeId;
    if (isSoleMember ? !voters.includes(nodeId) : isAlone) throw voterMismatch(members, voters, folder);
    if (isSoleMember && !isAlone)
      ports.logger.warn("this is the only controller so far; add the others with `varve controller add`");
    return new QuorumMember({ ...ports, store, raft, fraction, tickMs: electionTimeoutMs / electionTicks }, options);
  } catch (error) {
    await store.close();
    throw error;
  }
}

/**
 * Builds the error for a `controller.quorum.voters` setting that contradicts the voters in the Raft log. With such
 * settings, a node with an empty disk would bootstrap a second quorum.
 */
function voterMismatch(recorded: readonly NodeId[], configured: readonly NodeId[], folder: string): ClusterError {
  const what = `${folder} belongs to a quorum of the controllers ${recorded.join(", ")}, the configuration names ${configured.join(", ")}`;
  return new ClusterError("INVALID_CONFIG", `${what}: list every controller in controller.quorum.voters`);
}
