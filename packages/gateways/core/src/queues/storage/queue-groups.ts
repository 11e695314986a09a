// Creates, configures and deletes the share groups of the queues of all protocols. Each step is safe to repeat.
//
// A request of a stalled node may arrive after a successor has taken the group's id. So a group changes only if it
// still has the `share.owner` that was read, and an owner other than the queue's is read before its entry is checked.

import type { QueueConfig } from "@varve/api";
import type { TopicId, TopicPin, Varve } from "@varve/client";
import { hasCode, hasOwnQueueSettings, queueConfigTable } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import type { NodeClient } from "../../node-client.ts";

export interface FoundGroup {
  readonly config: Readonly<Record<string, string>>;
  /** The group's `share.owner`, which names the gateway queue that it belongs to, or "" if it has none. */
  readonly owner: string;
  /**
   * Whether the group has stored settings. False for a missing group, and for a group that a Kafka client has
   * created.
   */
  readonly hasSettings: boolean;
}

export interface DescribedGroup extends FoundGroup {
  readonly hasMembers: boolean;
  readonly partitions: readonly { readonly topic: string; readonly topicId: TopicId; readonly partition: number }[];
}

export interface GroupSpec {
  readonly groupId: string;
  readonly topic: string;
  /**
   * The id that the group's topic must have. The group's start offsets are stored only once the node's
   * metadata shows this id, so that they do not refer to a deleted topic of the same name.
   */
  readonly pin?: TopicPin | undefined;
  readonly from: "earliest" | "latest";
  readonly isSoleTopic?: boolean | undefined;
  /** The share group's settings, including the queue's `share.owner` if it has one. */
  readonly settings: QueueConfig;
  /**
   * Checks, with a linearizable read, that the queue which needs this share group has not been
   * deleted.
   */
  exists?: (() => Promise<boolean>) | undefined;
  /**
   * Called if the queue was deleted while its group was being created. The callback must get the group deleted
   * again.
   */
  orphaned?(): Promise<unknown>;
}

/**
 * What to do when a gateway creates a queue, and a share group with the wanted id already exists.
 *
 * "join" and "merge" change the group without checking which queue it belongs to. If the queue is
 * deleted and created again while such a call is delayed, the call changes the new queue's group.
 */
export type Takeover =
  /** The queue uses the existing share group, and gives it the queue's settings only if it has none. */
  | "join"
  /** The queue uses the existing share group, and adds its own settings to the group's. */
  | "merge"
  /** The queue uses the existing share group, and leaves the group's settings and owner unchanged. */
  | "share"
  /** The queue takes over the existing share group, and replaces all the group's settings with its own. */
  | "reset"
  /** The queue deletes the existing share group with its jobs, and creates a new group with the same id. */
  | "replace";

/** A pin goes with its setting, and a coordinator of 0.5.0 rejects the key that lists them. */
const allKeys = Object.keys(queueConfigTable).filter((key) => key !== "share.pinned");

export class QueueGroups {
  readonly #node: NodeClient;

  constructor(node: NodeClient) {
    this.#node = node;
  }

