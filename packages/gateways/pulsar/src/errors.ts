// Pulsar's error codes, and those that stand for the cluster's errors.

import { ClusterError, type ErrorCode } from "@varve/model";

export const serverErrors = {
  AuthenticationError: 3,
  AuthorizationError: 4,
  ConsumerBusy: 5,
  /** The Pulsar error code after which a client looks the topic up again, and retries. */
  ServiceNotReady: 6,
  ChecksumError: 9,
  TopicNotFound: 11,
  ConsumerNotFound: 13,
  ProducerBusy: 16,
  InvalidTopicName: 17,
  IncompatibleSchema: 18,
  ConsumerAssignError: 19,
  NotAllowedError: 22,
  ProducerFenced: 25,
} as const;

export type ServerError = keyof typeof serverErrors;

export class PulsarError extends Error {
  override readonly name = "PulsarError";
  readonly code: ServerError;

  constructor(code: ServerError, message: string) {
    super(message);
    this.code = code;
  }

  /** The error's code and message, under the field names that most responses use. */
  get fields(): { readonly error: number; readonly message: string } {
    return { error: serverErrors[this.code], message: this.message };
  }
}

const codes: { readonly [Code in ErrorCode]?: ServerError } = {
  TOPIC_AUTHORIZATION_FAILED: "AuthorizationError",
  GROUP_AUTHORIZATION_FAILED: "AuthorizationError",
  CLUSTER_AUTHORIZATION_FAILED: "AuthorizationError",
  INVALID_TOPIC_EXCEPTION: "InvalidTopicName",
  INVALID_CONFIG: "NotAllowedError",
  INVALID_REQUEST: "NotAllowedError",
  INVALID_RECORD: "NotAllowedError",
  INVALID_TIMESTAMP: "NotAllowedError",
  MESSAGE_TOO_LARGE: "NotAllowedError",
  POLICY_VIOLATION: "NotAllowedError",
  UNSUPPORTED_COMPRESSION_TYPE: "NotAllowedError",
};

/** Converts a caught error to a `PulsarError`. Rethrows anything but a `PulsarError` or a `ClusterError`. */
export function pulsarErrorOf(error: unknown): PulsarError {
  if (error instanceof PulsarError) return error;
  if (!(error instanceof ClusterError)) throw error;
  return new PulsarError(codes[error.code] ?? "ServiceNotReady", error.message);
}

/** Recodes permanent errors, so that a client library reports them to its caller instead of retrying. */
export interface ErrorDialect {
  ofSend(error: PulsarError): PulsarError;
  ofRequest(error: PulsarError): PulsarError;
}

const standardDialect: ErrorDialect = { ofSend: (error) => error, ofRequest: (error) => error };

/**
 * The C++ library, which the Python and Node clients wrap, fails a send only for ChecksumError. For any other code
 * it closes the whole connection and sends the message again, without end. It retries InvalidTopicName until its
 * operation timeout. It logs the message of both.
 */
const cppDialect: ErrorDialect = {
  ofSend: ({ message }) => new PulsarError("ChecksumError", message),
  ofRequest: (error) => (error.code === "InvalidTopicName" ? notAllowed(error.message) : error),
};

/**
 * Chooses the error codes that suit a client library.
 * @param clientVersion as in CONNECT.
 */
export function dialectOf(clientVersion: string): ErrorDialect {
  return clientVersion.startsWith("Pulsar-CPP") ? cppDialect : standardDialect;
}

export function notAllowed(message: string): PulsarError {
  return new PulsarError("NotAllowedError", message);
}

export function noTransactions(): PulsarError {
  return notAllowed("Varve does not support Pulsar's transactions");
}
