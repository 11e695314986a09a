// `varve log dump`: prints the batches of segment files, their records, and any corruption.

import { Buffer } from "node:buffer";
import { ClusterError } from "@varve/model";
import {
  type BatchHeader,
  checkStoredBatch,
  codecOf,
  hasDeleteHorizon,
  isControl,
  isLogAppendTime,
  isTransactional,
  lastOffsetOf,
  RecordReader,
  readBatchHeader,
  readControlBatch,
  readRecords,
} from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { jsonField } from "../../parsing/line-formats.ts";
import type { dumpFlags } from "../consume/consume-flags.ts";
import {
  atByte,
  type FoundBatch,
  findSegments,
  readSegment,
  type SegmentFile,
  warnOfJournal,
} from "./segment-files.ts";

type Flags = typeof formatFlags & typeof dumpFlags;
/** The fields of a batch or record, shared by text and JSON output. */
type Fields = Readonly<Record<string, unknown>>;

export async function run({ args, flags, output, say, signal }: Invocation<Flags>): Promise<number> {
  let left = flags.count ?? Number.POSITIVE_INFINITY;
  let problems = 0;
  let lastOffset = -1;
  const segments = await findSegments(args[0]!);
  await warnOfJournal(segments[0]!, say);
  for (const segment of segments) {
    if (segment.isBeingMerged && segment.baseOffset <= lastOffset) continue;
    const stream = readSegment(segment);
    for (let step = await stream.next(); left > 0; step = await stream.next()) {
      signal.throwIfAborted();
      if (step.done === true) {
        if (step.value === undefined) break;
        if (step.value.kind === "damaged") problems += 1;
        say(`varve: ${segment.path}: ${step.value.message}`);
        break;
      }
      lastOffset = lastOffsetOf(step.value.bytes, 0);
      if (lastOffset < (flags.from ?? 0)) continue;
      left -= 1;
      const { batch, records } = describe(segment, step.value, flags.records);
      if (batch.problem !== null) problems += 1;
      const texts =
        flags.format === "json" ? jsonTexts(batch, flags.records ? records : undefined) : lineTexts(batch, records);
      for (const text of texts) {
        output.write(Buffer.from(text));
        if (output.isFull) await output.ready();
      }
    }
    await stream.return(undefined);
  }
  if (problems === 0) return exitCodes.ok.code;
  say(`varve: ${problems} ${problems === 1 ? "batch is" : "batches are"} corrupt`);
  return exitCodes.failed.code;
}

function describe(
  segment: SegmentFile,
  { position, bytes }: FoundBatch,
  withRecords: boolean,
): { batch: Fields; records: Iterable<Fields> } {
  const failure = checkStoredBatch(bytes, 0, nodeCompression);
  const place = { file: segment.name, position, sizeBytes: bytes.length };
  if (failure !== undefined) return { batch: { ...place, problem: atByte(failure.message, position) }, records: [] };
  const header = readBatchHeader(bytes);
  const records = withRecords ? readableRecords(bytes, header) : [];
  try {
    const batch = { ...place, ...headerFields(header), problem: null };
    // The batch's line comes first, and its records may not fit in memory, so they are read twice.
    if (withRecords) checkRecords(bytes, header);
    return { batch, records };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return {
      batch: { ...place, baseOffset: header.baseOffset, lastOffset: header.lastOffset, problem: error.message },
      records,
    };
  }
}

function headerFields(header: BatchHeader): Fields {
  const { attributes } = header;
  return {
    baseOffset: header.baseOffset,
    lastOffset: header.lastOffset,
    recordCount: header.recordCount,
    leaderEpoch: header.leaderEpoch,
    codec: codecOf(attributes),
    timestampType: isLogAppendTime(attributes) ? "LogAppendTime" : "CreateTime",
    [hasDeleteHorizon(attributes) ? "deleteHorizon" : "baseTimestamp"]: header.baseTimestamp,
    maxTimestamp: header.maxTimestamp,
    producerId: header.producerId,
    producerEpoch: header.producerEpoch,
    baseSequence: header.baseSequence,
    isTransactional: isTransactional(attributes),
    isControl: isControl(attributes),
    magic: header.magic,
    crc: header.crc,
  };
}

/**
 * Checks that every record of a batch parses.
 * @throws {ClusterError} at the first unreadable record.
 */
function checkRecords(bytes: Uint8Array, { attributes }: BatchHeader): void {
  if (isControl(attributes)) readControlBatch(bytes, 0, nodeCompression);
  const reader = new RecordReader(nodeCompression);
  reader.open(bytes, 0, { verify: false });
  while (reader.next());
}

/** Yields the fields of a batch's records, up to the first unreadable record. */
function* readableRecords(bytes: Uint8Array, { attributes }: BatchHeader): Generator<Fields> {
  try {
    if (isControl(attributes)) {
      for (const { type, offset, timestamp } of readControlBatch(bytes, 0, nodeCompression))
        yield { offset, timestamp, control: type };
      return;
    }
    for (const { offset, timestamp, key, value, headers } of readRecords(bytes, 0, nodeCompression)) {
      const pairs = headers.map((header) => [header.key, jsonField(header.value)]);
      yield { offset, timestamp, key: jsonField(key), value: jsonField(value), headers: pairs };
    }
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
  }
}

/** Formats a batch as one line of JSON, and yields it in pieces, one per record. */
function* jsonTexts(batch: Fields, records: Iterable<Fields> | undefined): Generator<string> {
  if (records === undefined) return yield `${JSON.stringify(batch)}\n`;
  yield `${JSON.stringify(batch).slice(0, -1)},"records":[`;
  let separator = "";
  for (const record of records) {
    yield separator + JSON.stringify(record);
    separator = ",";
  }
  yield "]}\n";
}

function* lineTexts(batch: Fields, records: Iterable<Fields>): Generator<string> {
  yield `${lineOf(batch)}\n`;
  for (const record of records) yield `| ${lineOf(record)}\n`;
}

function lineOf(fields: Fields): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== null || "offset" in fields)
    .map(
      ([name, value]) =>
        `${name}: ${typeof value === "string" && name !== "key" && name !== "value" ? value : JSON.stringify(value)}`,
    )
    .join(" ");
}
