// One STOMP connection: its handshake, its output, and how it ends.

import { SubscriptionAccount } from "@varve/gateway";
import { awaitAcks, type HostSession } from "@varve/gateway-exchanges";
import { type CloseReason, type Connection, type ConnectionHandler, FrameError } from "@varve/listener";
import { ClusterError, encodeUtf8, InvariantError, toHex } from "@varve/model";
import type { StompNode } from "./client.ts";
import { encodeFrame, expressible, type Frame, FrameParser, skipLineEnds, trimmed } from "./codec.ts";
import { Commands } from "./commands.ts";
import { closingError, invalidFrame, StompError, stompErrorOf } from "./errors.ts";
import { type Handshake, parseConnect, versions } from "./handshake.ts";
import { Heartbeat } from "./heartbeat.ts";
import { warnOfIgnoredHeaders } from "./ignored-headers.ts";
import { stompConnectMsMax, stompHeadBytesMax } from "./limits.ts";
import { type StepOwner, Steps } from "./steps.ts";

/** The number of the client's heart-beat intervals without any input after which its connection counts as dead. */
const silentIntervalsMax = 2;

export class StompSession implements ConnectionHandler, StepOwner {
  readonly #node: StompNode;
  readonly #connection: Connection;
  readonly #parser: FrameParser;
  readonly #steps: Steps;
  #host: HostSession | undefined;
  #commands: Commands | undefined;
  #heartbeat: Heartbeat | undefined;
  #closing: Promise<void> | undefined;
  /**
   * The connection's state. "draining" waits for acks, and handles the input that has arrived. "ending" handles no
   * more.
   */
  #state: "open" | "draining" | "ending" = "open";
  #awaitsAcks = false;
  #isBehind = false;
  /** Whether `receive` will be called again without further input. */
  #hasWaitingInput = false;

  constructor(node: StompNode, connection: Connection) {
    this.#node = node;
    this.#connection = connection;
    this.#parser = new FrameParser(node.exchanges.messageBytesMax);
    this.#steps = new Steps(connection, this);
    connection.limitFrames(node.exchanges.messageBytesMax + stompHeadBytesMax + 1);
    connection.setIdleTimeout(stompConnectMsMax, { isHandshake: true });
  }

  get takesMessages(): boolean {
    return this.#state === "open" && !this.#isBehind;
  }

  arrived(): void {
    this.#hasWaitingInput = true;
  }

