// POST /v1/topics/:topic/records: stores records, and responds once they are durable.

import { DeliveryError } from "@varve/client";
import {
  type Delivery,
  encodeRecords,
  type GatewayRecord,
  parseJsonRecords,
  parseTraceContext,
  produceRecords,
} from "@varve/gateway";
import { jobPriorityMax } from "@varve/model";
import { array, boolean, integer, nullable, object, responses, serialized, text, topicParams } from "@varve/rest-api";
import { readBody } from "../body.ts";
import type { App, AppContext } from "../context.ts";
import { recordsBodyBytesMax } from "../limits.ts";
import { HttpError, statusOf } from "../problem.ts";
import { appendIfMatch, conditionOf } from "../records/if-match.ts";
import { remedyOf } from "../remedy.ts";
import { documentationOnly } from "../validation.ts";

/** The estimated heap of the objects that hold a record until its response is written. */
export const recordOverheadBytes = 512;

const endOf1970Ms = Date.UTC(1971, 0);
const secondsWarning =
  "a record is dated 1970, so retention may soon delete it; timestamps are in milliseconds, not seconds";

const field = { description: 'A string is stored as its text, {"b64":…} as bytes, and other JSON as written.' };
const time = { type: ["integer", "string", "null"], description: "Unix milliseconds, or an ISO time with its zone." };
const envelope = object(
  { value: field },
  {
    key: field,
    headers: { type: ["object", "array", "null"], description: "An object, or pairs of name and value." },
    partition: nullable(integer("By default chosen by the key.", { minimum: 0 })),
    timestamp: nullable(integer("Milliseconds since the Unix epoch. Defaults to now.", { minimum: -1 })),
    delayMs: nullable(integer("Queues deliver the record this much later.", { minimum: 0 })),
    deliverAt: { ...time, description: `Instead of delayMs. ${time.description}` },
    jobId: {
      type: ["string", "integer", "null"],
      description: "1 to 255 bytes. A queue skips a job whose id it knows.",
    },
    priority: nullable(
      integer("Queues deliver higher ones first.", { minimum: -jobPriorityMax, maximum: jobPriorityMax }),
    ),
    expiresInMs: nullable(integer("No queue delivers the record once this long has passed.", { minimum: 1 })),
    expiresAt: { ...time, description: `Instead of expiresInMs. ${time.description}` },
    keepResult: nullable(boolean("Keeps the handler's result, and generates a jobId if there is none.")),
    topic: { description: "Ignored." },
    offset: { description: "Ignored." },
    decoded: { description: "Ignored in an exported record." },
  },
);

const schema = {
  operationId: "produce",
  summary: "Store records",
  description:
    "Takes one record, an array, or JSON lines, with any content type. If one record is invalid, none is stored. " +
    "A record without a traceparent header gets the request's traceparent and tracestate. " +
    "With a key's ETag in If-Match, it appends records of that key atomically and returns the new ETag, " +
    "or responds with 412 if the key has changed.",
  tags: ["records"],
  params: topicParams,
  querystring: object(
    {},
    {
      input: text("json-value stores each JSON text whole, as a record's value.", {
        enum: ["json", "json-value"],
        default: "json",
      }),
      repartition: boolean("Ignores the records' partitions.", { default: false }),
      valueSchema: text("Encodes each value with a registered schema: subject, subject@version or id:7."),
      valueMessage: text("The Protobuf message of the values. Default: the schema's first."),
      keySchema: text("Like valueSchema, for the keys."),
      keyMessage: text("Like valueMessage, for the keys."),
    },
  ),
  body: {
    [documentationOnly]: true,
    anyOf: [envelope, array(envelope)],
    examples: [{ key: "c42", value: { total: 19.9 } }],
  },
  response: responses({
    200: serialized(
      object(
        {
          topic: text(),
          records: array(
            object({ partition: integer(), offset: nullable(integer()) }, { jobId: text() }),
            "In the request's order.",
          ),
        },
        { warning: text() },
      ),
    ),
  }),
};

