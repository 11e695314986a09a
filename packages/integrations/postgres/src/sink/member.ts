// One membership of a sink in its consumer group. It starts each partition at the stored position, and ends as soon
// as the database disagrees with it. The sink then rejoins its group, and reloads the positions.

import { ClusterError, type ConsumedBatch, type GroupConsumer, type TopicPartition } from "@varve/client";
import { untilAborted } from "@varve/runtime";
import { Scope, sleep } from "../base/signals.ts";
import { BatchWriter, type Cursor, Held, type WriterContext } from "./batch-writer.ts";
import { checkMembers, register } from "./membership.ts";
import { findMismatch, findMissing, SinkError } from "./position-checks.ts";
import { nameOf, type Position, PositionMoved } from "./positions.ts";
import { checkVersion } from "./tables.ts";

/**
 * How often a sink polls its stored positions, and so how soon an idle member notices a rewind or a restored
 * database.
 */
const watchMs = 2_000;
const turnsPerMemberCheck = 5;
const sessionTimeoutMs = 10_000;
/**
 * How long leaving the group waits for the last offset commit. Those offsets only show the lag, so an outage of
 * the cluster is not waited out.
 */
const leaveMs = 3_000;

export interface MemberContext extends WriterContext {
  markReady(): void;
}

/**
 * Joins the sink's consumer group, and applies records. Resolves when `context.signal` aborts, or a position
 * stored in the database has changed unexpectedly.
 */
export async function runMember(context: MemberContext): Promise<void> {
  const { varve, database, positions, settings, signal } = context;
  await checkVersion(database, settings.tables, signal);
  const [missing] = await findMissing(varve, positions, settings, signal);
  if (missing !== undefined) throw new SinkError(settings.id, missing, "missing");
  await positions.anchor({ run: (text, values) => database.query(text, values, signal) });
  const clientId = await register(database, settings, signal);
  using scope = new Scope(signal);
  try {
    await new Member({ ...context, signal: scope.signal }, clientId, scope).run();
  } catch (error) {
    // After rejoining, the sink checks the stored position, and either explains the error or finds that only unread
    // records are gone.
    const isOutOfRange = error instanceof ClusterError && error.code === "OFFSET_OUT_OF_RANGE";
    if (!isOutOfRange && !(error instanceof PositionMoved)) throw error;
  }
}

class Member {
  readonly #context: MemberContext;
  /** Aborting this ends the group membership, with the abort's reason as the error. */
  readonly #scope: Scope;
  readonly #consumer: GroupConsumer;
  readonly #cursors = new Map<string, Cursor>();

  constructor(context: MemberContext, clientId: string, scope: Scope) {
    const { varve, settings } = context;
    this.#context = context;
    this.#scope = scope;
    const forget = (partitions: readonly TopicPartition[]) => {
      for (const name of partitions.map(nameOf)) {
        this.#cursors.delete(name);
        context.waits.clear(name);
      }
    };
    this.#consumer = varve.consume([...settings.topics.keys()], {
      group: settings.id,
      clientId,
      from: "earliest",
      positionsIn: "database",
      // The group's offsets lag behind a rewind. `#watch` deals with the database's errors.
      readPositions: () =>
        context.positions.read(scope.signal).then(
          (stored) => Array.from(stored.values(), ({ topic, partition, next }) => ({ topic, partition, offset: next })),
          () => [],
        ),
      onOutOfRange: "throw",
      sessionTimeoutMs,
      commitIntervalMs: 100,
      closeTimeoutMs: settings.timeoutMs,
      onAssigned: (partitions) => this.#start(partitions).catch((error: unknown) => scope.abort(error)),
      onRevoked: forget,
      onLost: forget,
    });
  }

  async run(): Promise<void> {
    const { varve, database, settings } = this.#context;
    const scope = this.#scope;
    const consumer = this.#consumer;
    const { signal } = scope;
    signal.addEventListener("abort", () => consumer.close());
    const batches = consumer.batches();
    try {
      await consumer.ready({ signal });
      await checkMembers(varve, database, settings, signal);
      this.#context.markReady();
      this.#watch().catch((error: unknown) => scope.abort(error));
      for (;;) {
        // Once the consumer is closing, `next` waits for its last commit.
        const { value: batch } = await untilAborted(batches.next(), signal);
        if (batch === undefined) return;
        await this.#write(batch);
      }
    } finally {
      consumer.close();
      for (const name of this.#cursors.keys()) this.#context.waits.clear(name);
      using leaving = new Scope();
      await Promise.race([batches.return!(), sleep(leaveMs, leaving.signal)]).catch(() => {});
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

  async #write(batch: ConsumedBatch): Promise<void> {
    const cursor = this.#cursors.get(nameOf(batch));
    if (cursor === undefined) return;
    const { stored } = cursor;
    // The consumer notices a truncation only after its first fetch, and every truncation begins a new epoch.
    if (stored !== undefined && (stored.topicId !== batch.topicId || stored.leaderEpoch !== batch.leaderEpoch))
      await this.#check(stored);
    try {
      await new BatchWriter(this.#context, cursor, batch).write();
    } catch (error) {
      if (!(error instanceof Held)) throw error;
      await this.#hold({ topic: batch.topic, partition: batch.partition }, cursor, error.holdMs);
    }
  }

  /** Pauses a partition for `holdMs`, and then reads it again from its stored position. The others go on. */
  async #hold(partition: TopicPartition, cursor: Cursor, holdMs: number): Promise<void> {
    const consumer = this.#consumer;
    consumer.pause(partition);
    await consumer.seek(partition, cursor.stored?.next ?? "earliest");
    sleep(holdMs, this.#context.signal).then(
      () => consumer.resume(partition),
      () => {},
    );
  }

  /**
   * Polls the database and the group. Rejects if a stored position is not what this member has left there, or the
   * group has a member that writes to another database.
   */
  async #watch(): Promise<never> {
    const { varve, database, settings, positions, signal } = this.#context;
    for (let turn = 1; ; turn++) {
      await sleep(watchMs, signal);
      if (turn % turnsPerMemberCheck === 0) await checkMembers(varve, database, settings, signal);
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
