// GET /v1/stream: a subscription as server-sent events, which resumes from Last-Event-ID.

import type { OutgoingHttpHeaders, ServerResponse } from "node:http";
import {
  type RecordEncoder,
  type StreamEvent,
  type StreamSink,
  type Subscription,
  streamEventBytesMax,
} from "@varve/gateway";
import { boolean, object, responses, type Static, streamOptions, streamPartitions, text } from "@varve/rest-api";
import type { FastifyReply } from "fastify";
import type { App } from "../context.ts";
import { problemOf } from "../problem.ts";
import type { StreamsContext } from "./context.ts";
import { streamCloseMs } from "./limits.ts";
import { Outlet, type OutletTransport } from "./outlet.ts";
import { encoders, queryOf, recordsJson, ticketSchema, topicsSchema } from "./query.ts";

export const eventStream = "text/event-stream";
/** The server-sent events field that sets how soon an EventSource reconnects. */
export const retryField = "retry: 1000\n";

const schema = {
  operationId: "stream",
  summary: "Follow topics as server-sent events",
  description:
    "Records are unnamed events; the others are position, gap, topic and problem. A Last-Event-ID header replaces `cursor`.",
  tags: ["streams"],
  querystring: object(
    { topic: topicsSchema },
    {
      ...streamOptions,
      partition: streamPartitions,
      ticket: ticketSchema,
      batch: boolean("Each event holds an array of records.", { default: false }),
    },
  ),
  response: responses({
    200: { description: "Events, without an end.", content: { [eventStream]: { schema: text() } } },
  }),
};

export function sseRoute(app: App, context: StreamsContext): void {
  const { gateway, draining } = context;
  const options = { schema, exposeHeadRoute: false, config: { takesTicket: true } };
  app.get("/v1/stream", options, async ({ caller, query, headers }, reply) => {
    const cursor = (headers["last-event-id"] as string | undefined) || query.cursor;
    let subscription: Subscription;
    try {
      const wanted = queryOf(query.topic, query.partition, { ...query, cursor }, gateway.ports.clock.wallMs());
      subscription = await gateway.subscriptions.open(caller, wanted, caller.signal);
    } catch (error) {
      return reportIfRetriable(context, reply, error);
    }
    subscription.start(new EventStream(context, beginEvents(reply), subscription, query));
    if (draining.aborted) subscription.end(draining.reason);
  });
}

/**
 * Sends a retriable error as an event, since an EventSource gives up for good after any status but 200.
 * @throws any other error.
 */
export function reportIfRetriable(context: StreamsContext, reply: FastifyReply, error: unknown): void {
  if (!problemOf(error).retriable || !reply.request.headers.accept?.includes(eventStream)) throw error;
  beginEvents(reply).end(retryField + problemEvent(context, error));
}

export function beginEvents(reply: FastifyReply): ServerResponse {
  // The last header keeps nginx from buffering the stream.
  reply
    .headers({ "content-type": `${eventStream}; charset=utf-8`, connection: "close", "x-accel-buffering": "no" })
    .hijack();
  // The connection ends with the stream, so chunks would only add writes.
  reply.raw.useChunkedEncodingByDefault = false;
  return reply.raw.writeHead(200, reply.getHeaders() as OutgoingHttpHeaders);
}

/**
 * Sends a subscription as server-sent events. Every `data` is one line of JSON, in which a record's line breaks
 * are escaped.
 */
class EventStream implements StreamSink, OutletTransport {
  readonly #context: StreamsContext;
  readonly #response: ServerResponse;
  readonly #subscription: Subscription;
  readonly #outlet: Outlet;
  readonly #encoder: RecordEncoder<string>;
  readonly #isBatched: boolean;
  #cursorLength = 0;

  constructor(
    context: StreamsContext,
    response: ServerResponse,
    subscription: Subscription,
    { values, batch }: Static<typeof schema.querystring>,
  ) {
    this.#context = context;
    this.#response = response;
    this.#subscription = subscription;
    this.#outlet = new Outlet(context.outlets, this);
    this.#encoder = encoders[values];
    this.#isBatched = batch;
    context.open.add(this);
    response.on("close", () => this.#outlet.destroy());
  }

  get isWritable(): boolean {
    return this.#outlet.isWritable;
  }

  /**
   * The most records in the next event. It is limited without batches, where each record repeats the cursor, which
   * may be long.
   */
  get credit(): number {
    return this.#isBatched ? Number.POSITIVE_INFINITY : Math.ceil(streamEventBytesMax / this.#cursorLength);
  }

  send(event: StreamEvent, cursor: string): void {
    const head = this.#cursorLength === 0 ? retryField : "";
    this.#cursorLength = cursor.length;
    this.#outlet.write(head + this.#framesOf(event, cursor));
  }

  end(error: unknown): void {
    this.#context.open.delete(this);
    if (this.#response.destroyed) return;
    this.#response.end(problemEvent(this.#context, error));
    setTimeout(() => this.#outlet.destroy(), streamCloseMs).unref();
  }

  shutDown(reason: unknown): void {
    this.#subscription.end(reason);
  }

  write(frames: string, done: () => void): void {
    this.#response.write(frames, done);
  }

  drained(): void {
    this.#subscription.resume();
  }

  destroy(): void {
    this.#response.destroy();
  }

  #framesOf(event: StreamEvent, cursor: string): string {
    if (event.kind !== "records") {
      const { kind, ...data } = event;
      return `event: ${kind}\nid: ${cursor}\ndata: ${JSON.stringify(data)}\n\n`;
    }
    if (this.#isBatched) return `id: ${cursor}\ndata: ${recordsJson(event, this.#encoder)}\n\n`;
    const last = event.records.at(-1);
    let frames = "";
    for (const record of event.records) {
      frames += `id: ${record === last ? cursor : event.cursorAfter(record)}\ndata: ${record.encoded(this.#encoder)}\n\n`;
    }
    return frames;
  }
}

export function problemEvent(context: StreamsContext, error: unknown): string {
  return `event: problem\ndata: ${JSON.stringify(context.report(error))}\n\n`;
}
