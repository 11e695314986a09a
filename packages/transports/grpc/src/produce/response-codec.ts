// The custom protobuf codec for the produce response of data.proto. produce-codec.ts has that of the request.

import type { ProduceResult } from "@varve/api";
import { ClusterError, type ErrorDetails, errorName, errorTable, type Offset } from "@varve/model";
import { decodeErrorDetails, encodeErrorDetails } from "../wire/error-details.ts";
import { WireReader } from "../wire/wire-reader.ts";
import { type EncodedMessage, WireWriter } from "../wire/wire-writer.ts";

/** The results of one request. A `ProduceResponse` carries several. */
export interface ProduceAnswer {
  readonly correlation: number;
  /** One result per entry, in request order. */
  readonly results: readonly ProduceResult[];
}

export interface ProduceResponse {
  readonly answers: readonly ProduceAnswer[];
  readonly creditBytes: number;
}

const responseTag = { answers: 10, creditBytes: 16 } as const;
const answerTag = { correlation: 8, results: 18 } as const;
const resultTag = {
  errorCode: 8,
  errorMessage: 18,
  baseOffset: 24,
  appendTimeMs: 32,
  logStart: 40,
  errorDetails: 50,
} as const;

export function encodeProduceResponse({ answers, creditBytes }: ProduceResponse): EncodedMessage {
  const writer = new WireWriter();
  for (const { correlation, results } of answers) {
    const answerStart = writer.enter(responseTag.answers);
    writer.uint32(answerTag.correlation, correlation);
    for (const result of results) {
      const resultStart = writer.enter(answerTag.results);
      encodeResult(writer, result);
      writer.leave(resultStart);
    }
    writer.leave(answerStart);
  }
  if (creditBytes !== 0) writer.int64(responseTag.creditBytes, creditBytes);
  return writer.finish();
}

function encodeResult(writer: WireWriter, result: ProduceResult): void {
  if (result.kind === "failed") {
    const { code, message, details } = result.failure;
    writer.int64(resultTag.errorCode, errorTable[code].code);
    writer.text(resultTag.errorMessage, message);
    if (details !== undefined) writer.bytes(resultTag.errorDetails, encodeErrorDetails(details));
    return;
  }
  writer.int64(resultTag.baseOffset, result.baseOffset);
  if (result.appendTimeMs !== undefined) writer.int64(resultTag.appendTimeMs, result.appendTimeMs);
  writer.int64(resultTag.logStart, result.logStart);
}

/**
 * Decodes a produce response.
 * @throws {ClusterError} INVALID_REQUEST for a malformed message.
 */
export function decodeProduceResponse(message: Uint8Array): ProduceResponse {
  const reader = new WireReader(message);
  const answers: ProduceAnswer[] = [];
  let creditBytes = 0;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case responseTag.answers: {
        const outer = reader.enter();
        answers.push(decodeAnswer(reader));
        reader.leave(outer);
        break;
      }
      case responseTag.creditBytes:
        creditBytes = checkRange(reader.uint64(), "credit_bytes");
        break;
      default:
        reader.skip(tag);
    }
  }
  return { answers, creditBytes };
}

function decodeAnswer(reader: WireReader): ProduceAnswer {
  const results: ProduceResult[] = [];
  let correlation = 0;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case answerTag.correlation:
        correlation = reader.uint32();
        break;
      case answerTag.results: {
        const outer = reader.enter();
        results.push(decodeResult(reader));
        reader.leave(outer);
        break;
      }
      default:
        reader.skip(tag);
    }
  }
  return { correlation, results };
}

function decodeResult(reader: WireReader): ProduceResult {
  let errorCode = 0;
  let message = "";
  let details: ErrorDetails | undefined;
  let baseOffset = 0;
  let appendTimeMs: number | undefined;
  let logStart = 0;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case resultTag.errorCode:
        errorCode = reader.int32();
        break;
      case resultTag.errorMessage:
        message = reader.text();
        break;
      case resultTag.errorDetails:
        details = decodeErrorDetails(reader.bytes());
        break;
      case resultTag.baseOffset:
        baseOffset = reader.int64();
        break;
      case resultTag.appendTimeMs:
        appendTimeMs = reader.int64();
        break;
      case resultTag.logStart:
        logStart = reader.int64();
        break;
      default:
        reader.skip(tag);
    }
  }
  if (errorCode !== 0) {
    const failure = { code: errorName(errorCode), message };
    return { kind: "failed", failure: details === undefined ? failure : { ...failure, details } };
  }
  if (Number.isNaN(appendTimeMs)) throw new ClusterError("INVALID_REQUEST", "append_time_ms is beyond 2^53");
  return {
    kind: "stored",
    baseOffset: checkRange(baseOffset, "base_offset") as Offset,
    appendTimeMs,
    logStart: checkRange(logStart, "log_start_offset") as Offset,
  };
}

function checkRange(value: number, field: string): number {
  if (value >= 0) return value;
  throw new ClusterError("INVALID_REQUEST", `${field} is not in [0, 2^53)`);
}
