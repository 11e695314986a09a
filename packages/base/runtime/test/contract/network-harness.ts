// The fixture of the network contract tests. It records stream events and checks that none fires
// inside a call or after `closed`, and that no message follows `ended`.

import { expect } from "vitest";
import type { Clock } from "../../src/clock.ts";
import type {
  IncomingStream,
  ListenOptions,
  MessageConnection,
  MessageListener,
  MessageNetwork,
  OutgoingStream,
  StreamEvents,
  StreamStatus,
} from "../../src/network.ts";
import { eventually } from "./rig.ts";

/** Two processes and the network between them. */
export interface NetworkStage {
  readonly server: MessageNetwork;
  readonly client: MessageNetwork;
  /** Where `server` may listen: `host:0`. */
  readonly listenAddress: string;
  /** @returns an address for the listener whose connections `cut` can break. */
  route(address: string): Promise<string>;
  /** Breaks every routed connection. */
  cut(): void;
  /** Breaks routed connections once `bytes` more have reached the server. */
  cutAfter(bytes: number): void;
}

export const messageBytesMax = 4_194_304;
export const methods = { call: "/varve.contract.Contract/Call", bulk: "/varve.contract.Contract/Bulk" } as const;
export const ok: StreamStatus = { status: "OK", message: "" };

/** Records the events of one end of a stream. */
export class StreamRecorder<Stream extends IncomingStream | OutgoingStream> implements StreamEvents {
  readonly messages: Uint8Array[] = [];
  status: StreamStatus | undefined;
  borrowsMessages = false;
  hasEnded = false;
  rooms = 0;
  onMessage: ((bytes: Uint8Array) => void) | undefined;
  onRoom: (() => void) | undefined;
  onEnded: (() => void) | undefined;
  readonly violations: string[] = [];
  #stream: Stream | undefined;
  #inCall = false;

  /** Obtains the stream from `call`, checking for reentrant events. */
  attach(call: () => Stream): this {
    this.#stream = this.#guard(call);
    return this;
  }

  /** Wraps every call to the stream, to detect reentrant events. */
  do<Value>(call: (stream: Stream) => Value): Value {
    return this.#guard(() => call(this.#stream as Stream));
  }

  get stream(): Stream {
    return this.#stream as Stream;
  }

  write(bytes: Uint8Array): boolean {
    return this.do((stream) => stream.write(bytes));
  }

  message(bytes: Uint8Array): void {
    this.#checkEvent("message");
    if (this.hasEnded) this.violations.push("a message came after `ended`");
    this.messages.push(bytes);
    this.onMessage?.(bytes);
  }

  room(): void {
    this.#checkEvent("room");
    this.rooms++;
    this.onRoom?.();
  }

  ended(): void {
    this.#checkEvent("ended");
    if (this.hasEnded) this.violations.push("`ended` came twice");
    this.hasEnded = true;
    this.onEnded?.();
  }

  closed(status: StreamStatus): void {
    this.#checkEvent("closed");
    this.status = status;
  }

  #checkEvent(event: string): void {
    if (this.#inCall) this.violations.push(`\`${event}\` came inside a call`);
    if (this.status !== undefined) this.violations.push(`\`${event}\` came after \`closed\``);
  }

  #guard<Value>(call: () => Value): Value {
    const before = this.#inCall;
    this.#inCall = true;
    try {
      return call();
    } finally {
      this.#inCall = before;
    }
  }
}

export type ServerEnd = StreamRecorder<IncomingStream>;
export type ClientEnd = StreamRecorder<OutgoingStream>;

/** Owns one test's listeners, connections and streams. */
export class NetworkHarness {
  readonly stage: NetworkStage;
  readonly clock: Clock;
  /** In order of acceptance. */
  readonly accepted: ServerEnd[] = [];
  readonly #ends: (ServerEnd | ClientEnd)[] = [];
  readonly #listeners: MessageListener[] = [];
  readonly #connections: MessageConnection[] = [];

  constructor(stage: NetworkStage, clock: Clock) {
    this.stage = stage;
    this.clock = clock;
  }

  /** @param onStream called for each new stream; returns a status to reject it. */
  async listen(
    onStream: (end: ServerEnd) => StreamStatus | undefined = () => undefined,
    options: Partial<ListenOptions> = {},
  ): Promise<MessageListener> {
    const listener = await this.stage.server.listen(
      {
        address: this.stage.listenAddress,
        messageBytesMax,
        streamsPerConnectionMax: 200,
        methods: Object.values(methods),
        bulkMethods: [methods.bulk],
        ...options,
      },
      (stream) => {
        const end: ServerEnd = new StreamRecorder<IncomingStream>().attach(() => stream);
        const rejection = onStream(end);
        if (rejection !== undefined) return rejection;
        this.accepted.push(end);
        this.#ends.push(end);
        return end;
      },
    );
    this.#listeners.push(listener);
    return listener;
  }

  connect(address: string, bytesMax: number = messageBytesMax): MessageConnection {
    const connection = this.stage.client.connect(address, { messageBytesMax: bytesMax });
    this.#connections.push(connection);
    return connection;
  }

  open(connection: MessageConnection, method: string = methods.call, authorization?: string): ClientEnd {
    const end: ClientEnd = new StreamRecorder<OutgoingStream>();
    this.#ends.push(end);
    return end.attach(() => connection.open(method, end, authorization));
  }

  /** Opens a stream and waits until the server accepts it. */
  async pair(
    connection: MessageConnection,
    method: string = methods.call,
  ): Promise<readonly [client: ClientEnd, server: ServerEnd]> {
    const before = this.accepted.length;
    const client = this.open(connection, method);
    await this.until("the stream is accepted", () => this.accepted.length > before);
    return [client, this.accepted[before] as ServerEnd];
  }

  until(what: string, holds: () => boolean): Promise<void> {
    return eventually(this.clock, what, holds);
  }

  /** Closes everything and asserts that no event rule was violated. */
  async finish(): Promise<void> {
    await Promise.all(this.#connections.map((connection) => connection.close()));
    await Promise.all(this.#listeners.map((listener) => listener.close(0)));
    await this.until("every stream is closed", () => this.#ends.every((end) => end.status !== undefined));
    expect(this.#ends.flatMap((end) => end.violations)).toEqual([]);
  }
}

/** Echoes every message, and finishes with OK when the client half-closes. */
export function echo(end: ServerEnd): undefined {
  end.onMessage = (bytes) => end.write(bytes);
  end.onEnded = () => end.do((stream) => stream.finish(ok));
}
