// What a connection negotiates before it opens: capabilities, the login and its limits.

import type { ProtocolContext } from "@varve/gateway";
import type { HeaderTable } from "@varve/gateway-exchanges";
import { type Connection, type Credentials, passwordOrToken } from "@varve/listener";
import { decodeUtf8, encodeUtf8 } from "@varve/model";
import { AmqpError } from "./errors.ts";
import { channelsMax, frameBytesMax, frameBytesMin } from "./limits.ts";
import type { Fields } from "./methods.ts";
import { fieldOf, isKind, readEntries } from "./tables.ts";
import { Reader } from "./wire.ts";

const capabilities = [
  "publisher_confirms",
  "exchange_exchange_bindings",
  "basic.nack",
  "consumer_cancel_notify",
  "connection.blocked",
  "authentication_failure_close",
  "per_consumer_qos",
  "direct_reply_to",
];

export function greeting({ version, clusterId }: ProtocolContext, connection: Connection): Fields<"connection.start"> {
  return {
    major: 0,
    minor: 9,
    properties: [
      ["capabilities", { kind: "table", entries: capabilities.map((name) => [name, true]) }],
      ["cluster_name", clusterId],
      ["platform", "Node.js"],
      ["product", "Varve"],
      ["version", version],
    ],
    mechanisms: encodeUtf8(mechanismsOf(connection).join(" ")),
    locales: encodeUtf8("en_US"),
  };
}

function mechanismsOf({ isTls, needsCredentials }: Connection): string[] {
  return ["PLAIN", "AMQPLAIN", ...(isTls ? ["EXTERNAL"] : []), ...(needsCredentials ? [] : ["ANONYMOUS"])];
}

export interface ClientTraits {
  readonly takesBlocked: boolean;
  /** Whether the client understands a `basic.cancel` from the server. */
  readonly takesCancelNotices: boolean;
  /**
   * Whether the client expects a higher prefetch to apply to its running consumers. Celery raises the prefetch for
   * each task with a future start time, and asks for a global prefetch only if the server is named RabbitMQ.
   */
  readonly raisesPrefetch: boolean;
}

export function traitsOf(clientProperties: HeaderTable): ClientTraits {
  const table = fieldOf(clientProperties, "capabilities");
  const has = (name: string) => isKind(table, "table") && fieldOf(table.entries, name) === true;
  return {
    takesBlocked: has("connection.blocked"),
    takesCancelNotices: has("consumer_cancel_notify"),
    raisesPrefetch: fieldOf(clientProperties, "product") === "py-amqp",
  };
}

/**
 * Parses the SASL response of `connection.start-ok`.
 * @returns the user name, which may be empty, and the credentials.
 */
export function loginOf({ mechanism, response }: Fields<"connection.start-ok">): [string, Credentials] {
  if (mechanism === "EXTERNAL" || mechanism === "ANONYMOUS") return ["", { kind: "none" }];
  let user: unknown;
  let password: unknown;
  if (mechanism === "PLAIN") [, user, password] = decodeUtf8(response).split("\0", 3);
  else if (mechanism === "AMQPLAIN") {
    const table = readEntries(new Reader(response));
    user = fieldOf(table, "LOGIN");
    password = fieldOf(table, "PASSWORD");
  } else throw new AmqpError("COMMAND_INVALID", `unknown authentication mechanism '${mechanism}'`);
  if (typeof user !== "string" || typeof password !== "string")
    throw new AmqpError("ACCESS_REFUSED", `the ${mechanism} response lacks a user name or a password`);
  return [user, passwordOrToken(user, password)];
}

/** Builds the credentials for a user's new secret from `connection.update-secret`. */
export function credentialsOf(user: string, secret: Uint8Array): Credentials {
  return passwordOrToken(user, decodeUtf8(secret));
}

/**
 * Returns the channel and frame limits that the client has agreed to. A client sends 0 for no limit of its own.
 * @throws {AmqpError}
 */
export function limitsOf({ channelMax, frameMax }: Fields<"connection.tune-ok">): {
  readonly channelsMax: number;
  readonly frameBytesMax: number;
} {
  const notAllowed = (cause: string) => new AmqpError("NOT_ALLOWED", `negotiated ${cause}`);
  if (channelMax > channelsMax)
    throw notAllowed(`channel_max = ${channelMax} is higher than the maximum allowed value (${channelsMax})`);
  if (frameMax > frameBytesMax)
    throw notAllowed(`frame_max = ${frameMax} is higher than the maximum allowed value (${frameBytesMax})`);
  if (frameMax !== 0 && frameMax < frameBytesMin)
    throw notAllowed(`frame_max = ${frameMax} is lower than the minimum allowed value (${frameBytesMin})`);
  return { channelsMax: channelMax || channelsMax, frameBytesMax: frameMax || frameBytesMax };
}
