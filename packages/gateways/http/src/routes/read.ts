// GET /v1/topics/:topic/records: reads a page of records, or exports a range as JSON lines or CSV.

import { Buffer } from "node:buffer";
import { Readable } from "node:stream";
import {
  type Cursor,
  compileBoundedFilter,
  encodeCursor,
  indexedPartitionOf,
  locateRange,
  pageRecordsMax,
  type ReadRecord,
  readPage,
  recordJson,
  versionAfter,
} from "@varve/gateway";
import { featureLevels } from "@varve/model";
import {
  array,
  decodeOption,
  int32Max,
  integer,
  keyOptions,
  object,
  recordPageSchema,
  responses,
  serialized,
  text,
  topicParams,
  valueFormat,
} from "@varve/rest-api";
import { type Clock, TimeSlicer } from "@varve/runtime";
import { requirePermission } from "../admin/permissions.ts";
import type { App, AppContext } from "../context.ts";
import { csvHeader, csvRow } from "../records/csv.ts";
import { exportPages, type ReadNextPage } from "../records/export.ts";
import { failIfCutShort } from "../records/failed-download.ts";
import { parseKey } from "../records/key-param.ts";
import { parseBound, parseStart } from "../records/positions.ts";
import { ReadSlots } from "../records/read-slots.ts";

const exportTypes = { jsonl: "application/x-ndjson", csv: "text/csv" } as const;
const defaultLimit = 100;

const schema = {
  operationId: "read",
  summary: "Read a page of committed records, or export a range",
  tags: ["records"],
  params: topicParams,
  querystring: object(
    {},
    {
      from: text(
        "start, end (the newest records), a time such as 2026-05-01T12:00:00Z or -2h, an offset, or offsets such as 0:17,2:40.",
        {
          default: "start",
        },
      ),
      until: text(
        "A time, an offset or offsets before which to stop. Two times select exactly the records with timestamps between them.",
        { default: "end" },
      ),
      cursor: text("The `cursor` or `previous` of another page. It replaces `from` and `partition`."),
      before: text("Reads back from `cursor`: from its `end`, or in some partitions from offsets as in 0:17,2:40."),
      partition: { ...array(integer(undefined, { minimum: 0, maximum: int32Max }), "Default: all."), minItems: 1 },
      limit: integer(
        `Default ${defaultLimit}, and a page has at most ${pageRecordsMax}. An export has no limit by default.`,
        {
          minimum: 1,
        },
      ),
      ...keyOptions,
      filter: text(
        "A CEL expression over a record's key, value, text, headers, partition, offset, timestamp and more.",
      ),
      values: valueFormat,
      decode: decodeOption,
      format: text("Defaults to the accept header's type, or json.", { enum: ["json", "jsonl", "csv"] }),
    },
  ),
  response: responses({
    200: {
      description: "A page, or an export.",
      headers: {
        etag: text("The key's version, for a page that leaves out none of its earlier records. Needs key.index."),
      },
      content: {
        "application/json": { schema: serialized(recordPageSchema) },
        [exportTypes.jsonl]: { schema: {} },
        [exportTypes.csv]: { schema: text() },
      },
    },
  }),
};

