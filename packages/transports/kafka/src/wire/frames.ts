// Request and response frames: an int32 size, a header, and the message.

import { type Steps, writeInt32 } from "@varve/model";
import { elementsPerStep } from "../limits.ts";
import { ApiVersions } from "../schemas/api-versions.ts";
import { StepCounter } from "../steps.ts";
import { stringCodec } from "./field-codecs.ts";
import { ProtocolError } from "./protocol-error.ts";
import { Reader } from "./reader.ts";
import { type ApiSchema, type Decoded, type Draft, isFlexible, type Request, type Response } from "./schema.ts";
import { messageCodec } from "./struct-codec.ts";
import { skipTaggedFields } from "./struct-layout.ts";
import { byteLengthOf, Writer } from "./writer.ts";

export interface RequestHeader {
  readonly apiKey: number;
  readonly version: number;
  readonly correlationId: number;
  readonly clientId: string | null;
}

/** The codec of a request header's client id, which keeps its classic encoding in flexible versions. */
const clientIdCodec = stringCodec({ isFlexible: false, isNullable: true });

/** Reads the part of the header that is the same for every API and version. */
export function readRequestHeader(reader: Reader): RequestHeader {
  return {
    apiKey: reader.int16(),
    version: reader.int16(),
    correlationId: reader.int32(),
    clientId: clientIdCodec.read(reader),
  };
}

/** Decodes a request's body, after `readRequestHeader`. Like Kafka, it ignores trailing bytes. */
export function* readRequest<Api extends ApiSchema>(reader: Reader, api: Api, version: number): Steps<Request<Api>> {
  if (isFlexible(api, version)) skipTaggedFields(reader);
  const codec = messageCodec(api, "request", version);
  if (codec.stepped === undefined) return codec.read(reader) as Request<Api>;
  try {
    return codec.read(reader.fork(elementsPerStep)) as Request<Api>;
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    // The request is too large for one step. If it is malformed instead, this throws again.
    return (yield* codec.stepped.read(reader, new StepCounter())) as Request<Api>;
  }
}

export function* encodeResponse<Api extends ApiSchema>(
  api: Api,
  version: number,
  correlationId: number,
  response: Response<Api>,
): Steps<readonly Uint8Array[]> {
  const codec = messageCodec(api, "response", version);
  const inOneStep = beginResponse(api, version, correlationId, elementsPerStep);
  codec.write(inOneStep, response);
  if (inOneStep.isWithinBudget) return endFrame(inOneStep);
  const writer = beginResponse(api, version, correlationId);
  if (codec.stepped) yield* codec.stepped.write(writer, response, new StepCounter());
  else codec.write(writer, response);
  return endFrame(writer);
}

export function encodeRequest<Api extends ApiSchema>(
  api: Api,
  header: Omit<RequestHeader, "apiKey">,
  request: Draft<Api["request"]>,
): readonly Uint8Array[] {
  const writer = beginFrame();
  writer.int16(api.key);
  writer.int16(header.version);
  writer.int32(header.correlationId);
  clientIdCodec.write(writer, header.clientId);
  if (isFlexible(api, header.version)) writer.unsignedVarint(0);
  messageCodec(api, "request", header.version).write(writer, request);
  return endFrame(writer);
}

/**
 * Decodes a Kafka response.
 * @param bytes a frame without its size.
 */
export function decodeResponse<Api extends ApiSchema>(
  api: Api,
  version: number,
  bytes: Uint8Array,
  elementsMax?: number,
): { readonly correlationId: number; readonly response: Decoded<Api["response"]> } {
  const reader = new Reader(bytes);
  if (elementsMax !== undefined) reader.elementsMax = elementsMax;
  const correlationId = reader.int32();
  if (hasFlexibleResponseHeader(api, version)) skipTaggedFields(reader);
  return { correlationId, response: messageCodec(api, "response", version).read(reader) as Decoded<Api["response"]> };
}

/** A SASL message without a header, as exchanged after SaslHandshake v0. */
export function encodeRawMessage(message: Uint8Array): readonly Uint8Array[] {
  const writer = beginFrame();
  writer.raw(message);
  return endFrame(writer);
}

/**
 * Whether a response's header has tagged fields. That of ApiVersions never has, since a client must read it before
 * it knows the broker's versions.
 */
function hasFlexibleResponseHeader(api: ApiSchema, version: number): boolean {
  return api.key !== ApiVersions.key && isFlexible(api, version);
}

function beginResponse(api: ApiSchema, version: number, correlationId: number, elementsMax?: number): Writer {
  const writer = beginFrame(elementsMax);
  writer.int32(correlationId);
  if (hasFlexibleResponseHeader(api, version)) writer.unsignedVarint(0);
  return writer;
}

function beginFrame(elementsMax?: number): Writer {
  const writer = new Writer(elementsMax);
  writer.int32(0);
  return writer;
}

function endFrame(writer: Writer): readonly Uint8Array[] {
  const chunks = writer.finish();
  writeInt32(chunks[0]!, 0, byteLengthOf(chunks) - 4);
  return chunks;
}
