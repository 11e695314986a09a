// Exit codes of the commands. `varve server` has its own, in @varve/server.

import type { ErrorCode } from "@varve/model";

export const exitCodes = {
  ok: { code: 0, about: "Success." },
  failed: { code: 1, about: "The operation failed, or verification found corruption." },
  usage: { code: 2, about: "Invalid arguments, flags or environment variables; all problems are printed." },
  notFound: { code: 3, about: "The topic, group, node, file or other resource does not exist." },
  denied: { code: 4, about: "The login or the TLS handshake failed, or permission was denied." },
  unreachable: { code: 5, about: "No broker is reachable, or the request timed out." },
  partial: { code: 6, about: "Partial success; the output says what failed." },
  conditionNotMet: {
    code: 7,
    about:
      "A condition was not met, such as an unhealthy cluster, lag above --max, or a destructive command without --yes.",
  },
  interrupted: { code: 130, about: "Interrupted." },
} as const;

export type Exit = keyof typeof exitCodes;

const exitOfCode: Partial<Record<ErrorCode, Exit>> = {
  UNKNOWN_TOPIC_OR_PARTITION: "notFound",
  UNKNOWN_TOPIC_ID: "notFound",
  BROKER_ID_NOT_REGISTERED: "notFound",
  GROUP_ID_NOT_FOUND: "notFound",
  TRANSACTIONAL_ID_NOT_FOUND: "notFound",
  COORDINATOR_NOT_AVAILABLE: "unreachable",
  NETWORK_EXCEPTION: "unreachable",
  REQUEST_TIMED_OUT: "unreachable",
  BROKER_NOT_AVAILABLE: "unreachable",
  RESOURCE_NOT_FOUND: "notFound",
  SASL_AUTHENTICATION_FAILED: "denied",
  UNSUPPORTED_SASL_MECHANISM: "denied",
  TOPIC_AUTHORIZATION_FAILED: "denied",
  GROUP_AUTHORIZATION_FAILED: "denied",
  CLUSTER_AUTHORIZATION_FAILED: "denied",
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: "denied",
  INVALID_CONFIG: "usage",
  INVALID_GROUP_ID: "usage",
};

/** The exit status of a command that failed with `code`. */
export function exitOf(code: ErrorCode): Exit {
  return exitOfCode[code] ?? "failed";
}
