// Error details on the wire, and their recovery from the messages of brokers that send none.

import { ClusterError, type ErrorDetails, type Failure } from "@varve/model";
import { describe, expect, test } from "vitest";
import { connectionFailure, fromTrailers, toTrailers } from "../src/node/trailers.ts";
import { decodeProduceResponse, encodeProduceResponse } from "../src/produce/response-codec.ts";
import { ConnectionQuotaError } from "../src/wire/access-errors.ts";
import { errorStatus, fromStatus } from "../src/wire/status.ts";

function received(failure: Failure): unknown {
  const { message } = encodeProduceResponse({
    answers: [{ correlation: 1, results: [{ kind: "failed", failure }] }],
    creditBytes: 0,
  });
  return decodeProduceResponse(message as Uint8Array).answers[0]?.results[0];
}

function receivedError(sent: ClusterError): ClusterError {
  return fromStatus(fromTrailers(toTrailers(errorStatus(sent)) as Record<string, string>)!, "n1:7070");
}

describe("a produce result", () => {
  test.each<ErrorDetails>([
    { reason: "cleanup.policy" },
    { reason: "max.message.bytes", limit: 1_048_588, allowsAnyRatio: true },
    { reason: "message.timestamp.after.max.ms", limit: 0, nowMs: 1_700_000_000_000 },
  ])("carries $reason whatever its message says", (details) => {
    const failure = { code: "INVALID_RECORD", message: "reworded", details } as const;
    expect(received(failure)).toEqual({ kind: "failed", failure });
  });
});

describe("a status", () => {
  const code = "THROTTLING_QUOTA_EXCEEDED";

  test("identifies the connection quota by its reason", () => {
    expect(
      receivedError(new ClusterError(code, "reworded", { details: { reason: "connection-quota" } })),
    ).toBeInstanceOf(ConnectionQuotaError);
    expect(receivedError(new ClusterError(code, "too many requests"))).not.toBeInstanceOf(ConnectionQuotaError);
  });

  test("tells an unknown method from a feature that the peer rejects", () => {
    expect(fromStatus({ status: "UNIMPLEMENTED", message: "" }, "n1:7070").details).toEqual({
      reason: "unknown-method",
    });
    expect(receivedError(new ClusterError("UNSUPPORTED_VERSION", "needs level 3")).details).toBeUndefined();
  });

  test("tells a peer that does not speak HTTP/2 from a closed port", () => {
    expect(fromStatus(connectionFailure("read ECONNRESET"), "n1:9092").details).toEqual({
      reason: "connection-broken",
    });
    expect(fromStatus(connectionFailure("connect ECONNREFUSED"), "n1:9092").details).toBeUndefined();
  });
});
