// A connection's subscriptions: the commands that change them, and their messages.

import { type BusMessage, type BusSubscriber, type CommandSequence, SubscriptionSet } from "@varve/gateway";
import { failureOf, type Subject } from "@varve/model";
import { forEachInSlices } from "@varve/runtime";
import { encodeError, encodeReply } from "./codec.ts";
import type { Change, Step } from "./command-run.ts";
import { failureText, ReplyError } from "./errors.ts";
import {
  encodeTail,
  headOf,
  interestKeyOf,
  isShardMessage,
  type Kind,
  type Publication,
  type Subscription,
  subscriptionOf,
} from "./mapping.ts";
import type { RedisNode } from "./node.ts";
import type { ClientState } from "./queries.ts";

export class Subscriber implements BusSubscriber<Subscription> {
  readonly #node: RedisNode;
  readonly #client: ClientState;
  readonly #sequence: CommandSequence<Publication>;
  readonly #set: SubscriptionSet<Subscription>;
  /** The connection's confirmed subscriptions, by the key under which all nodes count them (`interestKey`). */
  readonly #subscriptions = new Map<string, Subscription>();
  #shardCount = 0;

  constructor(node: RedisNode, client: ClientState, sequence: CommandSequence<Publication>) {
    this.#node = node;
    this.#client = client;
    this.#sequence = sequence;
    this.#set = new SubscriptionSet(node.gateway, node.counts.table, sequence.caller!, this);
    client.connection.labels.reader = this.#set;
  }

  get count(): number {
    return this.#subscriptions.size;
  }

  deliver(message: BusMessage, matches: readonly Subscription[]): boolean {
    if (isShardMessage(message)) return this.#send(message, matches, "s");
    const keepsUp = this.#send(message, matches, "");
    return this.#send(message, matches, "p") && keepsUp;
  }

  /**
   * Applies the subscription changes in a batch of pipelined commands, then replies to the commands and publishes
   * their messages in order. A command that has a denied or invalid name changes nothing.
   * @param started called once the new subscriptions get every later message.
   */
  async run(steps: readonly Step[], started: () => void): Promise<void> {
    const { table } = this.#node.counts;
    const changes = steps.filter((step) => typeof step !== "function");
    const hasEnded = await this.#end(changes.filter(({ isAdding }) => !isAdding));
    const added = new Map<string, Subscription>();
    const errors = new Map<Change, string | undefined>();
    for (const change of changes) if (change.isAdding) errors.set(change, await this.#prepare(change, added));
    const reply = async (failure?: string) => {
      started();
      if (hasEnded || added.size > 0) await table.announced();
      const listedKinds = new Set<Kind>();
      for (const step of steps) {
        if (typeof step === "function") step();
        else if (!step.isAdding) await this.#confirmEnded(step, listedKinds);
        else {
          const error = errors.get(step) ?? failure;
          if (error !== undefined) this.#sequence.reply(encodeError(error));
          else await this.#inSlices(step.names, (name) => this.#confirmAdded(step.kind, name, added));
        }
      }
      // No message may pass a confirmation that waits behind a publish.
      await this.#sequence.emptied();
    };
    if (added.size === 0) return reply();
    try {
      await this.#set.add([...added.values()], reply);
    } catch (error) {
      for (const subscription of added.values()) this.#set.release(subscription);
      await reply(failureText(failureOf(error)));
    }
  }

  /** Ends all subscriptions without a confirmation, after the messages that were acknowledged before. */
  drain(): Promise<void> {
    return this.#set.drain();
  }

  resume(): void {
    this.#set.resume();
  }

  close(): void {
    this.#set.close();
    this.#client.connection.labels.subscriptions = 0;
  }

  #send(message: BusMessage, matches: readonly Subscription[], kind: Kind): boolean {
    const { connection, version } = this.#client;
    let keepsUp = true;
    for (const subscription of matches) {
      if (subscription.kind !== kind) continue;
      connection.send(headOf(subscription, version));
      keepsUp = connection.send(message.encoded(encodeTail));
    }
    return keepsUp;
  }

  /**
   * Ends subscriptions. A command without names ends all of its kind.
   * @returns whether any has ended.
   */
  async #end(changes: readonly Change[]): Promise<boolean> {
    const ending = new Set<Subscription>();
    const wholeKinds = new Set(changes.filter(({ names }) => names.length === 0).map(({ kind }) => kind));
    for (const kind of wholeKinds) for (const subscription of this.#ofKind(kind)) ending.add(subscription);
    for (const { kind, names } of changes) {
      for (const name of names) {
        const subscription = this.#subscriptions.get(interestKeyOf(kind, name));
        if (subscription !== undefined) ending.add(subscription);
      }
    }
    await this.#set.drain([...ending]);
    for (const subscription of ending) this.#set.release(subscription);
    return ending.size > 0;
  }

  /**
   * Sends the confirmations of an unsubscribe command.
   * @param listedKinds the kinds whose subscriptions an earlier command of the batch has all confirmed as ended.
   */
  async #confirmEnded(change: Change, listedKinds: Set<Kind>): Promise<void> {
    const { kind } = change;
    const isListed = change.names.length > 0 || listedKinds.has(kind);
    if (!isListed) listedKinds.add(kind);
    const names = isListed ? change.names : this.#ofKind(kind).map(({ name }) => name);
    if (names.length === 0) this.#confirm(kind, "unsubscribe", null);
    await this.#inSlices(names, (name) => {
      if (this.#subscriptions.delete(interestKeyOf(kind, name)) && kind === "s") this.#shardCount -= 1;
      this.#confirm(kind, "unsubscribe", name);
    });
  }

  /** Puts the command's new subscriptions into `added`. @returns its error, if any. */
  async #prepare({ kind, names }: Change, added: Map<string, Subscription>): Promise<string | undefined> {
    const fresh: Subscription[] = [];
    try {
      await this.#inSlices(names, (name) => {
        const key = interestKeyOf(kind, name);
        if (this.#subscriptions.has(key) || added.has(key)) return;
        const subscription = subscriptionOf(kind, name);
        const failure = this.#set.check(subscription.filter) ?? this.#set.reserve(subscription);
        if (failure !== undefined) throw new ReplyError(failureText(failure));
        added.set(key, subscription);
        fresh.push(subscription);
      });
      return undefined;
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      for (const subscription of fresh) {
        added.delete(subscription.interestKey);
        this.#set.release(subscription);
      }
      return error.message;
    }
  }

  #confirmAdded(kind: Kind, name: Subject, added: ReadonlyMap<string, Subscription>): void {
    const key = interestKeyOf(kind, name);
    if (!this.#subscriptions.has(key)) {
      this.#subscriptions.set(key, added.get(key)!);
      if (kind === "s") this.#shardCount += 1;
    }
    this.#confirm(kind, "subscribe", name);
  }

  #confirm(kind: Kind, verb: string, name: Subject | null): void {
    const { connection, version } = this.#client;
    const count = kind === "s" ? this.#shardCount : this.count - this.#shardCount;
    connection.labels.subscriptions = this.count;
    this.#sequence.reply(encodeReply({ push: [kind + verb, name, count] }, version));
  }

  #ofKind(kind: Kind): Subscription[] {
    return [...this.#subscriptions.values()].filter((subscription) => subscription.kind === kind);
  }

  #inSlices(names: readonly Subject[], visit: (name: Subject) => void): Promise<void> {
    return forEachInSlices(this.#node.gateway.ports.clock, names, visit);
  }
}
