// One Socket.IO server's link to the topic. All its namespaces share the producer, the consumer and the heartbeat.

import { randomBytes } from "node:crypto";
import type { ConsumerRecord, Varve } from "@varve/client";
import { LocalOrder } from "./local-order.ts";
import {
  type Audience,
  type Body,
  type Command,
  decode,
  encode,
  type Message,
  type Outgoing,
  type Request,
} from "./messages.ts";
import type { Settings } from "./options.ts";
import { type Caller, Peers } from "./peers.ts";
import { Recovery, recoveryWindowMs } from "./recovery/recovery.ts";
import { TopicLog } from "./topic-log.ts";

export interface Responder {
  respond(values: readonly unknown[]): void;
  clientAck(value: unknown): void;
}

/** The interface by which one namespace's adapter receives messages from the shared topic. */
export interface Receiver {
  receive(command: Command, offset: number): void;
  serve(request: Request, responder: Responder): void;
  /**
   * Notes that these sockets cannot be recovered across the broadcast at `offset`, since it is missing from the
   * topic or they got it without an offset.
   */
  markUnrecoverable(audience: Audience, offset: number): void;
}

export class Hub {
  readonly id: string = randomBytes(9).toString("base64url");
  readonly settings: Settings;
  readonly log: TopicLog;
  readonly peers: Peers;
  readonly order: LocalOrder;
  /** Restores the sessions of reconnecting clients. Undefined without `connectionStateRecovery`. */
  readonly recovery: Recovery | undefined;
  /**
   * Whether the records that this server writes to the topic have stopped coming back to its consumer. Broadcasts
   * to local clients then no longer wait for them.
   */
  isStalled = false;
  readonly #receivers = new Map<string, Receiver>();
  readonly #timer: NodeJS.Timeout;
  #sequence = 0;
  #isHeartbeatInFlight = false;
  #silentMs = 0;
  #closing: Promise<void> | undefined;

  constructor(varve: Varve, settings: Settings, disconnectionMsMax: number | undefined) {
    this.settings = settings;
    this.peers = new Peers(settings);
    this.order = new LocalOrder((error) => settings.report("a listener threw", error));
    this.recovery = disconnectionMsMax === undefined ? undefined : new Recovery(this, disconnectionMsMax);
    const historyMs = Math.max(settings.timeoutMs, recoveryWindowMs(disconnectionMsMax));
    this.log = new TopicLog(varve, settings, historyMs, {
      started: (offset) => this.recovery?.startAt(offset),
      record: (record, isLive) => this.#onRecord(record, isLive),
      caughtUp: () => {
        this.peers.caughtUp();
        this.recovery?.sessions.flush();
      },
      lost: () => {
        settings.report("packets were lost: the topic or its unread records were deleted");
        this.#isHeartbeatInFlight = false;
        this.recovery?.sessions.endAll();
        this.order.release();
      },
      ended: () => this.#stop(),
    });
    this.#timer = setInterval(() => this.#tick(), settings.heartbeatMs).unref();
    this.#sendHeartbeat();
  }

  get isClosed(): boolean {
    return this.#closing !== undefined;
  }

  attach(namespace: string, receiver: Receiver): void {
    this.#receivers.set(namespace, receiver);
  }

