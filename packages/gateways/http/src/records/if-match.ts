// A produce request with If-Match, which appends to one key only if the key is unchanged since that ETag.

import { ConflictError, DeliveryError } from "@varve/client";
import { appendRecords, type Delivery, type Gateway, type GatewayRecord, type ProduceOptions } from "@varve/gateway";
import { ClusterError, type Offset } from "@varve/model";
import type { Caller } from "../access/caller.ts";
import { HttpError } from "../problem.ts";

const advice = "Read the key with GET and ?key=, and send that response's ETag unchanged, with its quotes.";

/**
 * Returns the version in a request's If-Match header, if it has one.
 * @throws {HttpError} 400, unless the header is one strong entity tag; also for a condition that would be ignored.
 */
export function conditionOf(headers: {
  readonly "if-match"?: string | undefined;
  readonly "if-none-match"?: string | undefined;
}): string | undefined {
  if (headers["if-none-match"] !== undefined)
    throw new HttpError(
      400,
      "INVALID_REQUEST",
      "a write takes If-Match, not If-None-Match; a key without records has an ETag too",
      { advice },
    );
  const header = headers["if-match"];
  if (header === undefined) return undefined;
  const version = /^"([^"]+)"$/.exec(header)?.[1];
  if (version !== undefined) return version;
  const problem = header.startsWith("W/")
    ? "is a weak ETag; does a proxy compress the responses?"
    : "must be one ETag in double quotes, and not * or a list";
  throw new HttpError(400, "INVALID_REQUEST", `If-Match ${problem}`, { advice });
}

/**
 * Appends the records if their key is unchanged.
 * @returns each record's result, and the key's new version if they are stored.
 * @throws {HttpError} 412 if the key has changed; as `appendRecords`.
 */
export async function appendIfMatch(
  gateway: Gateway,
  caller: Caller,
  topic: string,
  records: readonly GatewayRecord[],
  options: ProduceOptions & { readonly ifUnchanged: string },
): Promise<{ readonly deliveries: readonly Delivery[]; readonly version?: string }> {
  const { signal } = caller;
  try {
    const { partition, offset, version } = await appendRecords(gateway, caller, topic, records, { ...options, signal });
    const nowMs = gateway.ports.clock.wallMs();
    const receiptOf = ({ timestamp = nowMs }: GatewayRecord, index: number): Delivery => ({
      topic,
      partition,
      offset: (offset + index) as Offset,
      timestamp,
    });
    return { deliveries: records.map(receiptOf), version };
  } catch (error) {
    if (error instanceof DeliveryError) return { deliveries: records.map(() => error) };
    if (error instanceof ConflictError)
      throw new HttpError(412, "INVALID_RECORD_STATE", "the key has changed since the ETag in If-Match", {
        advice: "Read the key again, and repeat the decision with the new ETag.",
        members: { outcome: "refused" },
      });
    if (error instanceof ClusterError && error.details?.reason === "version")
      throw new HttpError(400, error.code, `If-Match is not an ETag of this key in ${topic}`, { advice });
    throw error;
  }
}