export function produceRoute(app: App, { gateway, memory }: AppContext): void {
  const { clock, metrics } = gateway.ports;
  const stored = metrics.counter({
    name: "varve_http_produced_records_total",
    help: "Records stored through the REST API.",
  });
  app.post(
    "/v1/topics/:topic/records",
    { schema, config: { readsBody: true } },
    async ({ caller, params: { topic }, query, raw }, reply) => {
      using reservation = memory.reserve(caller.holder);
      const warnings = new Set<string>();
      const onWarning = (warning: string) => warnings.add(warning);
      const trace = parseTraceContext(raw.headers.traceparent, raw.headers.tracestate);
      const ifUnchanged = conditionOf(raw.headers);
      // As a chain, so that no variable keeps the body or the records alive while the acks are awaited.
      const deliveries = await readBody(raw, recordsBodyBytesMax, reservation)
        .then((body) =>
          parseJsonRecords(body, clock, {
            isPlain: query.input === "json-value",
            repartition: query.repartition,
            onWarning,
          }),
        )
        .then((records) => {
          reservation.grow(records.length * recordOverheadBytes);
          if ((query.valueSchema ?? query.valueMessage ?? query.keySchema ?? query.keyMessage) === undefined)
            return records;
          const reserve = (bytes: number) => reservation.grow(bytes);
          return caller
            .client()
            .then((varve) => encodeRecords(varve, gateway.decoders.cache, records, query, reserve, caller.signal));
        })
        .then((records) => {
          if (records.some(isDated1970)) warnings.add(secondsWarning);
          if (ifUnchanged === undefined) return produceRecords(gateway, caller, topic, records, { trace });
          return appendIfMatch(gateway, caller, topic, records, { trace, ifUnchanged }).then((appended) => {
            if (appended.version !== undefined) reply.header("etag", `"${appended.version}"`);
            return appended.deliveries;
          });
        });
      const receipts = receiptsJson(deliveries);
      stored.add(deliveries.length);
      reply.type("application/json");
      return `{"topic":"${topic}","records":${receipts}${warningMember(warnings)}}\n`;
    },
  );
}

/**
 * Returns the JSON of the produced records' positions.
 * @throws {HttpError} with each record's outcome, if one has failed.
 */
export function receiptsJson(deliveries: readonly Delivery[]): string {
  let receipts = "";
  for (const delivery of deliveries) {
    if (delivery instanceof DeliveryError) throw failureOf(delivery, deliveries);
    const jobId = delivery.jobId === undefined ? "" : `,"jobId":${JSON.stringify(delivery.jobId)}`;
    receipts += `${receipts && ","}{"partition":${delivery.partition},"offset":${delivery.offset ?? null}${jobId}}`;
  }
  return `[${receipts}]`;
}

/** Returns the JSON member `,"warning":"…"` to append to a response, or an empty string if there is no warning. */
export function warningMember(warnings: ReadonlySet<string>): string {
  return warnings.size === 0 ? "" : `,"warning":${JSON.stringify([...warnings].join(". "))}`;
}

function isDated1970({ timestamp = -1 }: GatewayRecord): boolean {
  return timestamp >= 0 && timestamp < endOf1970Ms;
}

function failureOf(first: DeliveryError, deliveries: readonly Delivery[]): HttpError {
  const records = deliveries.map((delivery) =>
    delivery instanceof DeliveryError
      ? { outcome: delivery.outcome, code: delivery.code }
      : { outcome: "stored", partition: delivery.partition, offset: delivery.offset ?? null },
  );
  const count = (outcome: string) => records.filter((record) => record.outcome === outcome).length;
  const counts = `${count("stored")} stored, ${count("refused")} not stored, ${count("unknown")} unknown`;
  const advice = `${remedyOf(first)} Resend only the records whose outcome in "records" is refused; another may be duplicated.`;
  const outcome = count("refused") === records.length ? "refused" : "unknown";
  const members = { outcome, records, ...(count("stored") > 0 && { retriable: false }) };
  return new HttpError(statusOf(first.code), first.code, `${first.message} (${counts})`, { advice, members });
}
