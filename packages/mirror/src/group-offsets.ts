// Carries the offsets and histories of the source's groups from the supervisor to their coordinators here.

import type { MirroredOffsets, NamedOffset, Outcome, SourceGroup, SourceOffset } from "@varve/api";
import type { MirrorHost } from "@varve/broker";
import { mirrorOf, mirrorSupervisorOf, movedGroupPrefix, settingsOf, topicByName } from "@varve/metadata";
import {
  ClusterError,
  commitOffsetsMax,
  type ErrorCode,
  type Failure,
  failureOf,
  invariant,
  type NodeId,
  offsetsRetentionMinutes,
  validateGroupId,
} from "@varve/model";
import type { Clock } from "@varve/runtime";
import { alterMirror, type MirrorContext, slices } from "./context.ts";

/**
 * The most group offsets that a mirror sends in one request to a coordinator. Each group's own overhead
 * counts as `groupWeight` further offsets.
 */
const requestOffsetsMax = 2_000;
const groupWeight = 4;
/**
 * The fraction of `offsets.retention.minutes` after which a mirror commits an unchanged group offset
 * again, so that it does not expire here while the source still has it.
 */
const renewalShare = 0.1;
const activeCodes: readonly ErrorCode[] = [
  "UNKNOWN_MEMBER_ID",
  "ILLEGAL_GENERATION",
  "NON_EMPTY_GROUP",
  "GROUP_SUBSCRIBED_TO_TOPIC",
];

/**
 * Sends the source's group offsets to their coordinators in this cluster.
 * @param nextSequence numbers the requests, so that a coordinator can reject a late request.
 * @param kind "provisional" stores only offsets that the group lacks, and "deletion" removes offsets.
 * @returns the ids of the groups that turned out to have members in this cluster.
 * @throws {ClusterError}
 */
export async function sendOffsets(
  context: MirrorContext,
  groups: readonly SourceGroup[],
  nextSequence: () => number,
  kind: "commit" | "provisional" | "deletion",
): Promise<readonly string[]> {
  const { host, mirror, signal } = context;
  const byCoordinator = new Map<NodeId, SourceGroup[]>();
  const weigh = ({ metadata }: SourceOffset) => 1 + metadata.length / 256;
  for (const { groupId, offsets: all, history } of groups) {
    invariant(kind !== "deletion" || history === undefined, "the deletion of a group's offsets would add its history");
    const coordinator = await host.coordinatorOf(groupId);
    if (!byCoordinator.has(coordinator)) byCoordinator.set(coordinator, []);
    const [first = [], ...rest] = slices(all, Math.min(requestOffsetsMax, commitOffsetsMax), weigh);
    const parts = [{ groupId, offsets: first, history }, ...rest.map((offsets) => ({ groupId, offsets }))];
    byCoordinator.get(coordinator)!.push(...parts);
  }
  const weighGroup = ({ offsets, history }: SourceGroup) =>
    offsets.reduce((sum, offset) => sum + weigh(offset), groupWeight + (history?.topics.length ?? 0));
  const allActive: string[] = [];
  const send = async (coordinator: NodeId, some: readonly SourceGroup[]) => {
    const request = {
      name: mirror.name,
      supervisor: host.nodeId,
      sequence: nextSequence(),
      groups: some,
      isProvisional: kind === "provisional",
      isDeletion: kind === "deletion",
    };
    const active = await host.onBroker(coordinator, (api, within) => api.storeMirroredOffsets(request, within), signal);
    allActive.push(...active);
    // On a standby the source's groups are the real ones, whatever reads here.
    const movedGroups = active.filter((groupId) => !mirror.isStandby && !hasMoved(host, mirror.name, groupId));
    if (movedGroups.length > 0) await alterMirror(context, { movedGroups });
  };
  // One group's failure holds back no other.
  let failure: Failure | undefined;
  for (const [coordinator, all] of byCoordinator) {
    for (const some of slices(all, requestOffsetsMax, weighGroup))
      failure = (await send(coordinator, some).catch(failureOf)) ?? failure;
  }
  if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
  return allActive;
}

/** Returns why a source's group id is invalid in this cluster, or undefined if it is valid. */
export function groupIdProblem(groupId: string): string | undefined {
  try {
    validateGroupId(groupId);
    return undefined;
  } catch (error) {
    return failureOf(error).message;
  }
}

/** Stores mirrored group offsets, on the broker that coordinates those groups. */
export class OffsetReceiver {
  readonly #host: MirrorHost;
  readonly #clock: Clock;
  /**
   * By mirror name: the sequence number of the latest request to store group offsets, and the
   * incarnation of the broker that sent it. Used to reject requests that arrive out of order.
   */
  readonly #latest = new Map<string, { readonly incarnation: string; readonly sequence: number }>();
  /**
   * The consumer groups whose members this broker has already removed, so that it does so only once.
   * When a former primary becomes a mirror and truncates its logs, running consumers must rejoin at
   * the source's offsets. The set is emptied when `definition`, the mirror's id and revision, changes.
   */
  #reset = { definition: "", groupIds: new Set<string>() };

  constructor(host: MirrorHost, clock: Clock) {
    this.#clock = clock;
    this.#host = host;
  }

