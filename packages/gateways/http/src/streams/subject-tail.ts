// GET /v1/subjects/stream: the live messages that match a subject filter, as server-sent events.
// A client that is behind misses messages and is told how many, so it costs no reads of its own.

import type { ServerResponse } from "node:http";
import {
  type BusMessage,
  type BusSubscriber,
  FairPool,
  fieldJson,
  filterSyntaxes,
  locateWithin,
  recordJson,
  subscriptionBytes,
} from "@varve/gateway";
import { bytesOfSubject, ClusterError, type Failure, protocols, subjectOfText } from "@varve/model";
import { object, responses, tailFields, tailOptions, text } from "@varve/rest-api";
import type { Timer } from "@varve/runtime";
import type { App } from "../context.ts";
import type { StreamsContext } from "./context.ts";
import { streamCloseMs, tailSampleBytesMax, tailsBytesMax, tailUnsentBytesMax } from "./limits.ts";
import { Outlet, type OutletTransport } from "./outlet.ts";
import { notEnabled } from "./protocol-sockets.ts";
import { oneLine, ticketSchema } from "./query.ts";
import { beginEvents, eventStream, problemEvent, reportIfRetriable, retryField } from "./sse.ts";

const schema = {
  operationId: "streamSubjects",
  summary: "Follow the messages that match a subject filter, as server-sent events",
  description:
    "Messages are unnamed events with a subject and a record; the others are ready, skipped and problem. It starts with new messages and does not resume.",
  tags: ["streams"],
  querystring: object(
    { protocol: tailFields.protocol },
    { filter: tailFields.filter, ...tailOptions, ticket: ticketSchema },
  ),
  response: responses({
    200: { description: "Events, without an end.", content: { [eventStream]: { schema: text() } } },
  }),
};

/**
 * The period to which the `sample` limit of a live subject stream applies, and after which skipped messages are
 * reported.
 */
const periodMs = 1_000;
/** The number of idle periods after which a stream gets a comment, so that proxies keep it open. */
const idlePeriodsMax = 15;
/** The estimated memory of one live subject stream, apart from its filter. */
const tailBytes = 4_096;

export function subjectTailRoute(app: App, context: StreamsContext): void {
  const { gateway, draining } = context;
  const memory = new FairPool("bytes for subject tails", gateway.memory.allowance(tailsBytesMax));
  const options = { schema, exposeHeadRoute: false, config: { takesTicket: true } };
  app.get("/v1/subjects/stream", options, async ({ caller, query }, reply) => {
    const { protocol, sample } = query;
    const { title } = protocols[protocol];
    const syntax = filterSyntaxes[protocol];
    const filterText = subjectOfText(query.filter ?? "");
    const filter = syntax.parse(filterText);
    if (filter === undefined)
      throw new ClusterError("INVALID_REQUEST", `the filter is not valid for ${title}, where ${syntax.rule}`);
    // Subscribing creates the protocol's topic, which a protocol that is off should not have.
    if (context.options.protocols?.addresses[protocol] === undefined) throw notEnabled(protocols[protocol]);

    const { principal, holder, permissions, fetchQuota, signal } = caller;
    const tail = new SubjectTail(context, sample, (): Failure | undefined => reader.check(filter));
    const quotas = { fetchQuota, produceQuota: fetchQuota };
    const session = { principal, permissions, quotasOf: () => quotas };
    const reader = gateway.bus.open({ protocol, session, clientId: "" }, tail);
    const denial = reader.check(filter);
    if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
    const bytes = tailBytes + subscriptionBytes(filter, filterText.length);
    let release: (() => void) | undefined;
    try {
      memory.take(holder, bytes);
      release = () => memory.release(holder, bytes);
      const start = await locateWithin(gateway, protocol, [filter]);
      signal.throwIfAborted();
      draining.throwIfAborted();
      tail.start(beginEvents(reply), () => {
        reader.close();
        memory.release(holder, bytes);
      });
      release = undefined;
      signal.addEventListener("abort", () => tail.shutDown(signal.reason));
      reader.add(filter, undefined, start);
    } catch (error) {
      release?.();
      reportIfRetriable(context, reply, error);
    }
  });
}

function encodeEvent({ subject, record }: BusMessage): string {
  return oneLine(`data: {"subject":${fieldJson(bytesOfSubject(subject))},"record":${recordJson(record)}}\n\n`);
}

