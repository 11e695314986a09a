// One channel: runs its commands in order, and closes it. Commands that arrive while a slow one
// runs wait in the channel's backlog, so the connection's other channels go on.

import type { AcknowledgeType } from "@varve/gateway";
import { TimeSlicer } from "@varve/runtime";
import { Assembly, bufferedBytesOf, detached } from "./assembly.ts";
import { Consuming } from "./consuming.ts";
import type { ConnectionContext, FailChannel } from "./context.ts";
import { Declarations } from "./declarations.ts";
import { Deliveries } from "./deliveries.ts";
import { AmqpError, preconditionFailed } from "./errors.ts";
import { commandOverheadBytes } from "./limits.ts";
import type { Publication } from "./mapping.ts";
import { type Fields, type Method, type MethodName, methodId, readMethod } from "./methods.ts";
import { Publishing } from "./publishing.ts";
import { tableOverheadBytes } from "./tables.ts";
import { frameTypes, type Reader } from "./wire.ts";

type Command = Publication | Method<Exclude<MethodName, "basic.publish">>;

const connectionClassId = 10;
const publishId = methodId("basic.publish");
const closeId = methodId("channel.close");
const closeOkId = methodId("channel.close-ok");

export class Channel {
  readonly #context: ConnectionContext;
  readonly #number: number;
  readonly #assembly: Assembly;
  readonly #publishing: Publishing;
  readonly #deliveries: Deliveries;
  readonly #consuming: Consuming;
  readonly #declarations: Declarations;
  readonly #backlog: { readonly command: Command; readonly bytes: number }[] = [];
  /** Resolves once the current slow command and those queued behind it are done. Never rejects. */
  #running: Promise<void> | undefined;
  #ending: Promise<void> | undefined;
  #failure: Fields<"channel.close"> | undefined;
  /**
   * The channel error that a newly received frame has caused, as the fields of `channel.close`. Unlike `#failure`,
   * it lets the commands that arrived earlier run.
   */
  #inputFailure: Fields<"channel.close"> | undefined;
  #hasSentClose = false;
  #hasReceivedClose = false;

  constructor(context: ConnectionContext, number: number) {
    this.#context = context;
    this.#number = number;
    this.#assembly = new Assembly(context.buffers, context.messageBytesMax);
    this.#publishing = new Publishing(context, number, this.#fail);
    this.#deliveries = new Deliveries(context.host);
    this.#consuming = new Consuming(context, number, this.#deliveries, this.#fail);
    this.#declarations = new Declarations(context, number);
  }

  get hasUnacked(): boolean {
    return this.#deliveries.size > 0;
  }

