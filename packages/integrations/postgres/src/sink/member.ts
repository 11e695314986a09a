// One stay of a sink in its consumer group. It starts each partition at the stored position, and ends as soon as
// the database disagrees with it. The next stay then reads the positions again.

import { ClusterError, type ConsumedBatch, type GroupConsumer, type TopicPartition, type Varve } from "@varve/client";
import { Scope, sleep } from "../base/signals.ts";
import { BatchWriter, type Cursor, type WriterContext } from "./batch-writer.ts";
import { findMismatch, SinkError } from "./position-checks.ts";
import { nameOf, type Position, PositionMoved } from "./positions.ts";
import { readTablesId } from "./tables.ts";

/** How soon an idle member notices a rewind or a restored database. */
const watchMs = 2_000;
const sessionTimeoutMs = 10_000;

export interface MemberContext extends WriterContext {
  readonly varve: Varve;
  markReady(): void;
}

/** Resolves when `context.signal` aborts or a stored position has moved. */
export async function runMember(context: MemberContext): Promise<void> {
  const tablesId = await readTablesId(context.database, context.settings.tables, context.signal);
  using scope = new Scope(context.signal);
  try {
    await new Member({ ...context, signal: scope.signal }, `sink.${tablesId}`).run(scope);
  } catch (error) {
    // The next stay checks the stored position, and either explains the error or finds that only unread records are gone.
    const isOutOfRange = error instanceof ClusterError && error.code === "OFFSET_OUT_OF_RANGE";
    if (!isOutOfRange && !(error instanceof PositionMoved)) throw error;
  }
}

class Member {
  readonly #context: MemberContext;
  /** The same for all members that write to one set of tables. */
  readonly #clientId: string;
  readonly #consumer: GroupConsumer;
  readonly #cursors = new Map<string, Cursor>();

  constructor(context: MemberContext, clientId: string) {
    const { varve, settings } = context;
    this.#context = context;
    this.#clientId = clientId;
    const forget = (partitions: readonly TopicPartition[]) => {
      for (const partition of partitions) this.#cursors.delete(nameOf(partition));
    };
    this.#consumer = varve.consume([...settings.topics.keys()], {
      group: settings.id,
      clientId,
      from: "earliest",
      onOutOfRange: "throw",
      sessionTimeoutMs,
      commitIntervalMs: 100,
      closeTimeoutMs: settings.timeoutMs,
      onAssigned: (partitions) => this.#start(partitions),
      onRevoked: forget,
      onLost: forget,
    });
  }

  async run(scope: Scope): Promise<void> {
    const consumer = this.#consumer;
    const { signal } = scope;
    signal.addEventListener("abort", () => consumer.close());
    const batches = consumer.batches();
    try {
      await consumer.ready({ signal });
      await this.#checkMembers();
      this.#context.markReady();
      this.#watch().catch((error: unknown) => scope.abort(error));
      for await (const batch of batches) await this.#write(batch);
      signal.throwIfAborted();
    } finally {
      consumer.close();
      await consumer.closed.catch(() => {});
    }
  }

  async #start(partitions: readonly TopicPartition[]): Promise<void> {
    const positions = await this.#context.positions.read(this.#context.signal);
    for (const partition of partitions) {
      const stored = positions.get(nameOf(partition));
      if (stored !== undefined) await this.#check(stored);
      this.#cursors.set(nameOf(partition), { stored, isWriting: false });
      await this.#consumer.seek(partition, stored?.next ?? "earliest");
    }
  }

  async #check(position: Position): Promise<void> {
    const { varve, settings, signal } = this.#context;
    const mismatch = await findMismatch(varve, position, signal);
    if (mismatch !== undefined) throw new SinkError(settings.id, position, mismatch);
  }

  /** A member that wrote to another database would take partitions away from this one without a trace. */
  async #checkMembers(): Promise<void> {
    const { varve, settings, signal } = this.#context;
    const { members } = await varve.admin.groups.describe(settings.id, { signal });
    if (members.some((member) => member.settings.clientId !== this.#clientId))
      throw new Error(`group ${settings.id} has a member that is no sink of this database; give each its own id`);
  }

  async #write(batch: ConsumedBatch): Promise<void> {
    const cursor = this.#cursors.get(nameOf(batch));
    if (cursor === undefined) return;
    const { stored } = cursor;
    // The consumer notices a truncation only after its first fetch, and every truncation begins a new epoch.
    if (stored !== undefined && (stored.topicId !== batch.topicId || stored.leaderEpoch !== batch.leaderEpoch))
      await this.#check(stored);
    await new BatchWriter(this.#context, cursor, batch).write();
  }

  /** Rejects when a stored position is not what this member has left there. */
  async #watch(): Promise<never> {
    const { positions, signal } = this.#context;
    for (;;) {
      await sleep(watchMs, signal);
      const idle = [...this.#cursors].filter(([, { isWriting }]) => !isWriting);
      const expected = idle.map(([name, cursor]) => ({ name, cursor, stored: cursor.stored }));
      const actual = await positions.read(signal);
      for (const { name, cursor, stored } of expected) {
        const isUntouched = this.#cursors.get(name) === cursor && !cursor.isWriting && cursor.stored === stored;
        if (isUntouched && actual.get(name)?.next !== stored?.next)
          throw new PositionMoved(`the stored position in ${name} has changed`);
      }
    }
  }
}
