// Stores a node's retained messages in the catalog, within their limits and in order.

import { type Catalog, type CatalogOwner, catalogLimits } from "@varve/api";
import {
  type BatchOutcome,
  BatchWriter,
  type Gateway,
  type KnownTopic,
  RecordRules,
  type TableCopy,
  TableFollower,
} from "@varve/gateway";
import {
  bytesOfSubject,
  ClusterError,
  failureOf,
  messageHeaders,
  type Subject,
  type TopicId,
  toFailure,
} from "@varve/model";
import { sleep } from "@varve/runtime";
import { type Message, toOutgoing } from "../mapping/index.ts";
import { RecordOrder, type RecordTurn } from "./record-order.ts";
import { RetainedSweeper } from "./sweeper.ts";
import { changeOf, fenceOf, measure, type RetainedChange, retainedTable, versionMarker } from "./table.ts";
import { type RetainedLimits, RetainedUsage, tableFor } from "./usage.ts";

export interface RetainedContext {
  readonly gateway: Pick<
    Gateway,
    "ports" | "routes" | "busTopics" | "publisher" | "links" | "limits" | "memory" | "nodeId" | "topicOf"
  >;
  readonly catalog: Catalog;
}

export interface CopyRequest {
  readonly message: Message;
  readonly user: string;
  /** The node's epoch (`RetainedWriter.epoch`) when the message arrived. */
  readonly epoch: number | undefined;
  /** Whether the message's record goes through the node's publisher, and not a producer of its own. */
  readonly usesPublisher: boolean;
}

export interface StoredCopy {
  /**
   * The Varve topic to which the message's record must be appended. The stored retained message is valid only with
   * that topic.
   */
  readonly topicId: TopicId;
  /** The message's place in line for being appended to the log. The caller must call its `end`. */
  readonly turn: RecordTurn;
}

interface Write extends CopyRequest {
  readonly bytes: number;
  readonly stored: (outcome: StoredCopy | ClusterError) => void;
}

interface PreparedWrite extends Write {
  readonly topicId: TopicId;
  readonly change: RetainedChange;
}

/**
 * The target size of one write of retained messages, which leaves capacity in the key-value store to other nodes.
 * One message may exceed it.
 */
const batchBytesTarget = 524_288;
/**
 * The most retained messages in one write to the key-value store. Two more changes go with each write: a check
 * that the node is not fenced, and `versionMarker`.
 */
const batchMessagesMax = catalogLimits.changesPerWriteMax - 2;
const resumeMs = 5_000;

export class RetainedWriter {
  readonly #catalog: Catalog;
  readonly #gateway: RetainedContext["gateway"];
  readonly #limits: RetainedLimits;
  readonly #signal: AbortSignal;
  readonly #order: RecordOrder;
  readonly #sweeper: RetainedSweeper;
  readonly #batches: BatchWriter<Write, ClusterError>;
  /** Each user's use of the retained messages' table. It is tracked once any node has written to the table. */
  #usage: Promise<RetainedUsage> | undefined;
  /** Each user's use of the retained messages' table, once it has loaded: the resolved value of `#usage`. */
  #syncedUsage: RetainedUsage | undefined;
  #isResuming = false;

