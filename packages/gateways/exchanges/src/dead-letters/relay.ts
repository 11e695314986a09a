// Routes the dead letters that partition leaders write to the staging topic. A letter is finished only
// once its copies are durable, so a failure repeats it and loses none.
//
// Of the nodes with the gateway, only the one with the lowest id takes letters, which keeps their order.
// Two that disagree for a moment share the letters.
//
// An at-least-once letter that a target does not store moves to the waiting topic, whose own relay retries it
// as a delayed job. So it takes no memory here, and survives this node. It also holds up no new letter, which
// it would in the staging topic once the group had reached its limit of delayed jobs.

import type { ConsumerRecord } from "@varve/client";
import { type Gateway, type LoopConsumer, QueueLoop, type ReceivedJob, rejectedJobCause } from "@varve/gateway";
import { ClusterError, deadLetterHeaderPrefix, expiredJobCause, failureOf, type NodeId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { ExchangeError } from "../errors.ts";
import type { Death, Message } from "../message/message.ts";
import type { DeadLetter } from "../stores/contract.ts";
import { overflowCause } from "../stores/group/drop-head.ts";
import {
  baseSettings,
  namesQueue,
  placeOf,
  stagingTopic,
  stagingTopicConfig,
  waitingTopic,
} from "../stores/group/layout.ts";
import type { Queue, Topology } from "../topology/contract.ts";
import { groupHeader, LettersInFlight } from "./letters-in-flight.ts";

const noBytes = new Uint8Array(0);
const reviewMs = 1_000;
const probeMsMax = 2_000;
const retryMs = 1_000;
/** The header of a waiting dead letter that lists the queues which have already stored it, as comma-separated ids. */
const storedInHeader = `${deadLetterHeaderPrefix}stored-in`;
const waitMsMin = 500;
const waitMsMax = 60_000;
/**
 * The number of different retry times for dead letters that failed together, so that a target queue with a low
 * length limit can take more of them.
 */
const waitSteps = 16;
/**
 * The number of failed attempts after which a dead letter is written again at the end of its topic, so that it no
 * longer keeps all later records on disk.
 */
const attemptsPerRecordMax = 50;

/**
 * Tries once to route a dead letter to its target queues. Unlike `DeadLetter`, it never rejects and drops nothing.
 * @param storedIn the ids of the queues that have the letter from earlier attempts. They get no second copy.
 */
export type OfferLetter = (
  queue: Queue,
  message: Message,
  reason: Death["reason"],
  storedIn: readonly string[],
) => Promise<{ readonly isDone: boolean; readonly storedIn: readonly string[] }>;

export class Relay implements LoopConsumer {
  /** The topic of dead letters that this relay reads, which is also the id of its share group. */
  readonly #topic: string;
  readonly #service: string;
  readonly #gateway: Gateway;
  readonly #topology: Topology;
  readonly #deadLetter: DeadLetter;
  readonly #offerLetter: OfferLetter;
  readonly #inFlight: LettersInFlight;
  /** The loop that acquires dead letters. Set only while this node relays them. */
  #loop: QueueLoop | undefined;
  #reviewing = new AbortController();
  #hasTopic = false;

  /**
   * Creates a relay, which routes dead letters to their exchanges until the node stops.
   * @param topic the topic of new dead letters (staging), or that of letters which await a retry (waiting).
   */
  constructor(topic: string, gateway: Gateway, topology: Topology, deadLetter: DeadLetter, offerLetter: OfferLetter) {
    this.#topic = topic;
    this.#service = topic === stagingTopic ? "amqp.dead-letter-relay" : "amqp.waiting-letter-relay";
    this.#gateway = gateway;
    this.#topology = topology;
    this.#deadLetter = deadLetter;
    this.#offerLetter = offerLetter;
    const filterChanged = () => {
      this.#loop?.setScope(this.#inFlight.filter);
      this.#loop?.wake(this);
    };
    this.#inFlight = new LettersInFlight(gateway.ports.clock, filterChanged);
    void this.#run();
  }

  /**
   * Reports that a queue with a dead-letter exchange is in use, so the topic of new dead letters may just have
   * been created and should be read.
   */
  expectLetters(): void {
    if (!this.#hasTopic) this.#reviewing.abort();
  }

  credit(): number {
    return this.#inFlight.credit();
  }

  deliver(job: ReceivedJob): boolean {
    void this.#relay(this.#loop!, job);
    return true;
  }

  /** Stops relaying after an error. The next periodic check starts another loop. */
  fail(error: ClusterError): void {
    const { ports, node } = this.#gateway;
    if (!node.signal.aborted) ports.logger.warn("cannot read AMQP dead letters", { cause: error.message });
    this.#stop();
  }

  async #run(): Promise<void> {
    const { ports, node, links, topicOf } = this.#gateway;
    using _served = links.serve(this.#service, () => {
      // A peer that knows of the topic relies on this node from now on.
      this.expectLetters();
      return noBytes;
    });
    const stop = () => this.#reviewing.abort();
    node.signal.addEventListener("abort", stop);
    while (!node.signal.aborted) {
      this.#reviewing = new AbortController();
      this.#hasTopic = topicOf(this.#topic) !== undefined;
      if (this.#hasTopic) await this.#review().catch((error) => node.signal.aborted || failureOf(error));
      await sleep(ports.clock, reviewMs, this.#reviewing.signal).catch(() => {});
    }
    this.#stop();
  }

  async #review(): Promise<void> {
    const { node, nodeId, links, busTopics, queueGroups } = this.#gateway;
    for (const other of links.liveNodes()) if (other < nodeId && (await this.#relays(other))) return this.#stop();
    if (this.#loop !== undefined) return;
    await node.client();
    const topic = this.#topic;
    const settings = new Map(Object.entries(baseSettings));
    const spec = { groupId: topic, topic, from: "earliest", settings } as const;
    const loop = new QueueLoop({
      node: this.#gateway.queueNode,
      topic,
      groupId: topic,
      clientId: `dead-letter relay of node ${nodeId}`,
      scope: this.#inFlight.filter,
      ensureTopic: () => busTopics.ensure(topic, stagingTopicConfig),
      open: async () => (await queueGroups.open(spec, undefined, "join", node.signal))!,
      stopped() {},
    });
    this.#loop = loop;
    loop.add(this);
    loop.wake(this);
    loop.started.catch((error) => this.#loop === loop && this.fail(error));
  }

  /** Whether another node can relay dead letters. False if it lacks the gateway or does not respond. */
  async #relays(nodeId: NodeId): Promise<boolean> {
    const { ports, links } = this.#gateway;
    const deadline = new AbortController();
    const late = () => deadline.abort(new ClusterError("REQUEST_TIMED_OUT", `node ${nodeId} does not respond`));
    const timer = ports.clock.setTimer(probeMsMax, late);
    const response = await links
      .call(nodeId, this.#service, noBytes, deadline.signal)
      .catch((error) => void failureOf(error));
    timer.cancel();
    return response !== undefined;
  }

  #stop(): void {
    this.#loop?.remove(this);
    this.#loop = undefined;
  }

  async #relay(loop: QueueLoop, { record, location }: ReceivedJob): Promise<void> {
    const { ports, node } = this.#gateway;
    const groupId = record.header(groupHeader) ?? "";
    const ended = this.#inFlight.add(groupId, record.value?.length ?? 0);
    try {
      await this.#topology.whenCurrent();
      const queue = this.#topology.queueOfGroup(groupId);
      const isDone =
        queue === undefined || !isFrom(queue, record) || (await this.#route(queue, record, location.deliveryCount));
      loop.held.settle(location, isDone ? "accept" : this.#waitMsAfter(location.deliveryCount));
    } catch (error) {
      if (!(error instanceof ExchangeError)) failureOf(error);
      await sleep(ports.clock, retryMs, node.signal).catch(() => {});
      loop.held.settle(location, "return");
    }
    ended();
    this.#loop?.wake(this);
  }

  /**
   * Routes one dead letter through its queue's dead-letter exchange.
   * @returns false if it must wait for another attempt.
   */
  async #route(queue: Queue, record: ConsumerRecord, attempt: number): Promise<boolean> {
    const { key, value } = record;
    const own = record.headers.filter((header) => !header.key.startsWith(deadLetterHeaderPrefix));
    const message = this.#topology.messageOf({ value, headers: own }, queue.name);
    const reason = reasonOf(record, queue);
    const isKept = queue.rules.keepsDeadLetters || (queue.rules.isLimitByDefault && reason === "delivery_limit");
    if (!isKept) return this.#deadLetter(queue, message, reason).then(() => true);
    const earlier = record.header(storedInHeader)?.split(",").filter(Boolean) ?? [];
    const { isDone, storedIn } = await this.#offerLetter(queue, message, reason, earlier);
    // Waiting letters end with their queue, as its other messages do.
    if (isDone || this.#topology.queueById(queue.id) === undefined) return true;
    const target = this.#placeToWait();
    if (target === this.#topic && storedIn.length === earlier.length && attempt < attemptsPerRecordMax) return false;
    const headers = [
      ...record.headers.filter(({ key }) => key !== storedInHeader).map(({ key, value }) => [key, value] as const),
      [storedInHeader, storedIn.join()] as const,
    ];
    const varve = await this.#gateway.node.client();
    return varve.send(target, [{ key, value, headers }]).then(
      () => true,
      (error) => {
        failureOf(error);
        return false;
      },
    );
  }

  /**
   * Returns the topic in which a dead letter waits for its retry: the topic for retries (`waitingTopic`) once that
   * exists, and otherwise the topic that the letter is in.
   */
  #placeToWait(): string {
    const { busTopics, node, topicOf } = this.#gateway;
    if (topicOf(waitingTopic) !== undefined) return waitingTopic;
    busTopics.ensure(waitingTopic, stagingTopicConfig).catch((error) => node.signal.aborted || failureOf(error));
    return this.#topic;
  }

  #waitMsAfter(attempt: number): number {
    const share = 0.5 + (this.#gateway.ports.entropy.u32() % waitSteps) / (2 * waitSteps);
    return Math.ceil(Math.min(waitMsMin * 1.5 ** attempt, waitMsMax) * share);
  }
}

/**
 * Whether a dead letter really is this queue's message, and so may pass its dead-letter exchange. It need not be:
 * a worker may use the queue's group on a topic of its own, and a leader dead-letters an unreadable record of the
 * shared topic in every group.
 */
function isFrom(queue: Queue, letter: ConsumerRecord): boolean {
  const { topic, isShared } = placeOf(queue);
  if (letter.header(`${deadLetterHeaderPrefix}topic`) !== topic) return false;
  return !isShared || namesQueue(letter, queue);
}

/**
 * Maps a dead letter's recorded cause to RabbitMQ's reason. An unknown or missing cause, as from a failed delivery
 * or an SDK worker, is judged by the number of attempts.
 */
function reasonOf(letter: ConsumerRecord, { rules: { deliveryLimit = Infinity } }: Queue): Death["reason"] {
  const cause = letter.header(`${deadLetterHeaderPrefix}error`);
  const attempts = Number(letter.header(`${deadLetterHeaderPrefix}attempts`));
  if (cause === rejectedJobCause) return "rejected";
  if (cause === overflowCause) return "maxlen";
  if (cause === expiredJobCause || attempts === 0) return "expired";
  return attempts > deliveryLimit ? "delivery_limit" : "rejected";
}
