// The status of a failed Records call.

import type { Failure } from "@varve/model";
import type { StreamStatus } from "@varve/runtime";
import { failedStatus } from "@varve/transport-grpc";

/** Generic clients print the message but hide the trailer, so the message repeats the error's name. */
export function namedStatus({ code, message }: Failure): StreamStatus {
  return failedStatus(code, `${code}: ${message}`);
}
