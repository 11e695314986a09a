// The messages of a Subscribe stream. The embedded ones are those of the unary calls.

import type { AcknowledgeRequest, AcquiredJobs, AcquireRequest, HoldRequest, Outcome } from "@varve/api";
import type { OutgoingMessage } from "@varve/runtime";
import { invalidRequest } from "../admin/values.ts";
import { adminRequestBytesMax, entriesMax, heldNumbersMax } from "../limits.ts";
import { queueOperations } from "../operations/queues.ts";
import { WireReader } from "../wire/wire-reader.ts";
import { type EncodedMessage, int64Size, lengthSize, uint32Size, WireWriter } from "../wire/wire-writer.ts";
import { encodeAcquireResponse } from "./acquire-response.ts";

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
  const [records, bytes] = [Math.min(credit.maxRecords, 2 ** 31), Math.min(credit.maxBytes, 2 ** 31)];
  const size = 4 + uint32Size(records) + uint32Size(bytes);
  const writer = startRequest(correlation, terms, tags.credit, size);
  writer.tag(creditTags.maxRecords);
  writer.uint32(records);
  writer.tag(creditTags.maxBytes);
  writer.uint32(bytes);
  writer.tag(creditTags.mayWait);
  writer.uint32(credit.maxWaitMs > 0 ? 1 : 0);
  return writer.finish();
}

export function encodeAcknowledge(correlation: number, request: AcknowledgeRequest): OutgoingMessage {
  const bytes = queueOperations.acknowledge.encodeRequest([request]);
  const writer = startRequest(correlation, undefined, tags.acknowledge, bytes.length);
  writer.raw(bytes);
  return writer.finish();
}

export function encodeHold(
  correlation: number,
  terms: AcquireRequest,
  { generation, received, onlyReturns }: Hold,
): OutgoingMessage {
  const sizes = received.map((numbers) => numbers.reduce((sum, number) => sum + int64Size(number), 0));
  const size = sizes.reduce((sum, bytes) => sum + 1 + lengthSize(1 + lengthSize(bytes)), 1 + int64Size(generation));
  const writer = startRequest(correlation, terms, tags.hold, size, 2);
  writer.tag(holdTags.generation);
  writer.int64(generation);
  for (const [at, numbers] of received.entries()) {
    writer.tag(holdTags.received);
    writer.uint32(1 + lengthSize(sizes[at]!));
    writer.tag(holdTags.ranges);
    writer.uint32(sizes[at]!);
    for (const number of numbers) writer.int64(number);
  }
  writer.tag(tags.onlyReturns);
  writer.uint32(onlyReturns ? 1 : 0);
  return writer.finish();
}

/**
 * Starts encoding a job subscription's request, up to the content of the field with `tag`.
 * @param restSize the size of the fields after that one.
 */
function startRequest(
  correlation: number,
  terms: AcquireRequest | undefined,
  tag: number,
  size: number,
  restSize = 0,
): WireWriter {
  const encoded = terms && queueOperations.acquire.encodeRequest([{ ...terms, maxRecords: 1, maxWaitMs: 0 }]);
  const termsSize = encoded === undefined ? 0 : 1 + lengthSize(encoded.length);
  const writer = new WireWriter(1 + uint32Size(correlation) + termsSize + 1 + lengthSize(size) + restSize);
  writer.tag(tags.correlation);
  writer.uint32(correlation);
  if (encoded !== undefined) {
    writer.tag(tags.terms);
    writer.bytes(encoded);
  }
  writer.tag(tag);
  writer.uint32(size);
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
  return encodeAcquireResponse(outcomes, (size, copiedSize) =>
    startResponse(correlation, responseTags.acquired, size, copiedSize),
  );
}

export function encodeDone(correlation: number, outcomes: readonly Outcome<void>[]): EncodedMessage {
  const failures = outcomes.some(isFailed) ? queueOperations.acknowledge.encodeResult(outcomes) : undefined;
  const byteLength = failures?.length ?? emptyResult.length * outcomes.length;
  const writer = startResponse(correlation, responseTags.done, byteLength, byteLength);
  if (failures !== undefined) writer.raw(failures);
  else for (let count = 0; count < outcomes.length; count += 1) writer.raw(emptyResult);
  return { message: writer.finish(), byteLength };
}

function isFailed({ kind }: Outcome<void>): boolean {
  return kind === "failed";
}

/**
 * Starts encoding a job subscription's response.
 * @param copiedSize the part of `size` that is not attached by reference.
 */
function startResponse(correlation: number, tag: number, size: number, copiedSize: number): WireWriter {
  const writer = new WireWriter(2 + uint32Size(correlation) + uint32Size(size) + copiedSize);
  writer.tag(responseTags.correlation);
  writer.uint32(correlation);
  writer.tag(tag);
  writer.uint32(size);
  return writer;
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
