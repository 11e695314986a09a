// The status of a failed Records call.

import { type Failure, withoutRelayAddresses } from "@varve/model";
import type { StreamStatus } from "@varve/runtime";
import { failedStatus } from "@varve/transport-grpc";

/**
 * Converts a failure to a gRPC status whose message repeats the error's name, since generic clients print the
 * message but hide the trailer.
 */
export function namedStatus(failure: Failure): StreamStatus {
  return failedStatus(failure.code, namedMessage(failure));
}

export function namedMessage({ code, message }: Failure): string {
  return `${code}: ${withoutRelayAddresses(message)}`;
}