  /**
   * Reads a share group's settings and owner. It asks only the coordinator, and so works while partitions have
   * no leader.
   */
  async find(groupId: string, signal: AbortSignal): Promise<FoundGroup> {
    return foundGroup(await (await this.#client(signal)).admin.queues.config(groupId, { signal }));
  }

  async describe(groupId: string, signal: AbortSignal): Promise<DescribedGroup | undefined> {
    const found = await (await this.#client(signal)).raw.jobs.describe(groupId, signal).catch(ignoreAbsent);
    return found && { ...foundGroup(found.config), hasMembers: found.members.length > 0, partitions: found.partitions };
  }

  /**
   * Creates a gateway queue's share group, or treats an existing group as `takeover` says. Then stores
   * the group's start offsets unless it has some.
   * @returns the id of the queue that owns the group (its `share.owner` setting); undefined if the
   *   queue was deleted.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND if the owner has changed since `found` was read.
   */
  async open(
    spec: GroupSpec,
    found: FoundGroup | undefined,
    takeover: Takeover,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { groupId, topic, pin, from, isSoleTopic, settings, exists = async () => true } = spec;
    const { jobs } = (await this.#client(signal)).raw;
    const own = settings.get("share.owner");
    const isOwn = own !== undefined && found?.owner === own;
    if (!isOwn && !(await exists())) return undefined;
    if (!isOwn && (takeover === "join" || takeover === "merge")) {
      const options = { settings, overridesSettings: takeover === "merge", from, isSoleTopic, signal };
      const created = jobs.create(groupId, topic, options);
      await created.catch(() => {});
      if (await exists()) return created;
      await spec.orphaned?.();
      return undefined;
    }
    const ifOwner = isOwn || takeover === "share" ? found!.owner : own!;
    if (ifOwner !== found?.owner) {
      if (takeover === "replace") await jobs.deleteIfOwner(groupId, found!.owner, signal);
      await this.reset(groupId, takeover === "replace" ? "" : (found?.owner ?? ""), settings, signal);
    }
    if (pin !== undefined) await jobs.awaitTopic(topic, pin, signal);
    await jobs.start(groupId, topic, { from, ifOwner, signal });
    return ifOwner;
  }

  /**
   * Replaces all of a share group's settings except the keys in `kept`.
   * @throws {ClusterError} GROUP_ID_NOT_FOUND
   */
  async reset(
    groupId: string,
    owner: string,
    set: QueueConfig,
    signal: AbortSignal,
    kept: string[] = [],
  ): Promise<void> {
    const { jobs } = (await this.#client(signal)).raw;
    const unset = allKeys.filter((key) => !kept.includes(key));
    // A conditional change cannot create the group. An empty one can, and harms no successor.
    if (owner === "") await jobs.configureIfOwner(groupId, undefined, new Map(), signal);
    await jobs.configureIfOwner(groupId, owner, set, signal, unset);
  }

  /**
   * Lets retention delete records that a deleted queue's share group has not finished. Does nothing if
   * the group no longer belongs to the queue that `owner` identifies.
   */
  async retire(groupId: string, owner: string, signal: AbortSignal, more: Record<string, string> = {}): Promise<void> {
    const set = new Map(Object.entries({ ...more, "share.retention.strict": "true" }));
    await (await this.#client(signal)).raw.jobs.configureIfOwner(groupId, owner, set, signal).catch(ignoreAbsent);
  }

  /**
   * Deletes a share group, or only its state in `topicIds`. Does nothing if the group no longer belongs
   * to the queue that `owner` identifies.
   * @throws {ClusterError} NON_EMPTY_GROUP
   */
  async delete(groupId: string, owner: string, signal: AbortSignal, topicIds?: readonly TopicId[]): Promise<void> {
    await (await this.#client(signal)).raw.jobs.deleteIfOwner(groupId, owner, signal, topicIds).catch(ignoreAbsent);
  }

  /**
   * Deletes the share group that a deleted queue has left behind.
   * @param isForeign returns true for a group that now belongs to something else and must stay. Without
   *   it, any group with this id is deleted.
   */
  async deleteLeftover(
    groupId: string,
    signal: AbortSignal,
    isForeign?: (found: FoundGroup) => boolean,
  ): Promise<void> {
    const found = await this.find(groupId, signal);
    if (!isForeign?.(found)) await this.delete(groupId, found.owner, signal);
  }

  #client(signal: AbortSignal): Promise<Varve> | Varve {
    return this.#node.connected ?? untilAborted(this.#node.client(), signal);
  }
}

/** Turns the error of deleting a group that still has members into the result "in use". Rethrows any other error. */
export function ignoreInUse(error: unknown): "in use" {
  if (!hasCode(error, "NON_EMPTY_GROUP")) throw error;
  return "in use";
}

function ignoreAbsent(error: unknown): undefined {
  if (!hasCode(error, "GROUP_ID_NOT_FOUND")) throw error;
}

function foundGroup(config: FoundGroup["config"]): FoundGroup {
  return { config, owner: config["share.owner"] ?? "", hasSettings: hasOwnQueueSettings(Object.keys(config)) };
}
