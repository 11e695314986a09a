// Reads CONNECT: the version, the heart-beats and the login.

import { type Credentials, passwordOrToken } from "@varve/listener";
import type { Headers, Version } from "./codec.ts";
import { invalidFrame, quoted, StompError } from "./errors.ts";
import { stompHeartbeatMsMin } from "./limits.ts";

export interface Handshake {
  readonly version: Version;
  /** The interval between this node's heart-beats; 0 for none. */
  readonly sendMs: number;
  /** The interval between the client's heart-beats; 0 for none. */
  readonly receiveMs: number;
  readonly credentials: Credentials;
  readonly clientId: string;
  readonly host: string;
}

/** The supported STOMP versions, newest first. */
export const versions: readonly Version[] = ["1.2", "1.1", "1.0"];

const clientIdLengthMax = 255;

/**
 * Negotiates a connection from the headers of its CONNECT frame.
 * @throws {StompError}
 */
export function parseConnect(headers: Headers): Handshake {
  const accepted = (headers.get("accept-version") ?? "1.0").split(",").map((text) => text.trim());
  const version = versions.find((known) => accepted.includes(known));
  if (version === undefined) throw new StompError("Version mismatch", "the supported versions are 1.0, 1.1 and 1.2");
  const heartbeat = headers.get("heart-beat") ?? "0,0";
  const intervals = /^\s*(\d{1,15})\s*,\s*(\d{1,15})\s*$/.exec(heartbeat);
  if (intervals === null) throw invalidFrame(`the header heart-beat is ${quoted(heartbeat)}, not two numbers`);
  const agreed = (text: string) => (Number(text) === 0 ? 0 : Math.max(Number(text), stompHeartbeatMsMin));
  const clientId = headers.get("client-id") ?? "";
  if (clientId.length > clientIdLengthMax)
    throw invalidFrame(`client-id has more than ${clientIdLengthMax} characters`);
  return {
    version,
    sendMs: agreed(intervals[2]!),
    receiveMs: agreed(intervals[1]!),
    credentials: credentialsOf(headers.get("login") ?? "", headers.get("passcode") ?? ""),
    clientId,
    host: headers.get("host") ?? "",
  };
}

function credentialsOf(user: string, password: string): Credentials {
  return password === "" ? { kind: "none" } : passwordOrToken(user, password);
}
