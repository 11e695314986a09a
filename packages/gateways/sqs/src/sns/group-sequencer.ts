// Runs the publishes of a FIFO topic's message group one at a time in the whole cluster. Otherwise they would
// conflict in the outbox.
//
// The topic's leader holds the groups' locks in memory. A node requests them with one call, and the leader
// grants them with a call back, during which the node publishes. So a lock ends with its holder's connection,
// and needs no lease. A new leader first waits for the publishes that its predecessors granted.

import type { Gateway, LocalBroker, ProtocolContext, TopicRef } from "@varve/gateway";
import { ClusterError, encodeJson, exactTextOf, failureOf, type NodeId, toHex } from "@varve/model";
import { KeyedMutex, sleep } from "@varve/runtime";
import { noSuchTopic, SqsError } from "../errors.ts";
import { snsLockCallsMax, snsLockWaitMsMax, snsTopicsMax } from "../limits.ts";

/**
 * One leader epoch of an SNS FIFO topic's first partition, whose leader grants the locks of the topic's message
 * groups.
 */
interface Term {
  readonly topicId: TopicRef["topicId"];
  readonly epoch: number;
}

type Request =
  | { readonly kind: "lock"; readonly term: Term; readonly ticket: string; readonly keys: readonly string[] }
  | { readonly kind: "grant"; readonly term: Term; readonly ticket: string }
  | { readonly kind: "drain"; readonly term: Term };

/** A FIFO publish of this node that has requested the locks of its message groups. */
interface Attempt<Result> {
  readonly term: Term;
  readonly publish: () => Promise<Result>;
  /** The running publish. Set once its locks are granted. */
  running?: Promise<Result>;
}

const service = "sns.group-locks";
const backoffMs = 50;
const recheckMs = 200;
/**
 * How long a new leader waits for publishes under earlier leaders to end, before it grants message group locks. A
 * node that hangs is fenced long after it has lost its leaderships.
 */
const drainMsMax = 5_000;

export class GroupSequencer {
  readonly #gateway: Gateway;
  readonly #broker: LocalBroker;
  /** Keeps this node's publishes in their order of arrival, since calls between nodes may overtake each other. */
  readonly #arrivals = new KeyedMutex();
  /**
   * This node's FIFO publishes that have requested the locks of their message groups, by the id of that request
   * (ticket).
   */
  readonly #attempts = new Map<string, Attempt<unknown>>();
  /** The locks of FIFO message groups that this node grants to publishes. */
  readonly #locks = new KeyedMutex();
  /**
   * For each leader epoch in which this node has granted message group locks, a promise that the publishes of
   * earlier epochs have ended.
   */
  readonly #drains = new Map<string, Promise<unknown>>();
  readonly #serving: Disposable;