  /**
   * Handles one frame of this channel.
   * @param nextBodyBytes see `Assembly.header`.
   */
  receive(type: number, reader: Reader, nextBodyBytes: number): void {
    let id = publishId;
    try {
      if (type === frameTypes.method) id = reader.uint32();
      if (this.#ending !== undefined) return this.#receiveWhileClosing(id);
      const assembly = this.#assembly;
      const frameBytes = reader.remaining;
      let command: Command | undefined;
      if (type === frameTypes.header) command = assembly.header(reader, nextBodyBytes);
      else if (type === frameTypes.body) command = assembly.body(reader.view(frameBytes));
      else if (assembly.expects !== "method") throw assembly.unexpected("method");
      else if (id === publishId) assembly.start(reader);
      else if (id === closeId) this.#receiveWhileClosing(id);
      else if (id >>> 16 === connectionClassId)
        throw new AmqpError("COMMAND_INVALID", "a method of the class 'connection' belongs on channel 0");
      else command = readMethod(id, reader) as Command;
      if (command !== undefined) this.#submit(command, frameBytes);
    } catch (thrown) {
      const error = this.#context.explain(thrown);
      if (error.closesConnection) return this.#fail(error, id);
      this.#inputFailure = closeFieldsOf(error, id);
      void this.end();
    }
  }

  /** Resumes deliveries, after the client has caught up with reading. */
  wake(): void {
    this.#consuming.wake();
  }

  stopDeliveries(): void {
    this.#consuming.stop();
  }

  /**
   * Stops accepting commands. Resolves once the earlier ones are done and durable, and the unacked messages are
   * back in their queues. Idempotent, and never rejects.
   */
  end(): Promise<void> {
    this.#ending ??= this.#end();
    return this.#ending;
  }

  async #end(): Promise<void> {
    this.#assembly.discard();
    this.#consuming.stop();
    await this.#running;
    await this.#publishing.whenIdle();
    this.#publishing.rollback();
    this.#deliveries.rollback();
    const cancelled = this.#consuming.cancelAll();
    this.#deliveries.abandon();
    await Promise.all([cancelled, this.#deliveries.whenStored()]);
    const { output } = this.#context;
    const failure = this.#failure ?? this.#inputFailure;
    if (failure !== undefined) output.method(this.#number, "channel.close", failure);
    this.#hasSentClose = true;
    if (this.#hasReceivedClose) this.#confirmClose();
  }

  #receiveWhileClosing(id: number): void {
    if (id === closeOkId && this.#hasSentClose) this.#context.channelClosed(this.#number);
    if (id !== closeId) return;
    this.#hasReceivedClose = true;
    if (this.#hasSentClose) this.#confirmClose();
    else void this.end();
  }

  #confirmClose(): void {
    this.#context.output.method(this.#number, "channel.close-ok", {});
    this.#context.channelClosed(this.#number);
  }

  readonly #fail: FailChannel = (thrown, failedMethod) => {
    const error = this.#context.explain(thrown);
    for (const { bytes } of this.#backlog.splice(0)) this.#context.buffers.releaseBacklog(bytes);
    this.#failure ??= closeFieldsOf(error, failedMethod);
    if (error.closesConnection) this.#context.fail(error, failedMethod);
    void this.end();
  };

  #submit(command: Command, frameBytes: number): void {
    const { buffers } = this.#context;
    if (this.#running !== undefined) {
      const isMessage = command.name === "basic.publish";
      const bytes = isMessage ? bufferedBytesOf(command) : frameBytes + commandOverheadBytes + argumentBytesOf(command);
      buffers.takeBacklog(bytes);
      this.#backlog.push({ command: isMessage ? detached(command) : command, bytes });
      return;
    }
    const slow = this.#run(command);
    if (slow !== undefined) this.#running = this.#runBacklog(slow, command);
  }

  async #runBacklog(slow: Promise<void>, first: Command): Promise<void> {
    let command = first;
    try {
      await slow;
      const slicer = new TimeSlicer(this.#context.clock);
      for (let next = this.#backlog.shift(); next !== undefined; next = this.#backlog.shift()) {
        this.#context.buffers.releaseBacklog(next.bytes);
        command = next.command;
        const running = this.#run(command);
        if (running !== undefined) await running;
        // A command of a few bytes, such as a rollback, can visit every unacked message.
        if (this.#backlog.length > 0 && slicer.shouldYield) await slicer.yieldNow();
      }
    } catch (error) {
      this.#fail(error, methodId(command.name));
    }
    this.#running = undefined;
  }

  /**
   * Runs one command.
   * @returns a promise if later commands must wait for it.
   */
  #run(command: Command): Promise<void> | void {
    switch (command.name) {
      case "basic.publish":
        return this.#publishing.publish(command, this.#consuming.replyAddress);
      case "basic.ack":
        return this.#settle(command.deliveryTag, command.multiple, "accept");
      case "basic.nack":
        return this.#settle(command.deliveryTag, command.multiple, command.requeue ? "release" : "reject");
      case "basic.reject":
        return this.#settle(command.deliveryTag, false, command.requeue ? "release" : "reject");
      case "basic.qos":
        this.#consuming.setPrefetch(command);
        return this.#reply("basic.qos-ok", {});
      case "channel.flow":
        this.#consuming.setFlow(command.active);
        return this.#reply("channel.flow-ok", command);
      case "access.request":
        return this.#reply("access.request-ok", { ticket: 1 });
      case "basic.cancel":
        return this.#consuming.cancel(command.consumerTag).then(() => {
          if (!command.noWait) this.#reply("basic.cancel-ok", command);
        });
      // Some clients respond to a cancel notice.
      case "basic.cancel-ok":
      case "channel.close-ok":
        return;
      case "channel.open":
        throw new AmqpError("CHANNEL_ERROR", "second 'channel.open' seen");
      default:
        return this.#runAfterWrites(command);
    }
  }

  /** Runs a command that must see the effects of the channel's earlier messages and acks. */
  async #runAfterWrites(command: Command): Promise<void> {
    const { buffers } = this.#context;
    const bytes = argumentBytesOf(command);
    if (bytes > 0) buffers.take(bytes);
    try {
      await Promise.all([this.#publishing.whenIdle(), this.#deliveries.whenStored()]);
      if (this.#failure === undefined) await this.#runSlow(command);
    } finally {
      buffers.release(bytes);
    }
  }

  async #runSlow(command: Command): Promise<void> {
    switch (command.name) {
      case "basic.consume":
        return this.#consuming.consume(this.#declarations.queueNamed(command.queue), command);
      case "basic.get":
        return this.#consuming.get(this.#declarations.queueNamed(command.queue), !command.noAck);
      case "basic.recover":
      case "basic.recover-async":
        if (!command.requeue) throw new AmqpError("NOT_IMPLEMENTED", "requeue=false");
        this.#deliveries.settle(0, true, "release", false);
        if (command.name === "basic.recover") this.#reply("basic.recover-ok", {});
        return this.#consuming.wake();
      case "confirm.select":
        this.#publishing.select("confirm");
        return command.noWait ? undefined : this.#reply("confirm.select-ok", {});
      case "tx.select":
        this.#publishing.select("tx");
        return this.#reply("tx.select-ok", {});
      case "tx.commit":
        this.#checkTransactional();
        // Messages first: a failure in between repeats work, but loses none.
        await this.#publishing.commit();
        await this.#deliveries.commit();
        this.#reply("tx.commit-ok", {});
        return this.#consuming.wake();
      case "tx.rollback":
        this.#checkTransactional();
        this.#publishing.rollback();
        this.#deliveries.rollback();
        return this.#reply("tx.rollback-ok", {});
      case "exchange.declare":
      case "exchange.delete":
      case "exchange.bind":
      case "exchange.unbind":
      case "queue.declare":
      case "queue.delete":
      case "queue.purge":
      case "queue.bind":
      case "queue.unbind":
        return this.#declarations.run(command);
      default:
        throw new AmqpError("COMMAND_INVALID", `a client cannot send '${command.name}' on a channel`);
    }
  }

  #settle(tag: number, multiple: boolean, ackType: AcknowledgeType): void {
    this.#deliveries.settle(tag, multiple, ackType, this.#publishing.isTransactional);
    this.#consuming.wake();
  }

  #checkTransactional(): void {
    if (!this.#publishing.isTransactional) throw preconditionFailed("channel is not transactional");
  }

  #reply<Name extends MethodName>(name: Name, fields: Fields<Name>): void {
    this.#context.output.method(this.#number, name, fields);
  }
}

function closeFieldsOf({ replyCode, message }: AmqpError, failedMethod: number): Fields<"channel.close"> {
  return { replyCode, replyText: message, failedMethod };
}

function argumentBytesOf(command: Command): number {
  return "arguments" in command ? tableOverheadBytes(command.arguments) : 0;
}