  constructor({ catalog, gateway }: RetainedContext, limits: RetainedLimits, signal: AbortSignal) {
    this.#catalog = catalog;
    this.#gateway = gateway;
    this.#limits = limits;
    this.#signal = signal;
    for (const unit of ["messages", "bytes"] as const)
      gateway.limits.watch(`mqtt-retained-${unit}`, () =>
        this.#syncedUsage ? [this.#syncedUsage.limitUse(unit)] : [],
      );
    this.#order = new RecordOrder(gateway, signal);
    this.#sweeper = new RetainedSweeper(gateway, catalog, tableFor(limits), signal);
    this.#batches = new BatchWriter({
      clock: gateway.ports.clock,
      writesMax: batchMessagesMax,
      bytesTarget: batchBytesTarget,
      bytesOf: ({ bytes }) => bytes,
      send: (batch) => this.#send(batch),
      abandon: ({ stored }, outage) => stored(unavailableError(outage)),
    });
    void this.#resumeFollowing();
  }

  /** This node's current epoch. Undefined while it is starting or fenced. */
  get epoch(): number | undefined {
    return this.#catalog.owner?.epoch;
  }

  /**
   * Stores a retained message. Messages take effect in the order of the calls.
   * @param stored is never called before this returns.
   */
  write(request: CopyRequest, stored: Write["stored"]): void {
    const bytes = measure(request.message);
    if (bytes instanceof ClusterError) return this.#gateway.ports.clock.defer(() => stored(bytes));
    this.#batches.add({ ...request, bytes: bytes + 3 * request.user.length, stored });
  }

  async #send(batch: readonly Write[]): Promise<BatchOutcome<Write, ClusterError>> {
    const writes = await this.#prepare(batch);
    const usage = await this.#followedUsage().catch(clusterErrorOf);
    const { owner } = this.#catalog;
    if (!(usage instanceof ClusterError) && owner !== undefined) return this.#commit(writes, usage, owner);
    const outage = usage instanceof ClusterError ? usage : fencedError();
    for (const { stored } of writes) stored(unavailableError(outage));
    return { outage };
  }

  /**
   * Fails the messages that their topics would reject, since those must not be retained either.
   * @returns the other writes.
   */
  async #prepare(writes: readonly Write[]): Promise<PreparedWrite[]> {
    const { routes, busTopics, ports } = this.#gateway;
    const topics = new Map<string, KnownTopic | ClusterError>();
    const passed: PreparedWrite[] = [];
    for (const write of writes) {
      const name = routes.route("mqtt", write.message.topic).topic;
      const topic = topics.get(name) ?? (await busTopics.ensureForWrite(name).catch(clusterErrorOf));
      topics.set(name, topic);
      if (topic instanceof ClusterError) {
        write.stored(topic);
        continue;
      }
      const rules = new RecordRules(topic.config, () => ports.clock.wallMs());
      const problem = rules.check(recordOf(write.message)) ?? busTopics.writeRejection(name);
      if (problem !== undefined) {
        write.stored(new ClusterError(problem.code, `topic ${name} cannot store the message: ${problem.message}`));
        continue;
      }
      const { topicId } = topic;
      passed.push({ ...write, topicId, change: changeOf(write.message, write.user, { name, topicId }) });
    }
    return passed;
  }

  async #commit(
    writes: readonly PreparedWrite[],
    usage: RetainedUsage,
    owner: CatalogOwner,
  ): Promise<BatchOutcome<Write, ClusterError>> {
    const changes = new Map<Subject, RetainedChange>();
    const reservations = writes.map(({ change, epoch = owner.epoch }) => {
      if (epoch !== owner.epoch) return unavailableError(fencedError());
      const reservation = usage.reserve(change.key, change.kind === "put" ? change.value : undefined);
      if (typeof reservation === "function") changes.set(change.key, change);
      return reservation;
    });
    let error: ClusterError | undefined;
    const order = this.#order.begin(changes.keys());
    try {
      const all = [fenceOf(owner), versionMarker, ...changes.values()];
      const result =
        changes.size > 0 ? await this.#catalog.write(tableFor(this.#limits), all, this.#signal) : undefined;
      order.end(result?.kind === "written" ? result.version : undefined);
    } catch (thrown) {
      order.end(undefined);
      error = clusterErrorOf(thrown);
      if (error.code === "STALE_BROKER_EPOCH") error = unavailableError(fencedError());
      for (const undo of reservations.toReversed()) if (typeof undo === "function") undo();
    }
    // Other nodes have filled the table meanwhile. The writes that do not grow it must still pass.
    if (error?.code === "POLICY_VIOLATION" && writes.length > 1) return { unsettled: writes };
    for (const [at, { stored, message, topicId, usesPublisher }] of writes.entries()) {
      const reservation = reservations[at]!;
      if (typeof reservation !== "function") stored(reservation);
      else stored(error ?? { topicId, turn: order.turnOf(message.topic, usesPublisher) });
    }
    return error?.retriable ? { outage: error } : { unsettled: [] };
  }

  #followedUsage(): Promise<RetainedUsage> {
    this.#usage ??= new Promise((resolve, reject) => this.#follow(resolve).catch(reject));
    return this.#usage;
  }

  /**
   * Resumes tracking the usage of the retained messages' table if that has been written, so that neither a restart
   * nor an outage hides a full table from health.
   */
  async #resumeFollowing(): Promise<void> {
    if (this.#isResuming) return;
    this.#isResuming = true;
    for (let isDone = false; !isDone && !this.#signal.aborted;) {
      try {
        await sleep(this.#gateway.ports.clock, resumeMs, this.#signal);
        if ((await this.#catalog.get(retainedTable, versionMarker.key, this.#signal)) !== undefined)
          await this.#followedUsage();
        isDone = true;
      } catch (error) {
        // Health reports an unavailable catalog.
        failureOf(error);
      }
    }
    this.#isResuming = false;
  }

  async #follow(synced: (usage: RetainedUsage) => void): Promise<void> {
    const { clock } = this.#gateway.ports;
    let usage = new RetainedUsage(this.#limits);
    const copy: TableCopy = {
      reset: () => {
        usage = new RetainedUsage(this.#limits);
        return [];
      },
      apply: ({ key, entry }) => {
        usage.update(key, entry?.value);
        this.#sweeper.observe(key, entry?.value);
      },
      synced: () => {
        synced(usage);
        this.#syncedUsage = usage;
        this.#usage = Promise.resolve(usage);
      },
    };
    try {
      await new TableFollower({ clock, catalog: this.#catalog, table: retainedTable, signal: this.#signal }).watch(
        copy,
      );
    } finally {
      this.#usage = undefined;
      this.#syncedUsage = undefined;
      void this.#resumeFollowing();
    }
  }
}

/** Builds a record that is as large as the one the publisher writes, to check it against the topic's limits. */
function recordOf(message: Message): Parameters<RecordRules["check"]>[0] {
  const { payload, replyTo, headers = [] } = toOutgoing(message);
  const reply = replyTo === undefined ? [] : [[messageHeaders.replyTo, bytesOfSubject(replyTo)] as const];
  return { key: bytesOfSubject(message.topic), value: payload, headers: [...headers, ...reply] };
}

function fencedError(): ClusterError {
  return new ClusterError("STALE_BROKER_EPOCH", "this node has lost contact with the cluster");
}

function unavailableError(cause: ClusterError): ClusterError {
  return new ClusterError("COORDINATOR_NOT_AVAILABLE", `cannot store a retained message: ${cause.message}`);
}

function clusterErrorOf(error: unknown): ClusterError {
  if (error instanceof ClusterError) return error;
  return new ClusterError("UNKNOWN_SERVER_ERROR", toFailure(error).message, { cause: error });
}
