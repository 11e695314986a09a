// Names the share group of a temporary queue, and registers the consumers and sessions that keep it. reaper.ts
// deletes it.

import { type Catalog, type CatalogChange, temporaryQueuesTable } from "@varve/api";
import { ClusterError, uuidToText } from "@varve/model";
import { retryUntilAborted, stateLimits } from "@varve/runtime";
import type { BusCaller } from "../bus/contract.ts";
import type { GatewayPorts } from "../options.ts";
import type { QueueKeeper, QueueSpec } from "./contract.ts";
import { queueIdentityLengthMax, temporaryQueuesPerUserMax } from "./limits.ts";
import { decodeQueue, encodeKeepMs, encodeQueue, expiryOf, noValue, registryKeys } from "./registry-table.ts";
import type { GroupSpec } from "./storage/queue-groups.ts";

/**
 * The stored record that a consumer uses a temporary queue. The queue is not deleted while it has such
 * a registration.
 */
export interface ConsumerRegistration {
  readonly groupId: string;
  /**
   * The epoch that this node had when it registered the consumer with the temporary queue. If the node is
   * fenced, its epoch changes, and it can no longer rely on the registration to keep the queue from being
   * deleted.
   */
  readonly epoch: number;
  /**
   * Ends this consumer's registration after `keepMs`, so that the temporary queue can then be deleted.
   * Does nothing if the same session has registered again since. Never rejects.
   */
  end(keepMs: number): Promise<void>;
}

const retryMs = 1_000;

/**
 * Registers temporary queues and their consumers in the cluster's key-value store. The write that
 * registers a consumer also creates the queue or checks that it still exists, atomically. So no
 * consumer joins a queue that was just deleted.
 */
export class QueueRegistry {
  readonly #ports: GatewayPorts;
  readonly #catalog: Catalog;
  readonly #closing: AbortSignal;
  /**
   * Each user's latest queue creation. Concurrent creations could exceed the user's limit, so each waits for
   * the one before.
   */
  readonly #creating = new Map<string, Promise<unknown>>();

  constructor(ports: GatewayPorts, catalog: Catalog, closing: AbortSignal) {
    this.#ports = ports;
    this.#catalog = catalog;
    this.#closing = closing;
  }

  /**
   * This node's current epoch, with which it registers consumers of temporary queues. Undefined while
   * the node is fenced.
   */
  get epoch(): number | undefined {
    return this.#catalog.owner?.epoch;
  }