  /** Removes a namespace. After the last one, closes the server's connection to the topic. */
  async detach(namespace: string, receiver: Receiver): Promise<void> {
    if (this.#receivers.get(namespace) === receiver) this.#receivers.delete(namespace);
    if (this.#receivers.size > 0) return;
    this.#closing ??= this.#close();
    await this.#closing;
  }

  /**
   * Encodes a message for the other servers, with the next sequence number.
   * @throws if the body cannot be written as JSON.
   */
  encode(namespace: string, body: Body): Outgoing {
    this.#sequence += 1;
    const sequence = this.#sequence;
    return { namespace, sequence, value: encode({ namespace, server: this.id, sequence, ...body }) };
  }

  append({ namespace, value }: Outgoing, settled: (error?: unknown) => void): void {
    this.log.append(namespace, value, settled);
  }

  /** Appends a message to the topic, and reports a failure to `onError`. */
  publish(outgoing: Outgoing, failed?: (error: unknown) => void): void {
    this.append(outgoing, (error) => {
      if (error === undefined) return;
      this.settings.report("a message may not reach the other servers", error);
      failed?.(error);
    });
  }

  request(outgoing: Outgoing, timeoutMs: number | undefined, caller: Caller): void {
    this.peers.open(outgoing.sequence, timeoutMs ?? this.settings.timeoutMs, caller);
    this.append(outgoing, (error) => {
      if (error !== undefined) this.peers.fail(outgoing.sequence, error as Error);
    });
  }

  #tick(): void {
    const { heartbeatMs, timeoutMs, report } = this.settings;
    // Counting ticks keeps a blocked event loop from looking like an outage.
    this.#silentMs += heartbeatMs;
    if (this.#silentMs >= timeoutMs) {
      this.#silentMs = 0;
      this.isStalled = true;
      report(`the cluster has not responded for ${timeoutMs} ms; packets reach only this server's clients for now`);
      this.order.release();
    }
    this.#sendHeartbeat();
    this.recovery?.tick();
  }

  #sendHeartbeat(): void {
    if (this.#isHeartbeatInFlight) return;
    this.#isHeartbeatInFlight = true;
    this.append(this.encode("", { type: "heartbeat", startedAtMs: this.log.startedAtMs }), (error) => {
      this.#isHeartbeatInFlight = false;
      if (error !== undefined && !this.isClosed) this.settings.report("cannot write to the topic", error);
    });
  }

  #onRecord({ value, offset, timestamp }: ConsumerRecord, isLive: boolean): void {
    const message = value === null ? undefined : decode(value);
    if (message === undefined) {
      if (isLive) this.settings.report("skipped a record that is not from this adapter");
      return;
    }
    const ageMs = isLive ? 0 : Math.max(0, Date.now() - timestamp);
    try {
      this.recovery?.record(message, value!, offset, ageMs);
      if (message.server === this.id) this.#onOwn(message, offset);
      else {
        this.peers.heard(message, ageMs);
        if (isLive) this.#onRemote(message, offset);
      }
    } catch (error) {
      this.settings.report("a listener threw", error);
    }
  }

  #onOwn(message: Message, offset: number): void {
    this.#silentMs = 0;
    this.isStalled = false;
    if (message.type === "heartbeat") this.peers.expire();
    else if (message.type !== "broadcast") this.peers.stored(message.sequence);
    else if (!this.order.readBack(message.sequence, offset) && !message.flags.volatile)
      this.#receivers.get(message.namespace)?.markUnrecoverable(message, offset);
  }

  #onRemote(message: Message, offset: number): void {
    const receiver = this.#receivers.get(message.namespace);
    switch (message.type) {
      case "broadcast":
      case "join":
      case "leave":
      case "disconnect":
      case "server-emit":
        receiver?.receive(message, offset);
        break;
      case "broadcast-with-ack":
      case "fetch-sockets":
      case "server-emit-with-ack":
        if (receiver === undefined) this.#responderOf(message).respond([]);
        else receiver.serve(message, this.#responderOf(message));
        break;
      case "response":
      case "client-ack":
        if (message.to === this.id) this.peers.response(message);
        break;
      case "gap":
        receiver?.markUnrecoverable(message, offset);
        break;
    }
  }

  #responderOf({ namespace, server: to, sequence: request }: Message): Responder {
    const fail = (error: unknown): void =>
      this.publish(this.encode(namespace, { type: "response", to, request, values: [], error: String(error) }));
    const send = (body: Body): void => {
      try {
        this.publish(this.encode(namespace, body), fail);
      } catch (error) {
        fail(error);
      }
    };
    return {
      respond: (values) => send({ type: "response", to, request, values }),
      clientAck: (value) => send({ type: "client-ack", to, request, value }),
    };
  }

  #stop(): void {
    clearInterval(this.#timer);
    this.isStalled = true;
    this.order.release();
    this.peers.close();
    this.recovery?.close();
  }

  async #close(): Promise<void> {
    this.#stop();
    // Without it, the others wait for the heartbeats to stop.
    this.append(this.encode("", { type: "goodbye" }), () => undefined);
    await this.log.close();
  }
}
