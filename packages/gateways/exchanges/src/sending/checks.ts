// Whether a client may publish a message.

import { type BusCaller, checkReplySubject, type Gateway } from "@varve/gateway";
import { subjectOfText } from "@varve/model";
import { ExchangeError } from "../errors.ts";
import { parseAddress } from "../message/address.ts";
import type { Message } from "../message/message.ts";
import { isBusExchange } from "../topology/access.ts";
import type { Topology } from "../topology/contract.ts";
import { messageHeadersMax } from "./limits.ts";

export interface CheckHost {
  readonly gateway: Gateway;
  readonly topology: Topology;
  /**
   * Whether a message's user id must be the publisher's. False without access control, where a client's user is
   * not known.
   */
  readonly checksUserIds: boolean;
}

/** Checks whether a caller may publish this message. A denial is audited. */
export function checkMessage(
  { gateway, topology, checksUserIds }: CheckHost,
  caller: BusCaller,
  virtualHost: string,
  { exchange, routingKey, moreRoutingKeys, properties: { userId, replyTo }, headers }: Message,
): ExchangeError | undefined {
  let denial = topology.checkPublish(caller, virtualHost, exchange, routingKey);
  if (moreRoutingKeys !== undefined)
    for (const key of moreRoutingKeys) denial ??= topology.checkPublish(caller, virtualHost, exchange, key);
  if (denial !== undefined) return denial;
  if (headers.length > messageHeadersMax)
    return new ExchangeError("too-large", `a message has ${headers.length} headers; the limit is ${messageHeadersMax}`);
  const { principal, permissions } = caller.session;
  if (checksUserIds && userId !== undefined && userId !== principal.user) {
    const text = `user_id property set to '${userId.slice(0, 255)}' but authenticated user was '${principal.user}'`;
    return new ExchangeError("precondition", text);
  }
  const replyKey = replyTo === undefined ? undefined : busKeyOf(virtualHost, replyTo);
  if (replyKey === undefined) return undefined;
  const failure = checkReplySubject(
    permissions,
    caller.clientId,
    gateway.routes.route("amqp", subjectOfText(replyKey)),
  );
  return failure && new ExchangeError("denied", failure.message);
}

/**
 * Returns the routing key of a reply address on the exchange that shares its subjects with other protocols (see
 * `isBusExchange`). That key needs an ACL check. Other reply addresses are not checked, as on RabbitMQ: Celery
 * names a queue even if it expects no reply.
 */
function busKeyOf(virtualHost: string, replyTo: string): string | undefined {
  if (!replyTo.includes("/")) return undefined;
  try {
    const address = parseAddress(replyTo);
    return address.kind === "exchange" && isBusExchange(virtualHost, address.exchange) ? address.routingKey : undefined;
  } catch (error) {
    // No responder can publish to it either.
    if (error instanceof ExchangeError) return undefined;
    throw error;
  }
}