  /**
   * Registers a consumer of a temporary queue, and creates the queue's entry if it is missing.
   * @throws {ClusterError} POLICY_VIOLATION if the user has too many queues; INVALID_CONFIG if the name is too
   *   long; the catalog's errors.
   */
  async register(
    { protocol, session }: BusCaller,
    queue: QueueSpec,
    keeper: QueueKeeper | undefined,
  ): Promise<ConsumerRegistration> {
    const identity = identityOf(protocol, queue);
    const key = registryKeys.claim(identity, keeper === undefined ? this.#randomId() : `keeper ${keeper.id}`);
    const { owner } = this.#catalog;
    if (owner === undefined) throw new ClusterError("BROKER_NOT_AVAILABLE", "this node is not part of the cluster now");
    const keepMs = keeper?.keepMs ?? 0;
    const onFenced = keepMs > 0 ? "release" : "delete";
    const put: CatalogChange = { kind: "put", key, value: encodeKeepMs(keepMs), owner: { ...owner, onFenced } };
    try {
      for (;;) {
        const joined =
          (await this.#join(identity, put)) ??
          (await this.#oneAtATime(session.principal.user, (user) =>
            this.#create(identity, put, user, protocol, queue),
          ));
        if (joined === undefined) continue;
        const { groupId, version } = joined;
        return { groupId, epoch: owner.epoch, end: (endKeepMs) => this.#end(key, version, endKeepMs) };
      }
    } catch (error) {
      // The write may have been applied. A keeper's claim is left to its session.
      const isUnknown = error instanceof ClusterError && error.code === "REQUEST_TIMED_OUT";
      if (isUnknown && keeper === undefined) void this.#end(key, undefined, 0);
      throw error;
    }
  }

  async forget(protocol: string, queue: QueueSpec, keeperId: string, signal: AbortSignal): Promise<void> {
    const key = registryKeys.claim(identityOf(protocol, queue), `keeper ${keeperId}`);
    await this.#catalog.write(temporaryQueuesTable, [{ kind: "delete", key }], signal);
  }

  /**
   * Creates a temporary queue's share group through `openGroup`, unless the group exists. A group that
   * was lost restarts at the topic's first record, so that it skips no job. If the queue is deleted
   * during the call, the group is marked for deletion.
   * @returns the group's `share.owner` setting, or undefined if the queue was deleted.
   */
  async open(
    protocol: string,
    queue: QueueSpec,
    groupId: string,
    openGroup: (terms: Pick<GroupSpec, "from" | "exists" | "orphaned">) => Promise<string | undefined>,
  ): Promise<string | undefined> {
    const key = registryKeys.queue(identityOf(protocol, queue));
    const read = async () => {
      const entry = await this.#catalog.get(temporaryQueuesTable, key, this.#closing);
      return entry !== undefined && decodeQueue(entry).groupId === groupId ? entry : undefined;
    };
    const entry = await read();
    if (entry === undefined) return undefined;
    const { isStarting, ...started } = decodeQueue(entry);
    const owner = await openGroup({
      // A queue that has started and has no group has lost its position.
      from: isStarting ? queue.from : "earliest",
      exists: async () => (await read()) !== undefined,
      orphaned: () => this.#write({ kind: "put", key: registryKeys.removed(groupId), value: noValue }),
    });
    if (isStarting) await this.#write({ kind: "put", key, value: encodeQueue(started), ifVersion: entry.version });
    return owner;
  }

  /**
   * Registers a consumer with an existing temporary queue, by writing `put` to the catalog if the queue
   * is still there.
   * @returns undefined if the queue does not exist.
   */
  async #join(identity: string, put: CatalogChange): Promise<Joined | undefined> {
    const key = registryKeys.queue(identity);
    for (let entry = await this.#catalog.get(temporaryQueuesTable, key, this.#closing); entry !== undefined;) {
      const check: CatalogChange = { kind: "check", key, ifVersion: entry.version };
      const result = await this.#catalog.write(temporaryQueuesTable, [check, put], this.#closing);
      if (result.kind === "written") return { groupId: decodeQueue(entry).groupId, version: result.version };
      entry = result.current;
    }
    return undefined;
  }

  /**
   * Stores a new temporary queue together with its first consumer's registration (`put`).
   * @returns undefined if another caller has created the queue first.
   */
  async #create(
    identity: string,
    put: CatalogChange,
    holder: string,
    protocol: string,
    { name }: QueueSpec,
  ): Promise<Joined | undefined> {
    const key = registryKeys.queue(identity);
    if ((await this.#catalog.get(temporaryQueuesTable, key, this.#closing)) !== undefined) return undefined;
    const query = { prefix: registryKeys.created(holder, ""), limit: temporaryQueuesPerUserMax };
    const { entries } = await this.#catalog.list(temporaryQueuesTable, query, this.#closing);
    if (entries.length >= temporaryQueuesPerUserMax) {
      const message = `user ${holder} has created ${entries.length} shared subscriptions, which is the limit; ${stateLimits["shared-subscriptions"].remedy}`;
      throw new ClusterError("POLICY_VIOLATION", message);
    }
    const groupId = `${protocol}.${name.slice(0, 64).replace(/[^\w-]/g, "_")}.${this.#randomId().slice(0, 11)}`;
    const changes: CatalogChange[] = [
      {
        kind: "put",
        key,
        value: encodeQueue({ groupId, holder, isStarting: true }),
        ifVersion: 0,
      },
      { kind: "put", key: registryKeys.created(holder, groupId), value: noValue },
      put,
    ];
    const result = await this.#catalog.write(temporaryQueuesTable, changes, this.#closing);
    return result.kind === "written" ? { groupId, version: result.version } : undefined;
  }

  async #oneAtATime<Result>(user: string, create: (user: string) => Promise<Result>): Promise<Result> {
    const run = () => create(user);
    const own = this.#creating.get(user)?.then(run, run) ?? run();
    this.#creating.set(user, own);
    try {
      return await own;
    } finally {
      if (this.#creating.get(user) === own) this.#creating.delete(user);
    }
  }

  async #end(key: string, ifVersion: number | undefined, keepMs: number): Promise<void> {
    const expiresAtMs = expiryOf(this.#ports.clock.wallMs(), keepMs);
    const change: CatalogChange =
      keepMs > 0
        ? { kind: "put", key, value: encodeKeepMs(keepMs), expiresAtMs, ifVersion }
        : { kind: "delete", key, ifVersion };
    // At shutdown, the node's fencing ends the claim.
    await this.#write(change);
  }

  /** Writes a change to the table of temporary queues, and retries errors until the node shuts down. */
  async #write(change: CatalogChange): Promise<void> {
    await retryUntilAborted(() => this.#catalog.write(temporaryQueuesTable, [change], this.#closing), {
      clock: this.#ports.clock,
      signal: this.#closing,
      backoff: retryMs,
      shouldRetry: (error) => error instanceof ClusterError,
    });
  }

  #randomId(): string {
    return uuidToText(this.#ports.entropy.bytes(16));
  }
}

interface Joined {
  readonly groupId: string;
  /**
   * The version that the cluster's key-value store gave to the consumer's registration with the
   * temporary queue.
   */
  readonly version: number;
}

function identityOf(protocol: string, { topic, name, filter = "" }: QueueSpec): string {
  const identity = JSON.stringify([protocol, topic, name, filter]);
  if (identity.length <= queueIdentityLengthMax) return identity;
  const message = `a shared subscription's name and filter may have about ${queueIdentityLengthMax} bytes together`;
  throw new ClusterError("INVALID_CONFIG", message);
}
