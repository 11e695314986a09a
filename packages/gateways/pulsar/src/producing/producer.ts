// One producer on one partition: checks its sends, drops duplicates if the topic asks for that, and responds in
// order once they are committed.

import { type FairPool, quotaRecheckMs } from "@varve/gateway";
import { ClusterError, failureOf, jobDelayMsMax } from "@varve/model";
import { BatchBuilder, batchHeaderBytes, RecordRules } from "@varve/record";
import { release, slabs, sleep, turn } from "@varve/runtime";
import type { Client, Disconnect, Endpoint } from "../client.ts";
import { noTransactions, notAllowed, PulsarError, pulsarErrorOf } from "../errors.ts";
import type { LedPartition } from "../led-partition.ts";
import { pulsarBatchBytesMax, pulsarMessageBytesMax } from "../limits.ts";
import { isOpaque, type NewRecord, recordsOf } from "../mapping/incoming.ts";
import { noMessageId } from "../mapping/message-ids.ts";
import { requireAccess } from "../topics.ts";
import type { Command } from "../wire/commands.ts";
import { decodeEntry, type Entry } from "../wire/frames.ts";
import type { Long } from "../wire/protobuf.ts";
import type { ProducerLog } from "./producer-log.ts";
import { SequenceIds, type SequenceIdsOptions } from "./sequence-ids.ts";

export interface ProducerOptions extends SequenceIdsOptions {
  readonly client: Client;
  readonly partition: LedPartition;
  readonly log: ProducerLog;
  readonly name: Uint8Array;
  /** The node's memory for the unacknowledged sends of all producers. */
  readonly memory: FairPool;
  readonly disconnect: Disconnect;
  readonly closed: () => void;
  readonly countDuplicates: (messages: number) => void;
}

interface Send {
  readonly command: Command<"send">;
  /** The records to write for this send. Empty for a duplicate, or with an error. */
  readonly records: readonly NewRecord[];
  readonly timestamp: number;
  /** The size of the send's records in a batch. */
  readonly bytes: number;
  /** The bytes to charge to the produce quota, even if the send is not stored. */
  readonly quotaBytes: number;
  readonly memoryBytes: number;
  readonly error?: PulsarError;
}

/** The estimated heap of the objects around the bytes of a send, and of a record. */
const objectBytes = 384;
/**
 * The largest entry that is stored without being decoded. A consumer gets it as it is, in a frame with a somewhat
 * longer head.
 */
const opaqueBytesMax = pulsarMessageBytesMax + 2_048;

const incompleteMax = 100;
/**
 * The number of messages from which their receipts are written at once, instead of at the end of the event loop
 * turn. The client can then send more while the node delivers these.
 */
const flushedReceiptsMin = 64;

export class Producer implements Endpoint {
  readonly epoch: number;
  readonly disconnect: Disconnect;
  readonly #options: ProducerOptions;
  readonly #sequenceIds: SequenceIds;
  /**
   * The chunked messages that had a chunk rejected and whose last chunk is yet to come, with the error, by
   * sequence id.
   */
  readonly #incomplete = new Map<Long, PulsarError>();
  #waiting: Send[] = [];
  #writing: Promise<void> | undefined;
  isClosed = false;

  constructor(options: ProducerOptions) {
    const { epoch, disconnect } = options;
    this.#options = options;
    this.epoch = epoch;
    this.disconnect = disconnect;
    this.#sequenceIds = new SequenceIds(options);
  }

  /** The last sequence id of this producer name, or -1 if it has stored no message. */
  get lastSequenceId(): Long {
    return this.#sequenceIds.last;
  }

  /**
   * Handles a SEND command.
   * @throws {FrameError}
   */
  send(command: Command<"send">, rest: Uint8Array): void {
    if (this.isClosed) return;
    const { client, partition, memory } = this.#options;
    const entry = decodeEntry(rest, partition.gateway.ports.compression);
    if (entry === undefined) {
      // The client sends it again. A later message that was stored first would make it a duplicate.
      this.#respond(command, -1, new PulsarError("ChecksumError", "the checksum does not match"));
      return this.disconnect("a checksum does not match");
    }
    try {
      requireAccess(client.caller, "write", partition.place);
      const send = this.#check(command, entry, rest.length);
      memory.take(client.holder, send.memoryBytes);
      client.account(send.memoryBytes);
      const numbered = { first: command.sequenceId, highest: highestOf(command), count: send.records.length };
      if (numbered.count > 0) this.#sequenceIds.accept(numbered, entry.metadata);
      this.#waiting.push(send);
      this.#writing ??= this.#writeAll();
    } catch (error) {
      this.disconnect(failureOf(error).message);
    }
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await this.#writing;
    this.#options.closed();
  }

