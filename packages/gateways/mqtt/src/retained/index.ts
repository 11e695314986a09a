// A node's access to retained messages. Readers ask the catalog's leader, so a message is visible
// on every node once it is acknowledged, and no node keeps a copy of the payloads.

import {
  type BusCaller,
  FairPool,
  holderOf,
  quotaRecheckMs,
  StartingSubscriptions,
  type SubjectFilter,
} from "@varve/gateway";
import { ClusterError, type Failure, type Subject } from "@varve/model";
import { sleep, TimeSlicer, untilAborted } from "@varve/runtime";
import { reasonCodeOf, reasonCodes } from "../errors.ts";
import { Deliverable, type Message, toOutgoing } from "../mapping/index.ts";
import { type ChannelHost, RetainingChannel } from "./channel.ts";
import type { MessageChannel, Retained, RetainedMatch, RetainedQuery } from "./contract.ts";
import { ReadLimiter } from "./read-limiter.ts";
import { PageBudget, RetainedScan } from "./scan.ts";
import { type HomeTopic, homeOf, messageOfEntry, retainedTable, versionMarker } from "./table.ts";
import { tryCharge, withoutQuotas } from "./throttle.ts";
import type { RetainedLimits } from "./usage.ts";
import { type RetainedContext, RetainedWriter, type StoredCopy } from "./writer.ts";

export type * from "./contract.ts";
export { withoutQuotas } from "./throttle.ts";

/** How many filters of one SUBSCRIBE have their first page of retained messages read at the same time. */
const concurrentFilters = 16;
/**
 * The limits on how long publishers wait for a subscription to start. They are short, since MQTT promises no order
 * before SUBACK.
 */
const subscribeWaits = { waitMsMax: 1_000, waitShare: 0.1, burstMs: 500 };
const pageBytesMax = 33_554_432;
const waitingBytesMax = 33_554_432;
const throttledBytesMax = 134_217_728;

export class RetainedStore implements Retained {
  readonly #context: RetainedContext;
  readonly #channelHost: ChannelHost;
  readonly #reads: ReadLimiter;
  readonly #budget: PageBudget;
  /**
   * The reads of retained messages that `prepare` has started, by query. A page that is never used stays in the
   * memory budget until it is evicted for another.
   */
  readonly #prepared = new WeakMap<RetainedQuery, RetainedScan>();
  readonly #closed = new AbortController();

  constructor(context: RetainedContext, limits: RetainedLimits) {
    const { clock } = context.gateway.ports;
    const { memory } = context.gateway;
    this.#context = context;
    this.#budget = new PageBudget(memory.allowance(pageBytesMax));
    this.#reads = new ReadLimiter(context.catalog);
    const writer = new RetainedWriter(context, limits, this.#closed.signal);
    this.#channelHost = {
      clock,
      writer,
      starting: new StartingSubscriptions(clock, "/", subscribeWaits),
      throttledMemory: new FairPool("bytes of messages that wait for a quota", memory.allowance(throttledBytesMax)),
      closed: this.#closed.signal,
      waitingBytes: memory.allowance(waitingBytesMax),
    };
  }

