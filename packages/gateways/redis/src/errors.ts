// The error replies. Clients match the code at the start, and some the text, so those that Redis has are kept.

import type { Failure } from "@varve/model";

/** A command's error reply. The connection stays open. */
export class ReplyError extends Error {
  override readonly name = "ReplyError";
}

export const errorTexts = {
  noLogin: "NOAUTH Authentication required.",
  helloWithoutLogin:
    "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time",
  wrongPassword: "WRONGPASS invalid username-password pair or user is disabled.",
  versionNotInteger: "ERR Protocol version is not an integer or out of range",
  protocolVersion: "NOPROTO unsupported protocol version",
  syntax: "ERR syntax error",
  notInteger: "ERR value is not an integer or out of range",
  inTransaction: "ERR Command not allowed inside a transaction",
  aborted: "EXECABORT Transaction discarded because of previous errors.",
  longReply: "OOM the reply to EXEC is too long",
  noCluster: "ERR This instance has cluster support disabled",
} as const;

export function arityError(name: string): ReplyError {
  return new ReplyError(`ERR wrong number of arguments for '${name}' command`);
}

export function unknownCommand(name: string): ReplyError {
  return new ReplyError(
    `ERR unknown command '${name.slice(0, 128)}': Varve serves Redis Pub/Sub only, without keys, streams or scripts`,
  );
}

export function unknownSubcommand(name: string, subcommand: string): ReplyError {
  return new ReplyError(`ERR unknown subcommand '${subcommand.slice(0, 128)}' of ${name.toUpperCase()}`);
}

export function subscribedError(name: string): ReplyError {
  return new ReplyError(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  );
}

/** Returns the text of the error reply for a failure of the cluster, or for a denial. */
export function failureText(failure: Failure & { readonly isUnknown?: boolean }): string {
  if (failure.code === "TOPIC_AUTHORIZATION_FAILED")
    return `NOPERM this user has no permissions to access one of the channels used as arguments: ${failure.message}`;
  return `ERR ${failure.code}: ${failure.message}${failure.isUnknown ? "; the message may have been published" : ""}`;
}
