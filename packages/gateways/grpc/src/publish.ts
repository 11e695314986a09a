// Records.Publish: stores the records of one request, and responds once they are durable.

import { DeliveryError } from "@varve/client";
import { type Delivery, type Gateway, parseTraceContext, produceRecords } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import type { IncomingConnection, IncomingStream, MemoryPool, MemoryShare, StreamStatus } from "@varve/runtime";
import { type GrpcSession, toClusterError, type UnaryHandler } from "@varve/transport-grpc";
import { namedStatus } from "./named-status.ts";
import { decodePublishRequest, encodePublishResponse } from "./publish-codec.ts";

/** The estimated heap of the objects that hold a record until the response is written. */
const recordOverheadBytes = 512;
const headerOverheadBytes = 192;

/** Each connection's share of the request memory, on which all its calls draw. */
const shares = new WeakMap<IncomingConnection, MemoryShare>();

export function publishHandler(
  gateway: Gateway,
  session: GrpcSession,
  { connection, traceparent }: IncomingStream,
  pool: MemoryPool,
): UnaryHandler {
  const share = shares.get(connection) ?? pool.join();
  shares.set(connection, share);
  return async (message, signal) => {
    let heldBytes = 0;
    const hold = (bytes: number) => {
      if (!share.take(bytes)) {
        throw new ClusterError(
          "THROTTLING_QUOTA_EXCEEDED",
          "the broker's request memory is in use; no record was stored, so retry shortly",
        );
      }
      heldBytes += bytes;
    };
    try {
      hold(message.length);
      const { topic, records, headerCount } = await decodePublishRequest(message, gateway.ports.clock);
      hold(records.length * recordOverheadBytes + headerCount * headerOverheadBytes);
      const trace = parseTraceContext(traceparent);
      return responseTo(await produceRecords(gateway, session, topic, records, { signal, trace }));
    } catch (error) {
      return namedStatus(toClusterError(error));
    } finally {
      share.give(heldBytes);
      if (share.heldBytes === 0) share.rest();
    }
  };
}

/**
 * Builds the Publish response. If every record failed, so does the call: a caller that sends one record need not
 * inspect the results.
 */
export function responseTo(deliveries: readonly Delivery[]): Uint8Array | StreamStatus {
  const failures = deliveries.filter((delivery) => delivery instanceof DeliveryError);
  if (failures.length < deliveries.length) return encodePublishResponse(deliveries);
  const unknown = failures.filter(({ outcome }) => outcome === "unknown");
  const { code, message } = unknown[0] ?? failures[0]!;
  const outcome =
    unknown.length === 0
      ? "no record was stored"
      : `${unknown.length} of ${failures.length} records may have been stored`;
  return namedStatus({ code, message: `${message} (${outcome})` });
}
