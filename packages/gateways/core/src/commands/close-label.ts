// Names the reason for a connection's close in logs and metrics.

import type { CloseLabel } from "@varve/listener";
import type { Failure } from "@varve/model";

/** Returns the metric label for a connection that closes because its login, a message or a subscription has failed. */
export function closeLabelOfFailure({ code }: Pick<Failure, "code">): CloseLabel {
  if (code === "SASL_AUTHENTICATION_FAILED" || code.endsWith("_AUTHORIZATION_FAILED")) return "denied";
  if (code === "MESSAGE_TOO_LARGE") return "too-large";
  if (code === "THROTTLING_QUOTA_EXCEEDED") return "quota";
  return code.startsWith("INVALID_") ? "protocol" : "unavailable";
}
