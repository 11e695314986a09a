// One session's subscriptions: how they change, and how they are stored and restored.

import { type BusCursor, type RecordPosition, SubscriptionAccount, subscriptionBytes } from "@varve/gateway";
import { ClusterError, type Subject } from "@varve/model";
import { parseTopicFilter, type Qos, type SubscribePacket } from "../codec/index.ts";
import { clusterErrorOf, reasonCodeOf, reasonCodes } from "../errors.ts";
import { sharedSubscriptionsMax, subscriptionBytesMax } from "../limits.ts";
import type { SessionState, SubscriptionOptions } from "../store/stored-session.ts";
import { DeliveryOrder, type OrderOwner, settle } from "./delivery-order.ts";
import type { SessionHost } from "./host.ts";
import { findLoss } from "./lost-messages.ts";
import { aheadOf, isBefore } from "./matching.ts";
import { Memberships } from "./memberships.ts";
import type { Outbound } from "./outbound.ts";
import { bytesOf, noCursor, type Subscription, subscriptionOf } from "./subscription.ts";

const quotaExceeded = (message: string) => new ClusterError("POLICY_VIOLATION", message);
const isDirect = ({ shareName }: Subscription) => shareName === undefined;

export class Subscriptions implements OrderOwner {
  readonly #host: SessionHost;
  readonly #outbound: Outbound;
  readonly #byText = new Map<Subject, Subscription>();
  /**
   * The subscriptions that were removed or changed to weaker options, oldest first. They still apply to the
   * backlog up to their `end`.
   */
  #formers: readonly Subscription[] = [];
  readonly #order: DeliveryOrder;
  /** The session's shared subscriptions. Undefined until it has one. */
  #memberships: Memberships | undefined;
  #sharedCount = 0;
  #bytes = 0;
  readonly #account: SubscriptionAccount;
  #isStopped = false;