class SubjectTail implements BusSubscriber<undefined>, OutletTransport {
  readonly #context: StreamsContext;
  readonly #outlet: Outlet;
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  readonly #check: () => Failure | undefined;
  #open: { readonly response: ServerResponse; readonly unsubscribe: () => void } | undefined;
  #timer: Timer | undefined;
  /** The number of messages sent in the current sampling period. */
  #sentMessages = 0;
  #sentBytes = 0;
  /** The number of messages skipped since that was last reported to the client. */
  #skipped = 0;
  #idlePeriods = 0;
  /** The events of the newest messages that exceed the current period's sample. The next period starts with them. */
  readonly #held: string[] = [];
  #heldBytes = 0;

  /** @param check returns a denial once the caller may read nothing that the filter matches. */
  constructor(context: StreamsContext, sample: number | undefined, check: () => Failure | undefined) {
    this.#check = check;
    this.#context = context;
    this.#outlet = new Outlet(context.outlets, this);
    this.#messagesMax = sample ?? Number.POSITIVE_INFINITY;
    this.#bytesMax = sample === undefined ? Number.POSITIVE_INFINITY : tailSampleBytesMax;
  }

  start(response: ServerResponse, unsubscribe: () => void): void {
    this.#open = { response, unsubscribe };
    this.#context.open.add(this);
    response.on("close", () => this.#outlet.destroy());
    this.#startPeriod();
    this.#outlet.write(`${retryField}event: ready\ndata: {}\n\n`);
  }

  deliver(message: BusMessage): boolean {
    const isSampled = this.#sentMessages >= this.#messagesMax || this.#sentBytes >= this.#bytesMax;
    if (!isSampled && !this.#isBehind && this.#held.length === 0) this.#send(message.encoded(encodeEvent));
    else if (this.#messagesMax === Number.POSITIVE_INFINITY) this.#skipped += 1;
    else this.#hold(message.encoded(encodeEvent));
    return true;
  }

  shutDown(reason: unknown): void {
    const response = this.#open?.response;
    if (!this.#stop() || response!.destroyed) return;
    response!.end(problemEvent(this.#context, reason));
    setTimeout(() => this.#outlet.destroy(), streamCloseMs).unref();
  }

  write(text: string, done: () => void): void {
    this.#open!.response.write(text, done);
  }

  drained(): void {}

  destroy(): void {
    this.#stop();
    this.#open?.response.destroy();
  }

  get #isBehind(): boolean {
    return this.#outlet.unsentBytes >= tailUnsentBytesMax;
  }

  /**
   * Stops streaming messages to the client.
   * @returns false if it had stopped before.
   */
  #stop(): boolean {
    if (!this.#context.open.delete(this)) return false;
    this.#timer?.cancel();
    this.#open!.unsubscribe();
    return true;
  }

  #send(event: string): void {
    this.#sentMessages += 1;
    this.#sentBytes += event.length;
    this.#outlet.write(event);
  }

  #hold(event: string): void {
    this.#held.push(event);
    this.#heldBytes += event.length;
    while (this.#held.length > this.#messagesMax || (this.#heldBytes > tailUnsentBytesMax && this.#held.length > 1)) {
      this.#heldBytes -= this.#held.shift()!.length;
      this.#skipped += 1;
    }
  }

  #startPeriod(): void {
    this.#sentMessages = 0;
    this.#sentBytes = 0;
    this.#timer = this.#context.gateway.ports.clock.setTimer(periodMs, () => this.#endPeriod());
  }

  #endPeriod(): void {
    const denial = this.#check();
    if (denial !== undefined) return this.shutDown(new ClusterError(denial.code, denial.message));
    this.#idlePeriods = this.#sentMessages > 0 ? 0 : this.#idlePeriods + 1;
    this.#startPeriod();
    if (this.#isBehind) return;
    for (const event of this.#held.splice(0)) this.#send(event);
    this.#heldBytes = 0;
    const count = this.#skipped;
    this.#skipped = 0;
    if (count > 0) this.#outlet.write(`event: skipped\ndata: {"count":${count}}\n\n`);
    else if (this.#idlePeriods > 0 && this.#idlePeriods % idlePeriodsMax === 0) this.#outlet.write(":\n\n");
  }
}