  receive(bytes: Uint8Array): number {
    const connection = this.#connection;
    this.#hasWaitingInput = true;
    let at = skipLineEnds(bytes, 0);
    while (at < bytes.length && !connection.isHeld && !this.#isEnding) {
      let receipt: string | undefined;
      try {
        const frame = this.#parser.parse(bytes, at);
        if (frame === undefined) {
          connection.expect(this.#parser.frameBytes);
          break;
        }
        at = skipLineEnds(bytes, at + this.#parser.frameBytes);
        receipt = frame.headers.get("receipt");
        this.#handle(frame, receipt);
      } catch (error) {
        if (stompErrorOf(error) === undefined || (error instanceof FrameError && this.#steps.isEmpty)) throw error;
        this.#steps.add(receipt)(error);
      }
    }
    this.#hasWaitingInput = connection.isHeld && at < bytes.length;
    if (this.#steps.isEmpty) this.idle();
    return this.#isEnding ? bytes.length : at;
  }

  writable(): void {
    this.#isBehind = false;
    this.#commands?.subscriptions.wakeAll();
  }

  inputEnded(): void {
    this.#disconnect(undefined);
  }

  drain(): void {
    if (this.#state === "open") this.#state = "draining";
    this.#awaitsAcks = true;
    const hasUnacked = () => this.#state === "draining" && this.#host?.hasUnsettled === true;
    void awaitAcks(this.#node.ports.clock, hasUnacked).then(() => {
      this.#awaitsAcks = false;
      if (this.#steps.isEmpty) this.idle();
    });
  }

  closing(reason: CloseReason): void {
    this.#sendError(closingError(reason), undefined);
  }

  closed(): void {
    this.#state = "ending";
    this.#heartbeat?.stop();
    // A client may send and leave without waiting, so its frames are finished first.
    if (this.#steps.isEmpty || this.#steps.hasFailed) void this.#closeHost();
  }

  send(frame: Uint8Array): void {
    if (this.#heartbeat !== undefined) this.#heartbeat.hasSent = true;
    if (!this.#connection.send(frame)) this.#isBehind = true;
  }

  receipt(id: string): void {
    this.send(encodeFrame("RECEIPT", [["receipt-id", id]], this.#parser.version));
  }

  failLater(error: unknown): void {
    if (!this.#isEnding) this.#steps.add(undefined)(error);
  }

  fail(thrown: unknown, receipt: string | undefined): void {
    if (thrown instanceof InvariantError) throw thrown;
    let error = stompErrorOf(thrown);
    if (error === undefined) {
      this.#node.ports.logger.error("a STOMP frame failed", { error: thrown as Error });
      error = closingError({ kind: "internal", message: "internal error; see the node's log" });
    }
    this.#sendError(error, receipt);
    this.#connection.close(error.message, error.closeLabel);
    void this.#closeHost();
  }

  idle(): void {
    if (this.#state === "open") this.#commands?.subscriptions.wakeStarted();
    else if (this.#state === "ending") {
      this.#connection.close();
      void this.#closeHost();
    } else if (!this.#hasWaitingInput && !this.#awaitsAcks) {
      this.#state = "ending";
      this.closing({ kind: "shutdown", message: "this node is shutting down; connect to another" });
      this.#connection.close();
    }
  }

  get #isEnding(): boolean {
    return this.#state === "ending" || this.#steps.hasFailed;
  }

  #handle(frame: Frame, receipt: string | undefined): void {
    const { command, headers } = frame;
    if (command === "CONNECT" || command === "STOMP") {
      if (this.#commands !== undefined) throw invalidFrame("the connection has sent CONNECT already");
      const connect = headers.has("accept-version") ? frame : trimmed(frame);
      const handshake = parseConnect(connect.headers);
      this.#steps.alone(undefined, async () => {
        await this.#connect(handshake);
        if (this.#commands !== undefined) warnOfIgnoredHeaders(this.#node, connect);
      });
    } else if (command === "DISCONNECT") this.#disconnect(receipt);
    else if (this.#commands === undefined) throw invalidFrame(`${command} came before CONNECT`);
    else this.#commands.handle(this.#parser.version === "1.0" ? trimmed(frame) : frame, receipt);
  }

  async #connect({ version, sendMs, receiveMs, credentials, clientId, host: hostName }: Handshake): Promise<void> {
    const node = this.#node;
    const connection = this.#connection;
    this.#parser.version = version;
    connection.labels.clientId = clientId;
    const session = await connection.login(credentials).catch((error) => {
      const isRejected = error instanceof ClusterError && error.code !== "BROKER_NOT_AVAILABLE";
      throw isRejected ? new StompError("Bad CONNECT", error.message) : error;
    });
    const caller = { protocol: "stomp", session, clientId } as const;
    const virtualHost = await node.hostHeaders.virtualHostOf(caller, hostName, connection.serverName);
    const host = await node.exchanges.open(caller, virtualHost, {
      hold: () => connection.hold(),
      lost: (error) => this.fail(error, undefined),
    });
    const id = toHex(node.ports.entropy.bytes(10));
    const account = new SubscriptionAccount(node.subscriptionMemory, session.principal);
    const steps = this.#steps;
    this.#host = host;
    this.#commands = new Commands({ node, connection, caller, host, account, steps, version, id, output: this });
    if (connection.isClosed) return;
    const headers = { version, "heart-beat": `${sendMs},${receiveMs}`, session: id, server: node.server };
    this.send(encodeFrame("CONNECTED", Object.entries(headers), "1.0"));
    connection.setIdleTimeout(receiveMs * silentIntervalsMax);
    if (sendMs > 0) this.#heartbeat = new Heartbeat(node.ports.clock, connection, sendMs);
  }

  /** Handles DISCONNECT. The receipt follows once the connection's messages are back in their queues. */
  #disconnect(receipt: string | undefined): void {
    this.#state = "ending";
    this.#steps.alone(receipt, () => this.#closeHost());
  }

  #closeHost(): Promise<void> | undefined {
    this.#closing ??= this.#commands?.close();
    return this.#closing;
  }

  #sendError({ summary, message }: StompError, receipt: string | undefined): void {
    const { version } = this.#parser;
    const headers = new Map([
      ["message", summary],
      ["content-type", "text/plain"],
    ]);
    if (receipt !== undefined) headers.set("receipt-id", expressible(receipt, version));
    if (this.#commands === undefined) headers.set("version", versions.toReversed().join(","));
    this.send(encodeFrame("ERROR", headers, version, encodeUtf8(message)));
  }
}