  /**
   * Stores or deletes the mirrored offsets of the request's groups.
   * @returns the ids of the groups that have members here.
   */
  async store(request: MirroredOffsets, signal: AbortSignal): Promise<readonly string[]> {
    const stored = await Promise.all(request.groups.map((group) => this.#storeGroup(request, group, signal)));
    return request.groups.filter((_, at) => !stored[at]).map(({ groupId }) => groupId);
  }

  /** Applies one group's mirrored offsets. @returns false if the group has members. */
  async #storeGroup(
    request: MirroredOffsets,
    { groupId, offsets, history }: SourceGroup,
    signal: AbortSignal,
  ): Promise<boolean> {
    const group = await this.#host.group(groupId, signal);
    if (history !== undefined) {
      this.#requireCurrent(request);
      // Consumers that have moved here may have changed their pattern since.
      const isOwnPattern = hasMoved(this.#host, request.name, groupId);
      await group.addHistory(isOwnPattern ? { ...history, topicPattern: undefined } : history);
    }
    if (offsets.length === 0) return true;
    const present = new Map((await group.offsets()).map((one) => [`${one.id.partition} ${one.topicName}`, one]));
    this.#requireCurrent(request);
    const { image } = this.#host.metadata;
    const keepsLater = hasMoved(this.#host, request.name, groupId);
    const renewBeforeMs =
      this.#clock.wallMs() -
      renewalShare * offsetsRetentionMinutes(this.#host.settings["offsets.retention.minutes"]) * 60_000;
    const changed = offsets.filter(({ topicName, partition, offset, metadata }) => {
      const here = present.get(`${partition} ${topicName}`);
      if (topicByName(image, topicName)?.config["mirror.name"] !== request.name)
        throw new ClusterError(
          "UNKNOWN_TOPIC_OR_PARTITION",
          `the coordinator of ${groupId} has no copy of ${topicName}`,
        );
      if (request.isDeletion) return here !== undefined;
      if (here === undefined || request.isProvisional) return here === undefined;
      if (here.offset === offset && here.commitTimeMs < renewBeforeMs) return true;
      if (keepsLater) return here.offset < offset;
      // A returning cluster's own commit has the leader epoch of a record that it may have discarded.
      return here.offset !== offset || here.metadata !== metadata || here.leaderEpoch !== undefined;
    });
    if (this.#needsReset(request, groupId)) {
      requireAll(groupId, await group.reset(offsets.map(withoutEpoch)));
      this.#reset.groupIds.add(groupId);
      return true;
    }
    if (changed.length === 0) return true;
    const commits = changed.map(withoutEpoch);
    try {
      if (request.isDeletion && changed.length === present.size) await group.delete();
      else requireAll(groupId, await (request.isDeletion ? group.deleteOffsets(changed) : group.commit(commits)));
      return true;
    } catch (error) {
      if (!activeCodes.includes(failureOf(error).code)) throw error;
    }
    this.#requireCurrent(request);
    if (!request.isDeletion) requireAll(groupId, await group.commitUnread(commits));
    return false;
  }

  /**
   * Whether a group's members must be forced to rejoin at the source's offsets. That happens once per
   * group, after a former primary has become a standby and truncated its logs, since members that kept
   * running may have read records that are now gone.
   */
  #needsReset({ name, isProvisional, isDeletion }: MirroredOffsets, groupId: string): boolean {
    const { id, revision, isStandby, discard } = mirrorOf(this.#host.metadata.image, name)!;
    if (!isStandby || !discard || isProvisional || isDeletion) return false;
    const definition = `${id} ${revision}`;
    if (this.#reset.definition !== definition) this.#reset = { definition, groupIds: new Set() };
    return !this.#reset.groupIds.has(groupId);
  }

  /**
   * Rejects a request to store mirrored offsets if it is out of order, or its sender no longer
   * coordinates the mirror. Its old offsets would rewind a group.
   */
  #requireCurrent({ name, supervisor, sequence }: MirroredOffsets): void {
    const { image } = this.#host.metadata;
    const incarnation = image.brokers.get(supervisor)?.incarnation ?? "";
    const latest = this.#latest.get(name);
    const isLate = latest?.incarnation === incarnation && sequence < latest.sequence;
    if (isLate || mirrorOf(image, name)?.promoting !== false || mirrorSupervisorOf(image) !== supervisor)
      throw new ClusterError("NOT_COORDINATOR", `broker ${this.#host.nodeId} takes these offsets for outdated`);
    this.#latest.set(name, { incarnation, sequence });
  }
}

function withoutEpoch(offset: SourceOffset): NamedOffset {
  return { ...offset, leaderEpoch: undefined };
}

function requireAll(groupId: string, outcomes: readonly Outcome<void>[]): void {
  for (const outcome of outcomes)
    if (outcome.kind === "failed")
      throw new ClusterError(outcome.failure.code, `group ${groupId}: ${outcome.failure.message}`);
}

/**
 * Whether a group's consumers have moved from the mirror's source to this cluster. If so, an offset
 * from the source is stored only if it is higher than the group's offset here, so that their progress
 * is not undone.
 */
function hasMoved({ metadata }: MirrorHost, mirrorName: string, groupId: string): boolean {
  return settingsOf(metadata.image, "mirror-notes", mirrorName).has(movedGroupPrefix + groupId);
}
