// SQS's errors. Each has two names: its shape's in the JSON protocol, and an older code in the query
// protocol. SDKs that speak JSON still report the older one, so a response carries both.
// SNS has its own names for some.

import { ClusterError } from "@varve/model";

interface ErrorKind {
  readonly status: number;
  /** The error's code on the wire. By default it is the error's name. */
  readonly code?: string;
}

const errorKinds = {
  AccessDenied: { status: 403 },
  AuthorizationError: { status: 403 },
  BatchEntryIdsNotDistinct: { status: 400, code: "AWS.SimpleQueueService.BatchEntryIdsNotDistinct" },
  BatchRequestTooLong: { status: 400, code: "AWS.SimpleQueueService.BatchRequestTooLong" },
  EmptyBatchRequest: { status: 400, code: "AWS.SimpleQueueService.EmptyBatchRequest" },
  IncompleteSignature: { status: 400 },
  InternalFailure: { status: 500 },
  InvalidAction: { status: 400 },
  InvalidAttributeName: { status: 400 },
  InvalidAttributeValue: { status: 400 },
  InvalidBatchEntryId: { status: 400, code: "AWS.SimpleQueueService.InvalidBatchEntryId" },
  InvalidClientTokenId: { status: 403 },
  InvalidMessageContents: { status: 400 },
  InvalidParameter: { status: 400 },
  InvalidParameterValue: { status: 400 },
  MalformedQueryString: { status: 400 },
  MessageNotInflight: { status: 400, code: "AWS.SimpleQueueService.MessageNotInflight" },
  MissingAction: { status: 400 },
  MissingAuthenticationToken: { status: 403 },
  MissingParameter: { status: 400 },
  NotFound: { status: 404 },
  OverLimit: { status: 403 },
  ParameterValueInvalid: { status: 400 },
  PurgeQueueInProgress: { status: 403, code: "AWS.SimpleQueueService.PurgeQueueInProgress" },
  QueueDeletedRecently: { status: 400, code: "AWS.SimpleQueueService.QueueDeletedRecently" },
  QueueDoesNotExist: { status: 400, code: "AWS.SimpleQueueService.NonExistentQueue" },
  QueueNameExists: { status: 400, code: "QueueAlreadyExists" },
  ReceiptHandleIsInvalid: { status: 404 },
  RequestThrottled: { status: 403 },
  ResourceNotFound: { status: 404 },
  ResourceNotFoundException: { status: 404 },
  SerializationException: { status: 400 },
  ServiceUnavailable: { status: 503 },
  SignatureDoesNotMatch: { status: 403 },
  SubscriptionLimitExceeded: { status: 403 },
  Throttled: { status: 429 },
  TooManyEntriesInBatchRequest: { status: 400, code: "AWS.SimpleQueueService.TooManyEntriesInBatchRequest" },
  TopicLimitExceeded: { status: 403 },
  UnsupportedOperation: { status: 400, code: "AWS.SimpleQueueService.UnsupportedOperation" },
} as const;

export type SqsErrorType = keyof typeof errorKinds;

export class SqsError extends Error {
  override readonly name = "SqsError";
  readonly type: SqsErrorType;
  readonly code: string;
  readonly status: number;

  constructor(type: SqsErrorType, message: string, options?: ErrorOptions) {
    super(message, options);
    const kind: ErrorKind = errorKinds[type];
    this.type = type;
    this.code = kind.code ?? type;
    this.status = kind.status;
  }

  get fault(): "Sender" | "Receiver" {
    return this.status < 500 ? "Sender" : "Receiver";
  }
}

export const invalidValue = (message: string): SqsError => new SqsError("InvalidParameterValue", message);

/** The error for a missing queue, in AWS's exact words, which some frameworks look for. */
export const noSuchQueue = (): SqsError => new SqsError("QueueDoesNotExist", "The specified queue does not exist.");

/** A client's text, shortened for an error message. */
export const quoted = (text: string): string => JSON.stringify(text.slice(0, 100));

/**
 * Converts an error to an `SqsError`.
 * @throws the error, if it is neither SQS's nor the cluster's.
 */
export function sqsErrorOf(error: unknown): SqsError {
  if (error instanceof SqsError) return error;
  if (!(error instanceof ClusterError)) throw error;
  const { code, message } = error;
  if (code.endsWith("_AUTHORIZATION_FAILED")) return new SqsError("AccessDenied", message);
  switch (code) {
    case "UNKNOWN_TOPIC_OR_PARTITION":
    case "UNKNOWN_TOPIC_ID":
      return noSuchQueue();
    case "THROTTLING_QUOTA_EXCEEDED":
      return new SqsError("RequestThrottled", message);
    case "POLICY_VIOLATION":
      return new SqsError("OverLimit", message);
    case "MESSAGE_TOO_LARGE":
    case "INVALID_RECORD":
    case "INVALID_CONFIG":
    case "INVALID_REQUEST":
      return invalidValue(message);
    default:
      return new SqsError("ServiceUnavailable", `${code}: ${message}`, { cause: error });
  }
}

const snsTypes: { readonly [Type in SqsErrorType]?: SqsErrorType } = {
  AccessDenied: "AuthorizationError",
  InvalidParameterValue: "InvalidParameter",
  MissingParameter: "InvalidParameter",
  OverLimit: "TopicLimitExceeded",
  RequestThrottled: "Throttled",
};

export const noSuchTopic = (): SqsError => new SqsError("NotFound", "the topic does not exist");

/**
 * Converts an error from the code that SNS shares with SQS to SNS's form, in which the code on the wire is the
 * error's `type`.
 */
export function snsErrorOf(error: SqsError): SqsError {
  if (error.type === "QueueDoesNotExist") return noSuchTopic();
  return new SqsError(snsTypes[error.type] ?? error.type, error.message);
}

/** Runs `work` for one entry of a batch, and returns its result, or its error instead of throwing. */
export function orError<Value>(work: () => Value): Value | SqsError {
  try {
    return work();
  } catch (error) {
    return sqsErrorOf(error);
  }
}
