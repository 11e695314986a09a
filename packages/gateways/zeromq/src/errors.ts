// What an ERROR command tells a client. During the handshake, libzmq stops reconnecting after one.

import type { CloseReason } from "@varve/listener";
import type { Failure } from "@varve/model";

/**
 * The status of a denied login. libzmq reports this, and no other text, as a failed authentication. Source:
 * ZeroMQ's RFC 27.
 */
const deniedStatus = "400";

/**
 * The text of the ERROR for a failed handshake.
 * @returns undefined if the client should try again.
 */
export function handshakeErrorOf({ code }: Failure): string | undefined {
  return code === "SASL_AUTHENTICATION_FAILED" || code === "TOPIC_AUTHORIZATION_FAILED" ? deniedStatus : undefined;
}

/** Whether the client caused this close, so that it would meet the same error again after reconnecting. */
export function isClientsFault({ kind }: CloseReason): boolean {
  return kind === "malformed" || kind === "too-large" || kind === "login-ended";
}