export function readRoute(app: App, { gateway, memory }: AppContext): void {
  const { clock } = gateway.ports;
  const slots = new ReadSlots();
  app.get("/v1/topics/:topic/records", { schema }, async (request, reply) => {
    const { caller, query, params } = request;
    const { topic } = params;
    const { signal } = caller;
    // The brokers would check both for the caller's own client.
    const needed = ["read", "describe"] as const;
    const resource = { type: "topic", name: topic } as const;
    const requireRead = () => {
      for (const operation of needed) requirePermission(caller, operation, resource);
    };
    requireRead();
    const until = parseBound("until", query.until, clock.wallMs());
    const start = parseStart(query, until, clock.wallMs());
    // Below that level, the next page may go to a node that rejects such a cursor.
    const cursorText = (cursor: Cursor) =>
      encodeCursor(gateway.featureLevel >= featureLevels.timeRangeCursors ? cursor : { ...cursor, fromMs: undefined });
    const format = query.format ?? formatOf(request.headers.accept);
    const tooLarge = format === "json" ? "warn" : "fail";
    const filter = query.filter?.trim() ? await compileBoundedFilter(query.filter, tooLarge) : undefined;
    const decoding = gateway.decoders.for(caller.principal, filter, query.decode);
    const key = parseKey(query);
    const keyPartition = key && indexedPartitionOf(await gateway.topic(topic), key);
    const { varve, isShared } = await caller.clientFor(topic);
    const quota = isShared ? caller.fetchQuota : undefined;
    const { logs } = gateway.subscriptions.feeds;
    const options = { partitions: query.partition, logs, allowPendingEnd: format === "json" && until === "latest" };
    const range = await locateRange(varve, { topic, start, until, keyPartition, ...options }, signal);
    // This follows the lookup of the ends, so that it covers a growth of the topic before them.
    const placement =
      key !== undefined && keyPartition === undefined && range.cursor.isWholeTopic
        ? await slots.run(caller, (within) => varve.raw.partitionsOfKey(topic, key, { signal: within }))
        : undefined;
    const read: ReadNextPage = async (part, limit) => {
      const pageQuery = { limit, key, keyPartitions: placement?.partitions, filter, decoding, quota };
      const page = await slots.run(caller, (within) => readPage(varve, part, pageQuery, within));
      // The permission may have been revoked during a wait or a download.
      if (!needed.every((operation) => caller.permissions.allows(operation, resource))) requireRead();
      return page;
    };
    const toJson = (record: ReadRecord) =>
      recordJson(record, { embedsJson: query.values === "json", decoded: record.decoded });

    if (format === "json") {
      const page = await read(range, Math.min(query.limit ?? defaultLimit, pageRecordsMax));
      const { records, newer, older, more, scanned } = page;
      // A version must not stand for records that a filter or a HEAD request hides.
      if (key !== undefined && keyPartition !== undefined && filter === undefined && request.method === "GET") {
        const version = await versionAfter(page, range, { key, partition: keyPartition }, logs, signal);
        if (version !== undefined) reply.header("etag", `"${version}"`);
      }
      const expired = range.expired > 0 ? `retention has deleted ${range.expired} offsets after the cursor` : undefined;
      const warning = [expired, filter?.warning()].filter(Boolean).join("; ") || undefined;
      const rest = JSON.stringify({
        cursor: cursorText(newer),
        previous: cursorText(older),
        more: more || range.isEndPending,
        scanned,
        warning,
      });
      const lines = await render(clock, records, toJson);
      reply.type("application/json; charset=utf-8");
      return `{"records":[${lines.join(",\n")}],${rest.slice(1)}\n`;
    }

    const toLine = format === "csv" ? csvRow : (record: ReadRecord) => `${toJson(record)}\n`;
    const limit = query.limit ?? (range.cursor.direction === "older" ? defaultLimit : Number.POSITIVE_INFINITY);
    async function* chunks(): AsyncGenerator<Buffer> {
      let head = format === "csv" ? csvHeader : "";
      for await (const records of exportPages(range, limit, read)) {
        const chunk = Buffer.from(head + (await render(clock, records, toLine)).join(""));
        using reservation = memory.reserve(caller.holder);
        // The previous chunk may still be in the socket's buffer.
        reservation.grow(2 * chunk.length);
        yield chunk;
        head = "";
      }
    }
    reply
      .type(`${exportTypes[format]}; charset=utf-8`)
      .header("content-disposition", `attachment; filename="${topic}.${format}"`);
    failIfCutShort(reply.raw);
    return reply.send(Readable.from(request.method === "HEAD" ? [] : chunks(), { objectMode: false }));
  });
}

function formatOf(accept = ""): "json" | keyof typeof exportTypes {
  if (accept.includes("application/json")) return "json";
  return accept.includes(exportTypes.csv) ? "csv" : accept.includes(exportTypes.jsonl) ? "jsonl" : "json";
}

async function render(
  clock: Clock,
  records: readonly ReadRecord[],
  toText: (record: ReadRecord) => string,
): Promise<string[]> {
  const slicer = new TimeSlicer(clock);
  const texts: string[] = [];
  for (const record of records) {
    texts.push(toText(record));
    if (slicer.shouldYield) await slicer.yieldNow();
  }
  return texts;
}
