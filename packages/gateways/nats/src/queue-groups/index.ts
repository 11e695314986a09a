// A node's queue groups. Each record goes to exactly one member of a group, on whichever node; no choice is
// stored, so records from any producer or a replay are treated alike. Design: docs/decisions/0041-subject-bus.md.

import {
  type BusCursor,
  catchUp,
  type Gateway,
  type InterestTable,
  type RecordPosition,
  serveJson,
} from "@varve/gateway";
import { failureOf, getOrInsert, type NodeId } from "@varve/model";
import { turn } from "@varve/runtime";
import { allPermissions, gatewayNodePrincipal, type RateQuota } from "@varve/security";
import { arbiterGraceMs, leavingBatchMax, offerCallMs } from "../limits.ts";
import { Arbiter } from "./arbiter.ts";
import { callNode } from "./calls.ts";
import { Dealer } from "./dealer.ts";
import { type GroupHost, type Member, QueueGroup } from "./group.ts";
import { viewOf } from "./view.ts";

export type { Recipient } from "./dealer.ts";
export type { Member } from "./group.ts";

interface Offer {
  readonly queue: string;
  readonly positions: readonly RecordPosition[];
}

const offerService = "nats.offer";
/** The estimated heap of a queue group with its log reader, apart from its members. */
const groupBytes = 1_500;
const noQuota: RateQuota = { bytesPerSecond: Number.POSITIVE_INFINITY, charge() {}, delayMs: () => 0 };

export class QueueGroups {
  readonly dealer: Dealer;
  readonly #host: GroupHost;
  readonly #groups = new Map<string, QueueGroup>();
  readonly #leaving = new Set<Promise<void>>();
  readonly #serving: Disposable;

  constructor(gateway: Gateway, interest: InterestTable, sessionTimeoutMs: number, dropped: GroupHost["dropped"]) {
    const arbiter = new Arbiter(gateway, sessionTimeoutMs + arbiterGraceMs);
    const { logger } = gateway.ports;
    const session = {
      principal: gatewayNodePrincipal("nats"),
      permissions: allPermissions,
      quotasOf: () => ({ produceQuota: noQuota, fetchQuota: noQuota }),
    };
    this.dealer = new Dealer({
      logger,
      viewOf: (queue) => viewOf(gateway, interest, queue),
      ask: (asked) => arbiter.ask(asked),
    });
    this.#host = {
      gateway,
      interest,
      arbiter,
      dealer: this.dealer,
      caller: { protocol: "nats", session, clientId: "" },
      offer: (nodeId, queue, positions) => this.#offer(nodeId, { queue, positions }),
      dropped,
    };
    gateway.memory.add("gateways", {
      use: () => ({ heapBytes: this.#groups.size * groupBytes }),
      holders: () => {
        const { size } = this.#groups;
        return size > 0 ? [{ name: `${size} NATS queue groups`, amount: size * groupBytes }] : [];
      },
    });
    this.#serving = serveJson(gateway.links, offerService, (offer: Offer, signal) => this.#takeOffer(offer, signal));
  }

  /**
   * Adds a member to a queue group.
   * @param start from `bus.locate`.
   */
  join(queue: string, member: Member, start: BusCursor): Promise<void> {
    const group = getOrInsert(this.#groups, queue, () => new QueueGroup(this.#host, queue));
    return group.join(member, start);
  }

  /**
   * Removes members from their queue groups. Call it once for each, after its `join` has resolved. They may get
   * messages until this resolves.
   * @param members is read in batches, so that very many take little further memory.
   */
  leave(members: Iterable<Member>): Promise<void> {
    const left: Promise<void> = this.#leaveInBatches(members).then(() => {
      this.#leaving.delete(left);
    });
    this.#leaving.add(left);
    return left;
  }

  /** Resumes a queue group, one of whose members has caught up. */
  resume(queue: string): void {
    this.#groups.get(queue)?.resume();
  }

  /** Shortens the waits for other nodes' agreement on queue group members, because this node is stopping. */
  hurry(): void {
    this.#host.arbiter.hurry();
  }

  /**
   * Closes the queue groups, and passes their last messages on to other nodes. Call it once all connections have
   * closed.
   */
  async close(): Promise<void> {
    this.hurry();
    await Promise.all(this.#leaving);
    this.#serving[Symbol.dispose]();
    this.#host.arbiter.close();
  }

  async #leaveInBatches(members: Iterable<Member>): Promise<void> {
    let batch: Member[] = [];
    for (const member of members) {
      if (batch.push(member) < leavingBatchMax) continue;
      await this.#leaveTogether(batch);
      await turn(this.#host.gateway.ports.clock);
      batch = [];
    }
    if (batch.length > 0) await this.#leaveTogether(batch);
  }

  /** Removes a batch of members, which share the lookups of the log's ends and one announcement. Never rejects. */
  async #leaveTogether(members: readonly Member[]): Promise<void> {
    const groups = members.map(({ queue }) => this.#groups.get(queue!)!);
    for (const [at, group] of groups.entries()) group.beginLeave(members[at]!);
    // What was published before still counts on a member, which may be the last of its group.
    await this.#catchUp(members, groups);
    for (const [at, group] of groups.entries()) group.withdraw(members[at]!);
    await this.#host.interest.announced();
    await this.#catchUp(members, groups);
    for (const [at, group] of groups.entries()) {
      group.finishLeave(members[at]!);
      if (!group.isEmpty) continue;
      this.#groups.delete(group.queue);
      group.close();
    }
  }

  async #catchUp(members: readonly Member[], groups: readonly QueueGroup[]): Promise<void> {
    const filters = members.map(({ filter }) => filter);
    const readers = { cursor: () => groups.flatMap((group) => group.cursor()) };
    await catchUp(this.#host.gateway, "nats", filters, readers, () => false);
    await this.dealer.dealt;
    await Promise.all(groups.flatMap(({ offered }) => offered ?? []));
  }

  async #offer(nodeId: NodeId, offer: Offer): Promise<readonly boolean[] | undefined> {
    const { gateway } = this.#host;
    try {
      const taken = await callNode<readonly boolean[]>(gateway, nodeId, offerService, offer, offerCallMs);
      return taken ?? offer.positions.map(() => false);
    } catch (error) {
      const cause = failureOf(error).message;
      gateway.ports.logger.warn("passing a NATS queue group's messages to another node failed", { nodeId, cause });
      return undefined;
    }
  }

  async #takeOffer({ queue, positions }: Offer, signal: AbortSignal): Promise<readonly boolean[]> {
    const taken: boolean[] = [];
    for (const position of positions) {
      const message = this.#groups.has(queue) ? await this.#host.gateway.bus.read("nats", position, signal) : undefined;
      taken.push(message !== undefined && this.#groups.get(queue)?.takeOffered(message) === true);
    }
    return taken;
  }
}