  constructor({ gateway, broker }: ProtocolContext) {
    this.#gateway = gateway;
    this.#broker = broker;
    this.#serving = gateway.links.serve(service, async (from, bytes) => {
      await this.#handle(from, JSON.parse(exactTextOf(bytes) ?? "") as Request);
      return new Uint8Array(0);
    });
  }

  /**
   * Calls `publish` once, while this node holds the cluster-wide locks of the FIFO message groups.
   * @throws {SqsError} if it gets no locks in time.
   */
  run<Result>(
    { topic, topicId }: TopicRef,
    groups: readonly string[],
    signal: AbortSignal,
    publish: () => Promise<Result>,
  ): Promise<Result> {
    const { clock, entropy } = this.#gateway.ports;
    const keys = groups.map((group) => `${topicId}/${group}`);
    return this.#arrivals.runAll(keys, async () => {
      const deadlineMs = clock.monotonicMs() + snsLockWaitMsMax;
      for (; clock.monotonicMs() < deadlineMs; await sleep(clock, backoffMs, signal)) {
        const leader = this.#broker.leaderOf({ topicId, partition: 0 });
        if (leader === undefined && (await this.#gateway.topic(topic)).topicId !== topicId) throw noSuchTopic();
        if (leader === undefined || this.#attempts.size >= snsLockCallsMax) continue;
        const ticket = toHex(entropy.bytes(12));
        const attempt: Attempt<Result> = { term: { topicId, epoch: leader.epoch }, publish };
        this.#attempts.set(ticket, attempt);
        try {
          await this.#request(leader.nodeId, { kind: "lock", term: attempt.term, ticket, keys }).catch(failureOf);
          if (attempt.running !== undefined) return await attempt.running;
        } finally {
          this.#attempts.delete(ticket);
        }
      }
      throw new SqsError("ServiceUnavailable", `${topic} has no reachable leader, or earlier publishes are stalled`);
    });
  }

  close(): void {
    this.#serving[Symbol.dispose]();
  }

  /**
   * Sends a request for message group locks. If the leader has no SQS listener, the first node
   * that has the service replaces it.
   */
  async #request(leader: NodeId, request: Request): Promise<void> {
    const { links, nodeId } = this.#gateway;
    for (const node of new Set([leader, ...[...links.liveNodes()].sort((one, other) => one - other), nodeId]))
      if (await this.#call(node, request, () => this.#isCurrent(request.term))) return;
  }

  async #handle(from: NodeId, request: Request): Promise<unknown> {
    const { term } = request;
    // After a drain, this check keeps a late grant of the former leader from starting a publish.
    if (!this.#isCurrent(term)) throw new ClusterError("NOT_LEADER_OR_FOLLOWER", "the topic's leader is changing");
    switch (request.kind) {
      case "lock": {
        const grant = { kind: "grant", term, ticket: request.ticket } as const;
        await this.#drained(term);
        return this.#locks.runAll(request.keys, () => this.#call(from, grant, () => this.#isLive(from)));
      }
      case "grant": {
        const attempt = this.#attempts.get(request.ticket);
        if (attempt !== undefined) attempt.running ??= attempt.publish();
        return Promise.allSettled([attempt?.running]);
      }
      case "drain": {
        const ofTopic = [...this.#attempts.values()].filter((attempt) => attempt.term.topicId === term.topicId);
        return Promise.allSettled(ofTopic.map(({ running }) => running));
      }
    }
  }

  #drained(term: Term): Promise<unknown> {
    const key = `${term.topicId}/${term.epoch}`;
    const drained =
      this.#drains.get(key) ?? Promise.all(this.#gateway.links.liveNodes().map((node) => this.#drain(node, term)));
    // A forgotten term is only drained again.
    if (this.#drains.size >= snsTopicsMax) this.#drains.clear();
    this.#drains.set(key, drained);
    return drained;
  }

  async #drain(node: NodeId, term: Term): Promise<void> {
    const { clock } = this.#gateway.ports;
    const deadlineMs = clock.monotonicMs() + drainMsMax;
    const isWanted = () => this.#isCurrent(term) && this.#isLive(node) && clock.monotonicMs() < deadlineMs;
    for (; isWanted(); await sleep(clock, backoffMs, this.#gateway.node.signal)) {
      const failure = await this.#call(node, { kind: "drain", term }, isWanted).then(() => undefined, failureOf);
      if (failure === undefined) return;
    }
  }

  /**
   * Sends a request about message group locks to one node.
   * @returns whether the node has the service.
   * @throws {ClusterError} also once `isWanted` turns false.
   */
  async #call(node: NodeId, request: Request, isWanted: () => boolean): Promise<boolean> {
    const { links, ports } = this.#gateway;
    const abandoned = new AbortController();
    const recheck = () => {
      if (isWanted()) timer = ports.clock.setTimer(recheckMs, recheck);
      else abandoned.abort(new ClusterError("REQUEST_TIMED_OUT", `node ${node} has not responded`));
    };
    let timer = ports.clock.setTimer(recheckMs, recheck);
    try {
      return (await links.call(node, service, encodeJson(request), abandoned.signal)) !== undefined;
    } finally {
      timer.cancel();
    }
  }

  #isCurrent({ topicId, epoch }: Term): boolean {
    return this.#broker.leaderOf({ topicId, partition: 0 })?.epoch === epoch;
  }

  #isLive(node: NodeId): boolean {
    return this.#gateway.links.liveNodes().includes(node);
  }
}
