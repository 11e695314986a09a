// The texts of `-ERR`. Clients match them, and most give up for good on one that they do not know,
// so a failure that reconnecting may cure closes the connection without any.

import type { CloseReason } from "@varve/listener";
import { bytesOfSubject, type Subject } from "@varve/model";

export const errorTexts = {
  unknownOperation: "Unknown Protocol Operation",
  parser: "Parser Error",
  headers: "Parser Error: invalid message headers",
  headersNotEnabled: "message headers not supported",
  noRespondersNeedsHeaders: "no responders requires headers support",
  clientProtocol: "invalid client protocol",
  controlLine: "maximum control line exceeded",
  payload: "Maximum Payload Violation",
  invalidSubject: "Invalid Subject",
  invalidPublishSubject: "Invalid Publish Subject",
  subscriptions: "maximum subscriptions exceeded",
  connections: "maximum connections exceeded",
  authorization: "Authorization Violation",
  loginTimeout: "Authentication Timeout",
  loginEnded: "User Authentication Expired",
  stale: "Stale Connection",
} as const;

/**
 * The error text for a denied publish. It names both subjects, since either may be the cause; clients find the
 * failed request by the first.
 */
export function publishDenial(subject: Subject, replyTo: Subject | undefined): string {
  return `Permissions Violation for Publish to "${subject}"${replyTo === undefined ? "" : ` with Reply of "${replyTo}"`}`;
}

export function subscriptionDenial(subject: Subject, queue: string | undefined): string {
  return `Permissions Violation for Subscription to "${subject}"${queue === undefined ? "" : ` using queue "${queue}"`}`;
}

export function closingText({ kind, message }: CloseReason): string | undefined {
  if (kind === "malformed" || kind === "too-large") return message;
  if (kind === "login-timeout") return errorTexts.loginTimeout;
  if (kind === "login-ended") return errorTexts.loginEnded;
  return kind === "overloaded" ? errorTexts.connections : undefined;
}

/**
 * Encodes an `-ERR` line.
 * @param text has one character per byte, and no line break.
 */
export function encodeError(text: string): Uint8Array {
  return bytesOfSubject(`-ERR '${text}'\r\n`);
}