  openChannel(caller: BusCaller, hold: () => () => void): MessageChannel {
    const charged = withoutQuotas(caller.clientId, caller.session);
    const records = this.#context.gateway.publisher.open(charged, { orderBy: "subject", hold });
    return new RetainingChannel(this.#channelHost, records, caller, hold);
  }

  subscribing(filters: readonly SubjectFilter[]): () => void {
    return this.#channelHost.starting.add(filters);
  }

  async retain(
    { session, clientId }: BusCaller,
    message: Message,
    signal: AbortSignal,
    writeRecord: (caller: BusCaller) => Promise<Failure | undefined>,
  ): Promise<Failure | undefined> {
    const { clock, writer } = this.#channelHost;
    const request = { message, user: session.principal.user, epoch: writer.epoch, usesPublisher: false };
    const { produceQuota } = session.quotasOf(clientId);
    while (!tryCharge(produceQuota, toOutgoing(message)))
      await sleep(clock, Math.min(produceQuota.delayMs(), quotaRecheckMs), signal);
    const copy = await new Promise<StoredCopy | ClusterError>((resolve) => writer.write(request, resolve));
    if (copy instanceof ClusterError) {
      if (reasonCodeOf(copy) === reasonCodes.unspecifiedError) throw copy;
      return copy;
    }
    try {
      await untilAborted(copy.turn.ready, signal);
      return await writeRecord(withoutQuotas(clientId, session));
    } finally {
      copy.turn.end();
    }
  }

  async prepare({ session }: BusCaller, queries: readonly RetainedQuery[], signal: AbortSignal): Promise<number> {
    const catalog = this.#reads.of(holderOf(session.principal));
    for (const query of queries) this.#takePrepared(query)?.close();
    const marker = catalog.get(retainedTable, versionMarker.key, signal);
    const loads = queries.slice(0, concurrentFilters).map((query) => {
      const scan = new RetainedScan(catalog, this.#budget, query.filter, query.retainedAfter);
      this.#prepared.set(query, scan);
      return scan.load(signal);
    });
    const [entry] = await Promise.all([marker, ...loads]);
    return entry?.version ?? 0;
  }

  async *matching<Filter extends RetainedQuery>(
    caller: BusCaller,
    filters: readonly Filter[],
    signal: AbortSignal,
  ): AsyncIterable<RetainedMatch<Filter>> {
    const catalog = this.#reads.of(holderOf(caller.session.principal));
    const { clock } = this.#context.gateway.ports;
    const { fetchQuota } = caller.session.quotasOf(caller.clientId);
    const slicer = new TimeSlicer(clock);
    const scans: RetainedScan[] = [];
    try {
      for (const [at, filter] of filters.entries()) {
        while (scans.length < concurrentFilters && at + scans.length < filters.length) {
          const query = filters[at + scans.length]!;
          const ahead =
            this.#takePrepared(query) ?? new RetainedScan(catalog, this.#budget, query.filter, query.retainedAfter);
          // The failure is thrown when the scan's turn comes.
          ahead.load(signal).catch(() => {});
          scans.push(ahead);
        }
        for (const scan = scans[0]!; !scan.isDone;) {
          if (slicer.shouldYield) await slicer.yieldNow();
          signal.throwIfAborted();
          const entry = scan.take();
          if (entry === undefined) await scan.load(signal);
          if (entry === undefined || (entry.expiresAtMs ?? Number.POSITIVE_INFINITY) <= clock.wallMs()) continue;
          const home = homeOf(entry.value);
          if (home === undefined || !this.#mayRead(caller, entry.key, home)) continue;
          yield { filter, deliverable: new Deliverable(messageOfEntry(entry)), version: entry.version };
          fetchQuota.charge(entry.key.length + entry.value.length);
          if (fetchQuota.delayMs() > 0) await sleep(clock, fetchQuota.delayMs(), signal);
        }
        scans.shift();
      }
    } finally {
      for (const scan of scans) scan.close();
    }
  }

  close(): void {
    this.#closed.abort(new ClusterError("BROKER_NOT_AVAILABLE", "the node is stopping"));
  }

  #takePrepared(query: RetainedQuery): RetainedScan | undefined {
    const scan = this.#prepared.get(query);
    this.#prepared.delete(query);
    return scan;
  }

  /**
   * Whether the caller may read a retained message. The Varve topic that has the message's record must still
   * exist, and be one that subscribers read for this subject: that of its route, or `mqtt`.
   */
  #mayRead({ session, clientId }: BusCaller, subject: Subject, { name, topicId }: HomeTopic): boolean {
    const { gateway } = this.#context;
    const { topic, key } = name === "mqtt" ? { topic: name, key: subject } : gateway.routes.route("mqtt", subject);
    return gateway.topicOf(topic)?.topicId === topicId && session.permissions.allowsKey("read", topic, key, clientId);
  }
}
