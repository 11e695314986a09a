// Makes all nodes use the same view of a queue group for a record, although they learn of a change at
// different times. A proposal passes through the arbiters in the order of their ids, and each replaces
// what it has ruled on before. All proposals leave an arbiter that no node skips with the same views, so
// the nodes agree as long as one arbiter stays up. Design: docs/decisions/0041-subject-bus.md.

import { type Gateway, serveJson } from "@varve/gateway";
import { failureOf, type NodeId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { arbiterBackoffMs, arbiterBytesMax, arbiterCallBytes, arbiterCallMs, arbitersMax } from "../limits.ts";
import { callNode } from "./calls.ts";
import { type Proposal, type Ruling, Rulings, rulingBytes } from "./rulings.ts";
import type { View } from "./view.ts";
import { forgottenView, ViewNames } from "./view-names.ts";

/**
 * A request for the agreed members of a queue group over a range of offsets in one partition. It proposes the
 * members that this node knows.
 */
export interface Question {
  readonly queue: string;
  readonly topicId: string;
  readonly partition: number;
  readonly from: number;
  /** The end of the range of offsets, exclusive. */
  readonly to: number;
  readonly view: View;
}

/**
 * The members of a queue group that all nodes have agreed on, by range of offsets. Each `view` applies from its
 * offset until the next, and is undefined if the members cannot be known.
 */
export type AgreedViews = readonly { readonly from: number; readonly view: View | undefined }[];

interface RuleRequest {
  readonly proposals: readonly Proposal[];
  readonly isFirst: boolean;
}

const ruleService = "nats.arbiter";

export class Arbiter {
  readonly #gateway: Gateway;
  readonly #rulings: Rulings;
  readonly #names: ViewNames;
  readonly #serving: Disposable;
  #waitMsMax: number;
  /** The monotonic time since which no call to the nodes that decide queue group membership has succeeded. */
  #failingSinceMs: number | undefined;
  #failedMs = Number.NEGATIVE_INFINITY;

  /**
   * Creates this node's part in agreeing on queue group members.
   * @param waitMsMax how long to wait for a deciding node (an arbiter) to respond or be fenced.
   */
  constructor(gateway: Gateway, waitMsMax: number) {
    this.#gateway = gateway;
    this.#waitMsMax = waitMsMax;
    this.#rulings = new Rulings(gateway.memory.allowance(arbiterBytesMax));
    // Clients that keep creating and leaving groups are stopped by the budget, since their histories must stay for a while.
    gateway.memory.add("gateways", {
      use: () => ({ heapBytes: this.#rulings.excessBytes }),
      shed: () => {
        const { excessBytes } = this.#rulings;
        this.#rulings.forgetIdle(gateway.ports.clock.monotonicMs());
        return excessBytes - this.#rulings.excessBytes;
      },
    });
    this.#names = new ViewNames(gateway);
    this.#serving = serveJson(gateway.links, ruleService, (request: RuleRequest) => this.#rule(request));
  }

  /** Gets the agreed membership of queue groups for ranges of offsets. Never rejects. */
  async ask(questions: readonly Question[]): Promise<readonly AgreedViews[]> {
    const proposals = questions.map(({ queue, topicId, partition, from, to, view }) => ({
      key: `${topicId} ${partition} ${queue}`,
      epochs: [{ from, view: this.#names.nameOf(queue, view) }],
      to,
    }));
    const ruled = await this.#agree(proposals);
    const agreed: AgreedViews[] = [];
    for (const [at, { queue, from, to }] of questions.entries()) {
      const epochs = ruled === undefined ? [{ from, view: forgottenView }] : ruled[at]!.epochs;
      const needed = from === to ? [] : epochs.slice(epochs.findLastIndex((epoch) => epoch.from <= from));
      const views = [];
      for (const epoch of needed) views.push({ from: epoch.from, view: await this.#names.viewOf(queue, epoch.view) });
      agreed.push(views);
    }
    return agreed;
  }

  /**
   * Shortens the wait for the nodes that decide queue group membership, because this node is stopping. They may
   * all be stopping too, and no controller would then fence them.
   */
  hurry(): void {
    this.#waitMsMax = arbiterCallMs;
  }

  close(): void {
    this.#serving[Symbol.dispose]();
    this.#names.close();
  }

  /**
   * Sends proposed queue group memberships through each deciding node (arbiter) in order, with retries, and
   * returns the agreed ones. It waits for a silent arbiter until that is fenced: if each node skipped one, none
   * might be common to all.
   */
  async #agree(proposals: readonly Proposal[]): Promise<readonly Proposal[] | undefined> {
    const { clock, logger } = this.#gateway.ports;
    for (;;) {
      try {
        const ruled = await this.#passThroughArbiters(proposals);
        this.#failingSinceMs = undefined;
        return ruled;
      } catch (error) {
        const nowMs = clock.monotonicMs();
        if (this.#failingSinceMs === undefined || nowMs - this.#failedMs > this.#waitMsMax + arbiterCallMs) {
          this.#failingSinceMs = nowMs;
          logger.warn("NATS queue groups are waiting for another node", { cause: failureOf(error).message });
        }
        this.#failedMs = nowMs;
        if (nowMs - this.#failingSinceMs >= this.#waitMsMax) return undefined;
        await sleep(clock, arbiterBackoffMs);
      }
    }
  }

  async #passThroughArbiters(proposals: readonly Proposal[]): Promise<readonly Proposal[]> {
    let ruled = proposals;
    let arbiters = 0;
    for (const nodeId of this.#gateway.links.liveNodes().toSorted((one, other) => one - other)) {
      const rulings = await this.#call(nodeId, ruled, arbiters === 0);
      if (rulings === undefined) continue;
      if (!rulings.every((ruling) => typeof ruling !== "number"))
        return this.#passThroughArbiters(proposals.map((proposal, at) => startingAt(proposal, rulings[at]!)));
      ruled = rulings;
      arbiters += 1;
      if (arbiters === arbitersMax) break;
    }
    if (arbiters > 0) return ruled;
    // This node is fenced, and no other serves NATS.
    return (await this.#call(this.#gateway.nodeId, proposals, true)) as readonly Proposal[];
  }

  /**
   * Sends proposed queue group memberships to one deciding node.
   * @returns its decisions, or undefined if the node does not serve NATS.
   */
  async #call(nodeId: NodeId, proposals: readonly Proposal[], isFirst: boolean): Promise<Ruling[] | undefined> {
    const rulings: Ruling[] = [];
    while (rulings.length < proposals.length) {
      const request = { proposals: fillCall(proposals.slice(rulings.length), (proposal) => proposal), isFirst };
      const response =
        nodeId === this.#gateway.nodeId
          ? this.#rule(request)
          : await callNode<readonly Ruling[]>(this.#gateway, nodeId, ruleService, request, arbiterCallMs);
      if (response === undefined) return undefined;
      rulings.push(...response);
    }
    return rulings;
  }

  /**
   * Decides queue group membership for as many of the proposals as fit into a response, and returns those
   * decisions.
   */
  #rule({ proposals, isFirst }: RuleRequest): readonly Ruling[] {
    const nowMs = this.#gateway.ports.clock.monotonicMs();
    return fillCall(proposals, (proposal) => this.#rulings.rule(proposal, isFirst, nowMs));
  }
}

/**
 * Extends a proposed queue group membership back to the offset that a deciding node has asked for (`ruling`). That
 * node has missed earlier decisions, and learns them from the others this way.
 */
function startingAt(proposal: Proposal, ruling: Ruling): Proposal {
  return typeof ruling === "number" ? { ...proposal, epochs: [{ ...proposal.epochs[0]!, from: ruling }] } : proposal;
}

/** Maps the leading proposals, and stops once the results fill one call between nodes (`arbiterCallBytes`). */
function fillCall<Result extends Ruling>(proposals: readonly Proposal[], map: (one: Proposal) => Result): Result[] {
  const results: Result[] = [];
  for (let bytes = 0; bytes < arbiterCallBytes && results.length < proposals.length;) {
    results.push(map(proposals[results.length]!));
    bytes += rulingBytes(results.at(-1)!);
  }
  return results;
}
