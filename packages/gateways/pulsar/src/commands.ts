// Routes the commands of a logged-in connection to their handlers, and watches its partitions' leaders.

import { FrameError } from "@varve/listener";
import type { Timer } from "@varve/runtime";
import type { CommandContext } from "./command-context.ts";
import { ConsumerCommands, missesPartitions } from "./consuming/consumer-commands.ts";
import { noTransactions, notAllowed } from "./errors.ts";
import { ProducerCommands } from "./producing/producer-commands.ts";
import { addSchema, countPartitions, getSchema, listTopics, lookUp } from "./topic-commands.ts";
import { type Command, type CommandName, commandTable } from "./wire/commands.ts";
import type { Frame } from "./wire/frames.ts";

type Handlers = { readonly [Name in CommandName]?: (command: Command<Name>, rest: Uint8Array) => void };

const namesByType = new Map(
  Object.entries(commandTable).map(([name, [type]]) => [type as number, name as CommandName]),
);
const leaderCheckMs = 500;
const movedCause = "the partition's leader has changed";

export class Commands {
  readonly #context: CommandContext;
  readonly #producing: ProducerCommands;
  readonly #consuming: ConsumerCommands;
  readonly #handlers: Handlers;
  #leaderCheck: Timer;

  constructor(context: CommandContext) {
    const { client } = context;
    const producing = new ProducerCommands(context);
    const consuming = new ConsumerCommands(context);
    const reject = (what: string) => (command: Command<"consumerStats">) =>
      client.reply("error", { ...command, ...notAllowed(`Varve does not support ${what}`).fields });
    this.#context = context;
    this.#producing = producing;
    this.#consuming = consuming;
    this.#leaderCheck = this.#scheduleLeaderCheck();
    this.#handlers = {
      ping: () => client.reply("pong", {}),
      pong() {},
      partitions: (command) => countPartitions(context, command),
      lookup: (command) => lookUp(context, command),
      listTopics: (command) => listTopics(context, command),
      getSchema: (command) => getSchema(context, command),
      addSchema: (command) => addSchema(context, command),
      producer: (command) => producing.open(command),
      send: (command, rest) => producing.send(command, rest),
      closeProducer: (command) => producing.close(command),
      subscribe: (command) => consuming.subscribe(command),
      flow: (command) => consuming.flow(command),
      ack: (command) => void consuming.acknowledge(command),
      redeliver: (command) => consuming.redeliver(command),
      seek: (command) => consuming.seek(command),
      lastMessageId: (command) => consuming.lastMessageId(command),
      unsubscribe: (command) => consuming.unsubscribe(command),
      closeConsumer: (command) => consuming.close(command),
      consumerStats: reject("consumer statistics; use varve queue describe"),
      watchTopics: reject("topic watchers"),
      newTransaction: (command) => client.reply("newTransactionResponse", { ...command, ...noTransactions().fields }),
      connectCoordinator: (command) =>
        client.reply("connectCoordinatorResponse", { ...command, ...noTransactions().fields }),
    };
  }

  get consumerCount(): number {
    return this.#consuming.consumers.size;
  }

  /**
   * Handles one command of a logged-in client.
   * @throws {FrameError}
   */
  handle({ command, rest }: Frame): void {
    const name = namesByType.get(command.type);
    const handler = name && (this.#handlers[name] as ((body: object, rest: Uint8Array) => void) | undefined);
    if (handler === undefined) throw new FrameError(`the command of type ${command.type} is not supported`);
    const body = command[name!] ?? (name === "ping" || name === "pong" ? {} : undefined);
    if (body === undefined) throw new FrameError(`the command of type ${command.type} has no body`);
    handler(body, rest);
  }

  wakeConsumers(): void {
    for (const { endpoint } of this.#consuming.consumers.all()) endpoint.wake();
  }

  /** Closes all producers and consumers, and resolves once their sends and acks are stored or have failed. */
  async close(): Promise<void> {
    this.#leaderCheck.cancel();
    this.#context.requests.abortAll();
    await Promise.all([this.#producing.producers.closeAll(), this.#consuming.consumers.closeAll()]);
    this.#context.account.close();
  }

  /**
   * Schedules a check that this node still leads the client's partitions. An idle producer or consumer makes no
   * call that would fail.
   */
  #scheduleLeaderCheck(): Timer {
    const { gateway } = this.#context.node;
    return gateway.ports.clock.setTimer(leaderCheckMs, () => {
      const [{ producers }, { consumers }] = [this.#producing, this.#consuming];
      for (const { id, partition } of producers.all()) if (!partition.isCurrent) producers.disconnect(id, movedCause);
      for (const { id, partition } of consumers.all()) {
        const { place } = partition;
        if (!partition.isCurrent) consumers.disconnect(id, movedCause);
        else if (missesPartitions(place, gateway.topicOf(place.topic)?.partitionCount ?? 0))
          consumers.disconnect(id, "the topic has got more partitions");
      }
      this.#leaderCheck = this.#scheduleLeaderCheck();
    });
  }
}
