// Sends the batches of a unary call as a part of their own, so that encoding does not copy them. Protobuf
// allows fields in any order, so they follow the rest of the message.

import type { IncomingStream, OutgoingMessage } from "@varve/runtime";
import { WireWriter } from "../wire/wire-writer.ts";
import type { Bulk, Operation } from "./table.ts";

const lengthDelimited = 2;
const noBatches = new Uint8Array(0);

/** Encodes an operation's request. It borrows any batches until the message has been written. */
export function requestOf(operation: Operation, args: readonly unknown[]): OutgoingMessage {
  if (operation.bulk?.in !== "request") return operation.encodeRequest(args);
  const [request] = args as [{ readonly batches: Uint8Array }];
  return withBatches(operation.encodeRequest([{ ...request, batches: noBatches }]), operation.bulk, request.batches);
}

/**
 * Decodes a request into the operation's arguments. A request for batches gets `mayMap: false` if its stream
 * cannot send memory-mapped data.
 */
export function argumentsOf(operation: Operation, request: Uint8Array, stream: IncomingStream): readonly unknown[] {
  const args = operation.decodeRequest(request);
  return operation.bulk?.in === "response" && !stream.acceptsMappings ? [{ ...args[0], mayMap: false }] : args;
}

/**
 * Encodes an operation's response. If the result is in a reference-counted buffer, the message takes over that
 * reference, and its writer releases it.
 */
export function responseOf(operation: Operation, result: unknown): OutgoingMessage {
  if (operation.bulk?.in !== "response") return operation.encodeResult(result);
  return withBatches(noBatches, operation.bulk, result as Uint8Array);
}

/**
 * Adds a batches field to an encoded message.
 * @param rest the encoded message without its batches.
 */
function withBatches(rest: Uint8Array, { fieldNumber }: Bulk, batches: Uint8Array): OutgoingMessage {
  const header = new WireWriter();
  header.raw(rest);
  header.uint32(fieldNumber * 8 + lengthDelimited, batches.length);
  return [header.finish().message as Uint8Array, batches];
}
