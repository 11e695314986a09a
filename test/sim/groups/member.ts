// One application process in a consumer group. It joins through the SDK, processes records, leaves
// and joins again, and tells the checker what it sees.

import { type ConsumerRecord, DamagedRecordsError, type TopicPartition, type Varve } from "@varve/client";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../clients/client.ts";
import type { GroupChecker, Member, Ownership } from "./group-checker.ts";
import { eventsTopic, groupTopics, type MemberPlan } from "./plan.ts";

const subscriptions = { names: groupTopics, pattern: /^app\./, "events-only": eventsTopic } as const;
const pollMs = 500;

const nameOf = ({ topic, partition }: TopicPartition) => `${topic}-${partition}`;

export class GroupMember {
  readonly #name: string;
  readonly #plan: MemberPlan;
  readonly #checker: GroupChecker;
  #owned = new Map<string, Ownership>();

  constructor(name: string, plan: MemberPlan, checker: GroupChecker) {
    this.#name = name;
    this.#plan = plan;
    this.#checker = checker;
  }

  /** Joins, and resolves after leaving: at a random time during the faults, or when `isOver`. */
  async participate(context: ClientContext, varve: Varve, isOver: () => boolean): Promise<void> {
    const { shared, ports, random } = context;
    // Left behind if the previous process was killed.
    for (const owner of this.#owned.values()) if (owner.state === "owned") owner.state = "lost";
    this.#owned = new Map();
    const drawnMs = shared.world.nowMs + random.exponential(this.#plan.stayMs);
    const leaveAtMs = drawnMs < shared.configuration.timing.faultsUntilMs ? drawnMs : Number.POSITIVE_INFINITY;
    const { done, close } = this.#join(context, varve);
    try {
      while (!isOver() && shared.world.nowMs < leaveAtMs) await Promise.race([done, sleep(ports.clock, pollMs)]);
    } catch (error) {
      const mayBeCorrupt = ["fault.bit-flip", "fault.segment-lost"].some((name) => shared.world.trace.counts.has(name));
      if (!(mayBeCorrupt && error instanceof DamagedRecordsError))
        shared.report(`${this.#name} did not survive a fault: ${error}`);
    }
    close();
    await done;
  }

  #join(context: ClientContext, varve: Varve): { readonly done: Promise<void>; readonly close: () => void } {
    const { style, subscription, isStatic, stayMs: _, ...settings } = this.#plan;
    const { world } = context.shared;
    const owned = this.#owned;
    const instanceId = isStatic ? this.#name : undefined;
    const release = (state: Ownership["state"]) => (partitions: readonly TopicPartition[]) => {
      world.trace.count(`group.${state}`);
      for (const partition of partitions) owned.get(nameOf(partition))!.state = state;
    };
    const options = {
      ...settings,
      instanceId,
      clientId: this.#name,
      from: "earliest",
      onAssigned: (partitions: readonly TopicPartition[], member: Member) => {
        for (const name of partitions.map(nameOf)) owned.set(name, this.#checker.assigned(name, member, instanceId));
      },
      onRevoked: release("revoked"),
      onLost: release("lost"),
    } as const;
    const deliver = (record: ConsumerRecord) =>
      this.#checker.delivered(nameOf(record), record.offset, owned.get(nameOf(record)));
    const work = async (finish: () => void) => {
      // Slow records keep work in progress across commits, revocations and kills.
      if (context.random.chance(0.15)) await sleep(context.ports.clock, context.random.exponential(400));
      finish();
    };
    const handle = (record: ConsumerRecord) => work(deliver(record));

    if (style === "run-by-key" || style === "run-by-partition") {
      const orderBy = style === "run-by-key" ? "key" : "partition";
      const running = varve.run(subscriptions[subscription], { ...options, concurrency: 4, orderBy }, handle);
      return { done: running, close: () => running.close() };
    }
    const commit = style === "commit-manual" ? "manual" : "after";
    const consumer = varve.consume(subscriptions[subscription], { ...options, commit });
    const consume = async () => {
      if (commit === "after") {
        for await (const record of consumer) await handle(record);
        return;
      }
      for await (const batch of consumer.batches()) {
        const owner = owned.get(nameOf(batch));
        for (const finish of batch.records.map(deliver)) await work(finish);
        await consumer.commit(batch).catch((error: unknown) => {
          if (owner?.state !== "lost") throw error;
        });
      }
    };
    return { done: consume(), close: () => consumer.close() };
  }
}