  /**
   * Validates a send, and then checks whether it is a duplicate. In this order, a rejected message that is sent
   * again never gets a duplicate's receipt.
   */
  #check(command: Command<"send">, entry: Entry, frameBytes: number): Send {
    const { partition, name } = this.#options;
    const { gateway, place } = partition;
    const { clock, compression } = gateway.ports;
    const { config } = gateway.topicOf(place.topic) ?? place;
    const { publishTime: timestamp, deliverAt = 0 } = entry.metadata;
    const empty = {
      command,
      records: [],
      timestamp,
      bytes: 0,
      quotaBytes: frameBytes,
      memoryBytes: objectBytes + frameBytes,
    };
    const { chunkIndex = 0, chunkCount = 1 } = entry.metadata;
    const earlierError = chunkIndex > 0 ? this.#incomplete.get(command.sequenceId) : undefined;
    if (chunkCount > 1) this.#incomplete.delete(command.sequenceId);
    try {
      // Clients report only the last chunk's response, so a receipt for it would confirm an incomplete message.
      if (earlierError !== undefined) throw earlierError;
      if (command.transaction !== undefined) throw noTransactions();
      if (!Number.isSafeInteger(timestamp) || timestamp < 0) throw notAllowed("the publish time is out of range");
      if (deliverAt - timestamp > jobDelayMsMax) throw notAllowed(`a delay may last at most ${jobDelayMsMax} ms`);
      if (isOpaque(entry.metadata) && frameBytes > opaqueBytesMax)
        throw notAllowed(`a chunk or an encrypted message may have at most ${pulsarMessageBytesMax} bytes`);
      const { sequenceId } = command;
      this.#sequenceIds.observe(sequenceId);
      const isUnordered = this.#sequenceIds.isUnordered || undefined;
      const origin = { producerName: name, sequenceId, highestSequenceId: highestOf(command), isUnordered };
      const { records, bytes } = recordsOf(entry, origin, this.#batchBytesMax, compression);
      const { key } = records.find((record) => record.key === null) ?? { key: "" };
      const problem = new RecordRules(config, () => clock.wallMs()).check({ key, timestamp });
      if (problem !== undefined) throw notAllowed(`topic ${place.topic} cannot store the message: ${problem.message}`);
      if (config["pulsar.deduplication.enable"] && this.#sequenceIds.isDuplicate(sequenceId, entry.metadata)) {
        this.#options.countDuplicates(records.length);
        return { ...empty, quotaBytes: bytes };
      }
      return {
        command,
        records,
        timestamp,
        bytes,
        quotaBytes: bytes,
        memoryBytes: bytes + objectBytes * (1 + records.length),
      };
    } catch (cause) {
      const error = pulsarErrorOf(cause);
      if (chunkIndex + 1 < chunkCount && this.#incomplete.set(command.sequenceId, error).size > incompleteMax)
        this.#incomplete.delete(this.#incomplete.keys().next().value!);
      return { ...empty, error };
    }
  }

  get #batchBytesMax(): number {
    const { gateway, place } = this.#options.partition;
    const { config } = gateway.topicOf(place.topic) ?? place;
    return Math.min(config["max.message.bytes"], config["segment.bytes"], pulsarBatchBytesMax);
  }

  /** Writes the waiting sends. Those that arrive during one write share the next. */
  async #writeAll(): Promise<void> {
    const { client, partition } = this.#options;
    const { clock } = partition.gateway.ports;
    const quota = client.caller.session.quotasOf("").produceQuota;
    await turn(clock);
    while (this.#waiting.length > 0) {
      const delayMs = quota.delayMs();
      if (delayMs > 0) {
        if (this.isClosed) break;
        await sleep(clock, Math.min(delayMs, quotaRecheckMs));
        continue;
      }
      const sends = this.#takeBatch();
      quota.charge(sends.reduce((sum, { quotaBytes }) => sum + quotaBytes, 0));
      try {
        await this.#write(sends);
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        // The client sends them all again, and learns from the log which were stored.
        this.isClosed = true;
        this.disconnect(error.message);
        break;
      } finally {
        this.#release(sends);
      }
    }
    this.#release(this.#waiting.splice(0));
    this.#writing = undefined;
  }

  #takeBatch(): Send[] {
    let capacity = this.#batchBytesMax - batchHeaderBytes;
    const count = this.#waiting.findIndex(({ bytes }, at) => {
      capacity -= bytes;
      return capacity < 0 && at > 0;
    });
    return this.#waiting.splice(0, count < 0 ? this.#waiting.length : count);
  }

  async #write(sends: readonly Send[]): Promise<void> {
    const { client, partition, log } = this.#options;
    const limits = { bytesTarget: pulsarBatchBytesMax, bytesMax: pulsarBatchBytesMax };
    const builder = new BatchBuilder(limits, partition.gateway.ports.compression);
    const buffer = slabs.take(sends.reduce((sum, { bytes }) => sum + bytes, batchHeaderBytes));
    builder.provide(buffer);
    for (const { records, timestamp } of sends)
      for (const { key, value, headers } of records) builder.append(timestamp, key, value, headers);
    const { recordCount } = builder;
    let offset = recordCount === 0 ? 0 : await log.append(builder);
    release(buffer);
    for (const { command, records, error } of sends) {
      this.#respond(command, records.length === 0 ? -1 : offset, error);
      offset += records.length;
    }
    if (recordCount >= flushedReceiptsMin) client.flush();
  }

  #respond({ producerId, sequenceId, highestSequenceId }: Command<"send">, offset: number, error?: PulsarError): void {
    const { client, partition } = this.#options;
    if (error !== undefined)
      return client.reply("sendError", { producerId, sequenceId, ...client.dialect.ofSend(error).fields });
    const messageId = offset < 0 ? noMessageId : partition.messageIds.idOf(offset);
    client.reply("sendReceipt", { producerId, sequenceId, messageId, highestSequenceId });
  }

  #release(sends: readonly Send[]): void {
    const { client, memory } = this.#options;
    const bytes = sends.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
    memory.release(client.holder, bytes);
    client.account(-bytes);
  }
}

function highestOf({ sequenceId, highestSequenceId = 0 }: Command<"send">): Long {
  return highestSequenceId > sequenceId ? highestSequenceId : sequenceId;
}
