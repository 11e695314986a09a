// MQTT's reason codes (MQTT 5, section 2.4), and the code that each failure gets.

import { type CloseLabel, type CloseReason, FrameError } from "@varve/listener";
import { ClusterError, type ErrorCode } from "@varve/model";

export const reasonCodes = {
  success: 0x00,
  noSubscriptionExisted: 0x11,
  unspecifiedError: 0x80,
  malformedPacket: 0x81,
  protocolError: 0x82,
  implementationSpecificError: 0x83,
  unsupportedProtocolVersion: 0x84,
  clientIdentifierNotValid: 0x85,
  badUserNameOrPassword: 0x86,
  notAuthorized: 0x87,
  serverUnavailable: 0x88,
  serverBusy: 0x89,
  serverShuttingDown: 0x8b,
  badAuthenticationMethod: 0x8c,
  keepAliveTimeout: 0x8d,
  sessionTakenOver: 0x8e,
  topicFilterInvalid: 0x8f,
  topicNameInvalid: 0x90,
  packetIdentifierNotFound: 0x92,
  receiveMaximumExceeded: 0x93,
  topicAliasInvalid: 0x94,
  packetTooLarge: 0x95,
  quotaExceeded: 0x97,
} as const;

/** The error for a packet that breaks the MQTT specification. The connection must close. */
export class PacketError extends FrameError {
  /** The reason code to send in a CONNACK or DISCONNECT. */
  readonly reasonCode: number;

  constructor(reasonCode: number, message: string) {
    super(message, reasonCode === reasonCodes.packetTooLarge ? "too-large" : "malformed");
    this.reasonCode = reasonCode;
  }
}

export function malformed(message: string): PacketError {
  return new PacketError(reasonCodes.malformedPacket, message);
}

export function protocolError(message: string): PacketError {
  return new PacketError(reasonCodes.protocolError, message);
}

/**
 * Checks the size of a response that cannot be shortened.
 * @throws {PacketError} if the client would not accept it (MQTT-3.1.2-24).
 */
export function checkResponseSize(name: string, response: Uint8Array, maximumPacketSize: number | undefined): void {
  if (maximumPacketSize === undefined || response.length <= maximumPacketSize) return;
  const limit = `the client's Maximum Packet Size is ${maximumPacketSize}`;
  throw new PacketError(reasonCodes.packetTooLarge, `a ${name} of ${response.length} bytes is too large: ${limit}`);
}

const codeOfError: { readonly [Code in ErrorCode]?: number } = {
  TOPIC_AUTHORIZATION_FAILED: reasonCodes.notAuthorized,
  GROUP_AUTHORIZATION_FAILED: reasonCodes.notAuthorized,
  CLUSTER_AUTHORIZATION_FAILED: reasonCodes.notAuthorized,
  SASL_AUTHENTICATION_FAILED: reasonCodes.notAuthorized,
  POLICY_VIOLATION: reasonCodes.quotaExceeded,
  THROTTLING_QUOTA_EXCEEDED: reasonCodes.quotaExceeded,
  MESSAGE_TOO_LARGE: reasonCodes.quotaExceeded,
  RECORD_LIST_TOO_LARGE: reasonCodes.quotaExceeded,
  INVALID_RECORD: reasonCodes.implementationSpecificError,
  INVALID_CONFIG: reasonCodes.implementationSpecificError,
  INVALID_REQUEST: reasonCodes.implementationSpecificError,
  UNSUPPORTED_VERSION: reasonCodes.implementationSpecificError,
};

/** Maps an error to an MQTT 5 reason code that is valid in CONNACK, PUBACK, PUBREC, SUBACK and DISCONNECT alike. */
export function reasonCodeOf(error: ClusterError): number {
  return codeOfError[error.code] ?? reasonCodes.unspecifiedError;
}

const labelOfCode: { readonly [reasonCode: number]: CloseLabel } = {
  [reasonCodes.unspecifiedError]: "unavailable",
  [reasonCodes.serverUnavailable]: "unavailable",
  [reasonCodes.badUserNameOrPassword]: "denied",
  [reasonCodes.notAuthorized]: "denied",
  [reasonCodes.sessionTakenOver]: "takeover",
  [reasonCodes.packetTooLarge]: "too-large",
  [reasonCodes.quotaExceeded]: "quota",
};

/** Returns the label under which the node logs and counts a connection that closes with this reason code. */
export function closeLabelOf(reasonCode: number): CloseLabel {
  return labelOfCode[reasonCode] ?? "protocol";
}

/** The reason code of the DISCONNECT that precedes a close, for each reason why the listener closes a connection. */
export const closeReasonCodes: { readonly [Kind in CloseReason["kind"]]: number } = {
  malformed: reasonCodes.malformedPacket,
  "too-large": reasonCodes.packetTooLarge,
  "login-timeout": reasonCodes.unspecifiedError,
  "login-ended": reasonCodes.notAuthorized,
  idle: reasonCodes.keepAliveTimeout,
  "slow-reader": reasonCodes.quotaExceeded,
  overloaded: reasonCodes.serverBusy,
  shutdown: reasonCodes.serverShuttingDown,
  internal: reasonCodes.unspecifiedError,
};

/** The CONNACK return code of MQTT 3.1.1 (section 3.2.2.3) for a reason code. */
export function returnCodeOf(reasonCode: number): number {
  switch (reasonCode) {
    case reasonCodes.success:
      return 0;
    case reasonCodes.unsupportedProtocolVersion:
      return 1;
    case reasonCodes.clientIdentifierNotValid:
      return 2;
    case reasonCodes.badUserNameOrPassword:
      return 4;
    case reasonCodes.notAuthorized:
      return 5;
    default:
      return 3;
  }
}

/** Returns a caught `ClusterError` as a value, and rethrows any other error. */
export function clusterErrorOf(error: unknown): ClusterError {
  if (error instanceof ClusterError) return error;
  throw error;
}
