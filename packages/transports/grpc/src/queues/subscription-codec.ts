// The messages of a Subscribe stream. The embedded ones are those of the unary calls.

import type { AcknowledgeRequest, AcquiredJobs, AcquireRequest, HoldRequest, Outcome } from "@varve/api";
import type { OutgoingMessage } from "@varve/runtime";
import { invalidRequest } from "../admin/values.ts";
import { adminRequestBytesMax, entriesMax, heldNumbersMax } from "../limits.ts";
import { queueOperations } from "../operations/queues.ts";
import { WireReader } from "../wire/wire-reader.ts";
import { type EncodedMessage, WireWriter } from "../wire/wire-writer.ts";
import { writeAcquireResponse } from "./acquire-response.ts";

const tags = {
  correlation: 0x08,
  terms: 0x12,
  credit: 0x1a,
  acknowledge: 0x22,
  hold: 0x2a,
  interrupt: 0x30,
  onlyReturns: 0x38,
};
const creditTags = { maxRecords: 0x08, maxBytes: 0x10, mayWait: 0x18 };
const holdTags = { generation: 0x08, received: 0x12, ranges: 0x0a };
const responseTags = { correlation: 0x08, acquired: 0x12, done: 0x1a };

export type Credit = Pick<AcquireRequest, "maxRecords" | "maxBytes" | "maxWaitMs">;
export type Hold = Pick<HoldRequest, "generation" | "received" | "onlyReturns">;

export interface SubscriptionRequest {
  correlation: number;
  /**
   * The stream's new acquire parameters. Like the fields `acknowledge` and `hold`, they are still encoded, so that
   * an invalid value fails only this request.
   */
  terms: Uint8Array | undefined;
  credit: Credit | undefined;
  acknowledge: Uint8Array | undefined;
  hold: Uint8Array | undefined;
  onlyReturns: boolean;
  interrupt: boolean;
}

const emptyResult = Uint8Array.of(0x0a, 0);
export const interruptRequest: Uint8Array = Uint8Array.of(tags.interrupt, 1);

/**
 * Encodes a request for more jobs.
 * @param terms the acquire parameters; undefined if the stream has them already.
 */
export function encodeCredit(correlation: number, terms: AcquireRequest | undefined, credit: Credit): OutgoingMessage {
  const writer = startRequest(correlation, terms);
  const start = writer.enter(tags.credit);
  writer.uint32(creditTags.maxRecords, Math.min(credit.maxRecords, 2 ** 31));
  writer.uint32(creditTags.maxBytes, Math.min(credit.maxBytes, 2 ** 31));
  writer.uint32(creditTags.mayWait, credit.maxWaitMs > 0 ? 1 : 0);
  writer.leave(start);
  return writer.finish().message;
}

export function encodeAcknowledge(correlation: number, request: AcknowledgeRequest): OutgoingMessage {
  const writer = startRequest(correlation, undefined);
  writer.bytes(tags.acknowledge, queueOperations.acknowledge.encodeRequest([request]));
  return writer.finish().message;
}

export function encodeHold(
  correlation: number,
  terms: AcquireRequest,
  { generation, received, onlyReturns }: Hold,
): OutgoingMessage {
  const writer = startRequest(correlation, terms);
  const holdStart = writer.enter(tags.hold);
  writer.int64(holdTags.generation, generation);
  for (const numbers of received) {
    const receivedStart = writer.enter(holdTags.received);
    const rangesStart = writer.enter(holdTags.ranges);
    for (const number of numbers) writer.int64(undefined, number);
    writer.leave(rangesStart);
    writer.leave(receivedStart);
  }
  writer.leave(holdStart);
  writer.uint32(tags.onlyReturns, onlyReturns ? 1 : 0);
  return writer.finish().message;
}

/** Starts encoding a job subscription's request, with the fields that all kinds share. */
function startRequest(correlation: number, terms: AcquireRequest | undefined): WireWriter {
  const writer = new WireWriter();
  writer.uint32(tags.correlation, correlation);
  if (terms !== undefined)
    writer.bytes(tags.terms, queueOperations.acquire.encodeRequest([{ ...terms, maxRecords: 1, maxWaitMs: 0 }]));
  return writer;
}

