// Serves one connection's commands for consumers and readers.

import type { Disconnect } from "../client.ts";
import type { CommandContext } from "../command-context.ts";
import { Endpoints, type Opened } from "../endpoints.ts";
import { noTransactions, notAllowed, PulsarError, pulsarErrorOf } from "../errors.ts";
import { LedPartition } from "../led-partition.ts";
import { pulsarEndpointsMax, pulsarNameLengthMax } from "../limits.ts";
import { type Place, requireAccess } from "../topics.ts";
import { type Command, subscriptionTypes } from "../wire/commands.ts";
import type { Long } from "../wire/protobuf.ts";
import { lastMessageOf } from "./last-message.ts";
import { Reader, type ReaderStart } from "./reader.ts";
import type { Receiver } from "./receiver.ts";

/** The memory of an ack that is not stored yet, and of each of its ids. */
const [ackBytes, ackedIdBytes] = [512, 64];

export class ConsumerCommands {
  readonly consumers: Endpoints<Receiver>;
  readonly #context: CommandContext;
  /** The offset of each reader's last seek, by consumer id. The reader starts there when it subscribes again. */
  readonly #sought = new Map<Long, number>();

  constructor(context: CommandContext) {
    this.#context = context;
    this.consumers = new Endpoints(context.account, (consumerId, { partition }, cause) => {
      context.logDisconnect(partition, cause);
      context.client.reply("closeConsumer", { consumerId, requestId: -1 });
    });
  }

  subscribe(command: Command<"subscribe">): void {
    const { client, requests } = this.#context;
    const { consumerId, requestId } = command;
    requests.serve(requestId, async (signal) => {
      await this.consumers.open(consumerId, (disconnect) => this.#open(command, disconnect, signal));
      this.#sought.delete(consumerId);
      client.reply("success", { requestId });
    });
  }

  flow({ consumerId, permits }: Command<"flow">): void {
    const receiver = this.consumers.get(consumerId)?.endpoint;
    receiver?.outbox.grant(permits);
    receiver?.wake();
  }

  /** Handles an ACK command. Only one with a request id gets a response. */
  async acknowledge(command: Command<"ack">): Promise<void> {
    const { client } = this.#context;
    const { consumerId, requestId, messageIds = [] } = command;
    const bytes = ackBytes + ackedIdBytes * messageIds.length;
    let failure: PulsarError | undefined;
    client.account(bytes);
    try {
      if (command.transaction !== undefined) throw noTransactions();
      await this.#require(consumerId).endpoint.acknowledge(command);
    } catch (error) {
      failure = pulsarErrorOf(error);
    }
    client.account(-bytes);
    if (requestId !== undefined) client.reply("ackResponse", { consumerId, requestId, ...failure?.fields });
  }

  redeliver({ consumerId, messageIds, epoch }: Command<"redeliver">): void {
    const opened = this.consumers.get(consumerId);
    if (opened === undefined) return;
    const { endpoint: receiver, partition } = opened;
    receiver.outbox.epoch = epoch ?? receiver.outbox.epoch;
    receiver.redeliver(messageIds && partition.messageIds.deliveredOffsetsOf(messageIds));
  }

  seek({ consumerId, requestId, messageId, timeMs }: Command<"seek">): void {
    const { client, requests } = this.#context;
    requests.serve(requestId, async (signal) => {
      const { endpoint, partition } = this.#require(consumerId);
      let offset: number;
      if (messageId !== undefined) {
        const ids = partition.messageIds;
        const wanted = endpoint.readerStart === undefined ? ids.offsetOf(messageId) : ids.entryOffsetOf(messageId);
        offset = Math.min(wanted, await partition.end(signal));
      } else if (timeMs !== undefined) offset = await partition.offsetAtTime(timeMs, signal);
      else throw notAllowed("a seek needs a message id or a time");
      await endpoint.seek(offset, signal);
      client.reply("success", { requestId });
    });
  }

  lastMessageId({ consumerId, requestId }: Command<"lastMessageId">): void {
    const { client, requests } = this.#context;
    requests.serve(requestId, async (signal) => {
      const { endpoint, partition } = this.#require(consumerId);
      requireAccess(client.caller, "read", partition.place);
      const { last, acknowledgedUpTo } = await lastMessageOf(partition, endpoint.readerStart, signal);
      const ids = { last: { ...last, partition: partition.place.partition }, acknowledgedUpTo };
      client.reply("lastMessageIdResponse", { requestId, ...ids });
    });
  }

  unsubscribe({ consumerId, requestId, isForced = false }: Command<"unsubscribe">): void {
    const { client, requests } = this.#context;
    requests.serve(requestId, async (signal) => {
      const { endpoint } = this.#require(consumerId);
      await endpoint.unsubscribe(isForced, signal);
      if (this.consumers.get(consumerId)?.endpoint === endpoint) await this.consumers.close(consumerId);
      client.reply("success", { requestId });
    });
  }

  close({ consumerId, requestId }: Command<"closeConsumer">): void {
    const { client, requests } = this.#context;
    this.#sought.delete(consumerId);
    requests.serve(requestId, async () => {
      await this.consumers.close(consumerId);
      client.reply("success", { requestId });
    });
  }

  #require(consumerId: Long): Opened<Receiver> {
    const opened = this.consumers.get(consumerId);
    if (opened === undefined) throw new PulsarError("ConsumerNotFound", "the consumer is not connected");
    return opened;
  }