  constructor(host: SessionHost, outbound: Outbound, { subscriptions, formers = [], cursor }: SessionState) {
    this.#host = host;
    this.#outbound = outbound;
    this.#account = new SubscriptionAccount(host.node.gateway.subscriptionMemory, host.caller.session.principal);
    this.#order = new DeliveryOrder(
      host,
      outbound,
      this,
      subscriptions.length + formers.length > 0 ? cursor : undefined,
    );
    host.connection.labels.reader = this.#order.reader;
  }

  /**
   * Continues a stored session's subscriptions. Nothing is delivered before `begin`.
   * @returns the cause, if the session has lost messages.
   * @throws {ClusterError} if the cluster or the node cannot serve them now.
   */
  async restore(state: SessionState, signal: AbortSignal): Promise<string | undefined> {
    const { subscriptions: stored, formers = [], deliveries } = state;
    if (stored.length + formers.length === 0) return undefined;
    const { node, caller } = this.#host;
    const all = stored.map(({ text, owesRetained, ...rest }) => {
      const subscription = Object.assign(subscriptionOf(parseTopicFilter(text)!, rest), rest);
      subscription.retained = owesRetained ? "due" : "sent";
      this.#admit(subscription);
      return subscription;
    });
    const ended = formers.map((former) =>
      Object.assign(subscriptionOf(parseTopicFilter(former.text)!, former), former),
    );
    for (const former of ended) this.#count(former, 1);
    this.#formers = ended;
    const direct = [...all.filter(isDirect), ...ended];
    const [resumedAt, loss] = await Promise.all([this.#locate(direct, signal), findLoss(node.gateway, state, signal)]);
    if (loss !== undefined) return loss;
    this.#order.bypass.startAt(resumedAt);
    if (stored.some(({ owesRetained }) => owesRetained) || deliveries.some(({ retain }) => retain))
      this.#order.resumedVersion = await node.retained.prepare(caller, [], signal);
    const shared = all.filter((subscription) => !isDirect(subscription));
    if (shared.length > 0) await this.#shared(state.lossMarks).restore(shared, signal);
    if (this.#memberships?.loss !== undefined) return this.#memberships.loss;
    // This comes last, since the reader may find a gap, and only a session that has begun can end itself.
    for (const subscription of direct) this.#follow(subscription, subscription.qos === 0 ? resumedAt : undefined);
    return undefined;
  }

  /**
   * Applies a SUBSCRIBE. Nothing more is delivered before `begin`.
   * @returns for each filter, its QoS or its error.
   */
  async subscribe(packet: SubscribePacket, signal: AbortSignal): Promise<readonly (Qos | ClusterError)[]> {
    const { node, caller, expiryMs } = this.#host;
    const weakened = packet.subscriptions.flatMap((request) => {
      const known = this.#byText.get(request.text);
      return known !== undefined && isWeaker(request, known) && this.#mayHaveBacklog(known) ? known : [];
    });
    const end = weakened.length > 0 ? await this.#locate(weakened, signal) : noCursor;
    const pending = new Set(weakened);
    this.#order.bypass.close();
    this.#dropFinished();
    const added: Subscription[] = [];
    const bytesBefore = this.#bytes;
    const checkGrowth = (subscription: Subscription) => {
      const growth = this.#bytes - bytesBefore + bytesOf(subscription);
      const error = this.#checkLimits(subscription);
      if (error !== undefined || expiryMs === 0) return error;
      const rejection = node.store.memory.rejectionOfGrowth("another subscription of a persistent session");
      if (rejection !== undefined) return quotaExceeded(rejection.message);
      return node.store.mirror.checkGrowth(caller.session.principal.user, growth);
    };
    const results = packet.subscriptions.map((request): Subscription | ClusterError => {
      const { text, filter, shareName, noLocal, retainAsPublished } = request;
      // A group cannot keep a message for one member, as QoS 2 would need.
      const qos = shareName === undefined || request.qos < 2 ? request.qos : 1;
      const options = { qos, noLocal, retainAsPublished, identifier: packet.subscriptionIdentifier };
      const denial = shareName === undefined ? this.#order.reader.check(filter) : undefined;
      if (denial !== undefined) return new ClusterError(denial.code, denial.message);
      const known = this.#byText.get(text);
      if (known !== undefined) {
        const error = pending.delete(known) ? (checkGrowth(known) ?? errorOf(() => this.#keep(known, end))) : undefined;
        return error ?? Object.assign(known, options);
      }
      const subscription = subscriptionOf(request, options);
      const error = checkGrowth(subscription) ?? errorOf(() => this.#admit(subscription));
      if (error === undefined) added.push(subscription);
      return error ?? subscription;
    });

    const repeated = results.filter(
      (result, at): result is Subscription =>
        !(result instanceof ClusterError) &&
        result.entries !== undefined &&
        packet.subscriptions[at]!.retainHandling === 0,
    );
    const { failures, start } = await this.#activate(added, repeated, signal);
    const owing: Subscription[] = [];
    const outcomes = results.map((result, at) => {
      if (result instanceof ClusterError) return result;
      const { retainHandling, shareName, qos } = packet.subscriptions[at]!;
      const isNew = failures.has(result);
      if (shareName === undefined && (retainHandling === 0 || (retainHandling === 1 && isNew))) {
        result.retained = "due";
        result.retainedAfter = result.retainedVersion = undefined;
        result.retainedBehind = start;
        if (failures.get(result) === undefined) owing.push(result);
      }
      return failures.get(result) ?? (Math.min(qos, result.qos) as Qos);
    });
    const version = owing.length > 0 ? await node.retained.prepare(caller, owing, signal) : 0;
    for (const subscription of owing) subscription.retainedVersion = version;
    return outcomes;
  }

  /**
   * Applies an UNSUBSCRIBE. QoS 1 and 2 messages from before the call are still delivered.
   * @returns for each filter, whether it was subscribed.
   */
  async unsubscribe(filters: readonly Subject[], signal: AbortSignal): Promise<boolean[]> {
    const known = filters.flatMap((text) => this.#byText.get(text) ?? []);
    const queueing = new Set(known.filter((subscription) => this.#mayHaveBacklog(subscription)));
    const end = queueing.size > 0 ? await this.#locate([...queueing], signal) : noCursor;
    this.#order.bypass.close();
    const existed = filters.map((text) => {
      const subscription = this.#byText.get(text);
      if (subscription === undefined) return false;
      this.#byText.delete(text);
      settle(subscription);
      if (queueing.has(subscription)) subscription.end = end;
      else this.#release(subscription);
      return true;
    });
    this.#formers = [...this.#formers, ...queueing];
    this.#dropFinished();
    this.#host.connection.labels.subscriptions = this.#byText.size;
    this.#order.resume();
    return existed;
  }

  /** Starts or resumes deliveries. Call it after CONNACK and after each SUBACK. */
  begin(): void {
    this.#host.connection.labels.subscriptions = this.#byText.size;
    this.#order.begin();
  }

  /** Continues deliveries, since the client may have capacity again. */
  resume(): void {
    this.#order.resume();
  }

  followed(): readonly Subscription[] {
    return [...this.#byText.values(), ...this.#formers].filter(({ entries }) => entries !== undefined);
  }

  awaits(position: RecordPosition): boolean {
    const { routes } = this.#host.node.gateway;
    return this.followed().some(({ qos, filter, start, end }) => {
      if (qos === 0 || isBefore(position, start) || (end !== undefined && !isBefore(position, end))) return false;
      return position.topic === "mqtt" || routes.topicsOf("mqtt", filter).includes(position.topic);
    });
  }

  resumeShared(): void {
    this.#memberships?.resume();
  }

  /**
   * The log position from which the session still has to read its QoS 1 and 2 messages. Undefined if it has only
   * QoS 0 subscriptions.
   */
  queueCursor(): BusCursor | undefined {
    return this.followed().some(({ qos }) => qos > 0) ? this.#order.reader.cursor() : undefined;
  }

  /** As `queueCursor`, but undefined while the reader waits for the client or its quota. */
  scanCursor(): BusCursor | undefined {
    return this.#order.reader.isWaiting ? undefined : this.queueCursor();
  }

  state(): Pick<SessionState, "subscriptions" | "formers" | "lossMarks" | "cursor"> {
    this.#dropFinished();
    const cursor = this.#order.reader.cursor();
    const starts = new Map<BusCursor, BusCursor>();
    const storedOf = ({ text, qos, noLocal, retainAsPublished, identifier, start }: Subscription) => {
      const ahead = starts.get(start) ?? aheadOf(start, cursor);
      starts.set(start, ahead.length === 0 ? noCursor : ahead);
      return { text, qos, noLocal, retainAsPublished, identifier, start: starts.get(start)! };
    };
    const active = [...this.#byText.values()].filter((each) => each.entries ?? this.#memberships?.has(each));
    const subscriptions = active.map((subscription) => {
      const { retained, retainedAfter, retainedVersion, retainedBehind } = subscription;
      const owed = { owesRetained: retained !== "sent", retainedAfter, retainedVersion, retainedBehind };
      return { ...storedOf(subscription), ...owed };
    });
    const formers = this.#formers.map((former) => ({ ...storedOf(former), end: former.end! }));
    return { subscriptions, formers, lossMarks: this.#memberships?.state(), cursor };
  }

  /** Ends deliveries. `state` stays as it is. */
  stop(): void {
    this.#isStopped = true;
    this.#order.stop();
    this.#memberships?.stop();
  }

  /**
   * Releases the session's subscriptions. Call it once, when no task is running.
   * @param keepMs how long the session lasts from now.
   */
  close(keepMs: number): void {
    this.#memberships?.close(keepMs);
    this.#account.close();
  }

  #shared(lossMarks?: SessionState["lossMarks"]): Memberships {
    const owner = { isLive: () => this.#order.isLive, sent: () => this.#order.sent() };
    this.#memberships ??= new Memberships(this.#host, this.#outbound, owner, lossMarks);
    return this.#memberships;
  }

  /**
   * Whether a subscription may have undelivered QoS 1 or 2 messages. A session that is not stored and keeps up is
   * assumed to have none, which saves a lookup; it can miss only messages in flight.
   */
  #mayHaveBacklog({ qos, entries }: Subscription): boolean {
    return qos > 0 && entries !== undefined && (this.#host.expiryMs > 0 || this.#order.reader.lag() > 0);
  }

  /**
   * Keeps a copy of a subscription that is being removed or weakened, so that its present options still apply to
   * the backlog before `end`.
   * @throws as `#count`
   */
  #keep(subscription: Subscription, end: BusCursor): void {
    const former = { ...subscriptionOf(subscription, subscription), end };
    this.#count(former, 1);
    this.#follow(former, subscription.start);
    this.#formers = [...this.#formers, former];
  }

  #dropFinished(): void {
    if (this.#formers.length === 0) return;
    const cursor = this.#order.reader.cursor();
    const isFinished = ({ end }: Subscription) =>
      cursor.length > 0 &&
      aheadOf(end!, cursor).every(({ topicId }) => cursor.every((each) => each.topicId !== topicId));
    if (!this.#isStopped) for (const former of this.#formers) if (isFinished(former)) this.#release(former);
    this.#formers = this.#formers.filter((former) => !isFinished(former));
  }

  #checkLimits(subscription: Subscription): ClusterError | undefined {
    if (this.#bytes + bytesOf(subscription) > subscriptionBytesMax)
      return quotaExceeded(`the session's topic filters would exceed ${subscriptionBytesMax} bytes`);
    if (subscription.shareName !== undefined && this.#sharedCount >= sharedSubscriptionsMax)
      return quotaExceeded(`the session has ${sharedSubscriptionsMax} shared subscriptions, which is the limit`);
    return undefined;
  }

  /**
   * Checks a new subscription against the session's limits, and counts it.
   * @throws as `#count`
   */
  #admit(subscription: Subscription): void {
    this.#count(subscription, 1);
    this.#byText.set(subscription.text, subscription);
  }

  #release(subscription: Subscription): void {
    this.#count(subscription, -1);
    if (subscription.entries !== undefined) this.#order.reader.remove(subscription.entries);
    if (!isDirect(subscription)) this.#memberships?.leave(subscription);
  }

  /**
   * Adds or subtracts a subscription's memory.
   * @throws {ClusterError} if the node has too many filters.
   */
  #count(subscription: Subscription, sign: 1 | -1): void {
    const memory = subscriptionBytes(subscription.filter, subscription.text.length);
    if (sign > 0) this.#account.take(memory);
    else this.#account.release(memory);
    this.#bytes += sign * bytesOf(subscription);
    if (!isDirect(subscription)) this.#sharedCount += sign;
  }

  /**
   * Starts new subscriptions, and removes those that fail.
   * @param repeated existing subscriptions that get their retained messages again.
   * @returns the error of each new one, if any, and the log end offsets.
   */
  async #activate(added: readonly Subscription[], repeated: readonly Subscription[], signal: AbortSignal) {
    const direct = added.filter(isDirect);
    const failures = new Map<Subscription, ClusterError | undefined>();
    const joining = added.map(async (subscription) =>
      failures.set(subscription, isDirect(subscription) ? undefined : await this.#shared().join(subscription, signal)),
    );
    await Promise.all(joining);
    const { node, caller, expiryMs } = this.#host;
    const started = node.retained.subscribing(direct.map(({ filter }) => filter));
    const start = await this.#locate([...direct, ...repeated], signal).catch(clusterErrorOf);
    this.#order.pause();
    for (const subscription of direct) {
      if (start instanceof ClusterError) failures.set(subscription, start);
      else this.#follow(subscription, start);
    }
    started();
    for (const [subscription, failure] of failures) {
      if (failure === undefined) continue;
      this.#byText.delete(subscription.text);
      this.#release(subscription);
      // The join may have been stored, and would keep the group for as long as the session lasts.
      if (subscription.shareName !== undefined && expiryMs > 0 && reasonCodeOf(failure) !== reasonCodes.notAuthorized)
        void node.shared.forget(caller, subscription);
    }
    return { failures, start: start instanceof ClusterError ? undefined : start };
  }

  async #locate(subscriptions: readonly Subscription[], signal: AbortSignal): Promise<BusCursor> {
    if (subscriptions.length === 0) return noCursor;
    const filters = subscriptions.map(({ filter }) => filter);
    return this.#host.node.gateway.bus.locate("mqtt", filters, signal);
  }

  #follow(subscription: Subscription, start: BusCursor = subscription.start): void {
    subscription.start = start;
    subscription.entries = this.#order.reader.add(subscription.filter, subscription, start);
  }
}

/** Whether a message could be lost, or lose its guarantee, if the new options applied to it. */
function isWeaker(next: Pick<SubscriptionOptions, "qos" | "noLocal">, known: SubscriptionOptions): boolean {
  return next.qos < known.qos || (next.noLocal && !known.noLocal);
}

function errorOf(action: () => void): ClusterError | undefined {
  try {
    action();
    return undefined;
  } catch (error) {
    return clusterErrorOf(error);
  }
}