/**
 * Decodes a message of a job subscription's client.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function decodeSubscriptionRequest(bytes: Uint8Array): SubscriptionRequest {
  const reader = new WireReader(bytes);
  const request: SubscriptionRequest = {
    correlation: 0,
    terms: undefined,
    credit: undefined,
    acknowledge: undefined,
    hold: undefined,
    onlyReturns: false,
    interrupt: false,
  };
  while (reader.more) {
    const tag = reader.tag();
    if (tag === tags.correlation) request.correlation = reader.uint32();
    else if (tag === tags.terms) request.terms = embedded(reader);
    else if (tag === tags.credit) request.credit = decodeCredit(reader);
    else if (tag === tags.acknowledge) request.acknowledge = embedded(reader);
    else if (tag === tags.hold) request.hold = reader.bytes();
    else if (tag === tags.interrupt) request.interrupt = reader.uint32() !== 0;
    else if (tag === tags.onlyReturns) request.onlyReturns = reader.uint32() !== 0;
    else reader.skip(tag);
  }
  return request;
}

function embedded(reader: WireReader): Uint8Array {
  const bytes = reader.bytes();
  if (bytes.length <= adminRequestBytesMax) return bytes;
  throw invalidRequest(`the request has ${bytes.length} bytes, the limit is ${adminRequestBytesMax}`);
}

function decodeCredit(reader: WireReader): Credit {
  const credit = { maxRecords: 0, maxBytes: 0, maxWaitMs: 0 };
  const outer = reader.enter();
  while (reader.more) {
    const tag = reader.tag();
    if (tag === creditTags.maxRecords) credit.maxRecords = reader.uint32();
    else if (tag === creditTags.maxBytes) credit.maxBytes = reader.uint32();
    else if (tag === creditTags.mayWait) credit.maxWaitMs = reader.uint32() === 0 ? 0 : Number.POSITIVE_INFINITY;
    else reader.skip(tag);
  }
  reader.leave(outer);
  return credit;
}

/**
 * Builds a hold (a request that keeps a worker's jobs locked) that is decoded when a field is first read. That is
 * after the permission check, since a hold may have millions of numbers. Reading a field throws INVALID_REQUEST if
 * the hold is malformed.
 */
export function lazyHold(terms: AcquireRequest, bytes: Uint8Array, onlyReturns: boolean): HoldRequest {
  let hold: Hold | undefined;
  const decoded = () => (hold ??= decodeHold(new WireReader(bytes)));
  return {
    ...terms,
    onlyReturns,
    get generation() {
      return decoded().generation;
    },
    get received() {
      return decoded().received;
    },
  };
}

function decodeHold(reader: WireReader): Hold {
  const hold = { generation: 0, received: [] as number[][] };
  let count = 0;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === holdTags.generation) hold.generation = reader.int64();
    else if (tag !== holdTags.received) reader.skip(tag);
    else {
      const numbers = decodeRanges(reader, heldNumbersMax - count);
      count += numbers.length;
      if (hold.received.push(numbers) > entriesMax) throw invalidRequest(`a hold has at most ${entriesMax} partitions`);
    }
  }
  return hold;
}

function decodeRanges(reader: WireReader, countMax: number): number[] {
  const numbers: number[] = [];
  const outer = reader.enter();
  while (reader.more) {
    const tag = reader.tag();
    if (tag !== holdTags.ranges) {
      reader.skip(tag);
      continue;
    }
    const message = reader.enter();
    while (reader.more)
      if (numbers.push(reader.int64()) > countMax)
        throw invalidRequest(`a hold has at most ${heldNumbersMax / 3} ranges`);
    reader.leave(message);
  }
  reader.leave(outer);
  return numbers;
}

export function encodeAcquired(correlation: number, outcomes: readonly Outcome<AcquiredJobs>[]): EncodedMessage {
  const writer = new WireWriter();
  writer.uint32(responseTags.correlation, correlation);
  const start = writer.enter(responseTags.acquired);
  writeAcquireResponse(writer, outcomes);
  writer.leave(start);
  return writer.finish();
}

export function encodeDone(correlation: number, outcomes: readonly Outcome<void>[]): EncodedMessage {
  const writer = new WireWriter();
  writer.uint32(responseTags.correlation, correlation);
  const start = writer.enter(responseTags.done);
  if (outcomes.some(isFailed)) writer.raw(queueOperations.acknowledge.encodeResult(outcomes));
  else for (let count = 0; count < outcomes.length; count += 1) writer.raw(emptyResult);
  writer.leave(start);
  return writer.finish();
}

function isFailed({ kind }: Outcome<void>): boolean {
  return kind === "failed";
}

/**
 * Decodes a message of a job subscription's server.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function decodeSubscriptionResponse(bytes: Uint8Array): {
  readonly correlation: number;
  readonly outcomes: readonly Outcome<unknown>[];
} {
  const reader = new WireReader(bytes);
  const response = { correlation: 0, outcomes: [] as readonly Outcome<unknown>[] };
  while (reader.more) {
    const tag = reader.tag();
    if (tag === responseTags.correlation) response.correlation = reader.uint32();
    else if (tag === responseTags.acquired) response.outcomes = queueOperations.acquire.decodeResult(reader.bytes());
    else if (tag === responseTags.done) response.outcomes = queueOperations.acknowledge.decodeResult(reader.bytes());
    else reader.skip(tag);
  }
  return response;
}