  async #open(command: Command<"subscribe">, disconnect: Disconnect, signal: AbortSignal): Promise<Opened<Receiver>> {
    const { node, client } = this.#context;
    const { consumerId, name = "", isDurable = true } = command;
    const type = subscriptionTypes[command.type];
    if (type === undefined) throw notAllowed(`the subscription type ${command.type} is unknown`);
    if (name.length > pulsarNameLengthMax)
      throw notAllowed(`a consumer's name has at most ${pulsarNameLengthMax} characters`);
    if (!isDurable && (type !== "Exclusive" || command.keySharing !== undefined))
      throw notAllowed("a reader or a non-durable subscription must be Exclusive, without key hash ranges");
    const ignored = {
      readCompacted: command.readsCompacted,
      replicateSubscriptionState: command.isReplicated,
      subscriptionProperties: command.subscriptionProperties,
    };
    for (const [option, value] of Object.entries(ignored))
      if (value) node.gateway.ignoredOptions.warn("pulsar", "consumer option", option);
    const topicName = node.topics.resolve(command.topic);
    requireAccess(client.caller, "read", topicName);
    const place = await node.topics.open(client.caller, topicName, command.mayCreateTopic ?? true, signal);
    if (missesPartitions(place, place.partitionCount))
      throw notAllowed(`topic ${place.topic} has ${place.partitionCount} partitions now; create the consumer again`);
    const partition = new LedPartition(node.gateway, node.broker, place);
    await node.schemas.check(place, command.schema, signal);
    const request = { client, partition, command, type, disconnect };
    if (isDurable) return { endpoint: await node.subscriptions.subscribe(request, signal), partition };
    const sought = (offset: number) => this.#sought.size < pulsarEndpointsMax && this.#sought.set(consumerId, offset);
    const start = await this.#startOf(command, partition, signal);
    return { endpoint: new Reader({ ...request, start, sought }), partition };
  }

  async #startOf(command: Command<"subscribe">, partition: LedPartition, signal: AbortSignal): Promise<ReaderStart> {
    const { consumerId, start, rollbackSeconds = 0, isFromEarliest } = command;
    const nowMs = partition.gateway.ports.clock.wallMs();
    let offset = this.#sought.get(consumerId);
    if (rollbackSeconds > 0) offset ??= await partition.offsetAtTime(nowMs - 1_000 * rollbackSeconds, signal);
    if (offset !== undefined) return { entry: offset, message: offset };
    const end = await partition.end(signal);
    if (start === undefined) return isFromEarliest ? { entry: 0, message: 0 } : { entry: end, message: end };
    const ids = partition.messageIds;
    return { entry: Math.min(ids.entryOffsetOf(start), end), message: Math.min(ids.offsetOf(start), end) };
  }
}

/** Whether a client treats a topic with several partitions as unpartitioned, and so would never read the added ones. */
export function missesPartitions({ partition }: Place, partitionCount: number): boolean {
  return partition === undefined && partitionCount > 1;
}
