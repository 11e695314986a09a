// The names of virtual hosts, exchanges and queues, and the topic names that stand for them.

import { type ClientName, homeTopicOf } from "@varve/gateway";
import { digestOf, encodeUtf8 } from "@varve/model";
import { ExchangeError } from "../errors.ts";
import { nameBytesMax } from "../limits.ts";

export const defaultVirtualHost = "/";
/** The prefix of the exchange and queue names that clients cannot declare. */
export const reservedPrefix = "amq.";
export const serverNamePrefix = "amq.gen-";
export const replyName = "amq.rabbitmq.reply-to";
export const replyPrefix: string = `${replyName}.`;

/**
 * Matches a virtual host name that can appear unchanged in a topic name. It has no dot, so its topic prefix is not
 * the start of a longer one.
 */
const plainHost = /^(?!amqp?$)[a-zA-Z0-9][\w-]{0,99}$/;

/** Names a queue or exchange in the words of RabbitMQ's errors, since some clients parse them. */
export function describe(kind: "queue" | "exchange", virtualHost: string, name: string): string {
  return `${kind} '${name.slice(0, nameBytesMax)}' in vhost '${virtualHost}'`;
}

export function notFound(kind: "queue" | "exchange", virtualHost: string, name: string): ExchangeError {
  return new ExchangeError("not-found", `no ${describe(kind, virtualHost, name)}`);
}

export function isTooLong(name: string): boolean {
  return name.length > nameBytesMax / 3 && (name.length > nameBytesMax || encodeUtf8(name).length > nameBytesMax);
}

/**
 * Validates the name of an exchange, queue or virtual host.
 * @throws {ExchangeError} "precondition"
 */
export function checkName(kind: string, name: string): void {
  if (isTooLong(name)) throw new ExchangeError("precondition", `${kind} may have at most ${nameBytesMax} bytes`);
  if (/[\0\p{Surrogate}]/u.test(name))
    throw new ExchangeError("precondition", `${kind} must be Unicode text without NUL`);
}

/** Whether a queue's name is server-generated. Such a name cannot be guessed, so sending to it needs no ACL. */
export function isSecretName(queue: string): boolean {
  return queue.startsWith(serverNamePrefix) || queue.startsWith(replyPrefix);
}

/**
 * The topic name that a queue gets unless it is taken. It is also the ACL resource of an exchange, or of a queue
 * without a topic.
 */
export function topicNameOf(virtualHost: string, name: string): string {
  return homeTopicOf(clientNameOf(virtualHost, name));
}

/** Converts a queue's or an exchange's name to the form from which its topic name and ACL resource are derived. */
export function clientNameOf(virtualHost: string, name: string): ClientName {
  return { protocol: "amqp", wanted: topicPrefixOf(virtualHost) + name, identity: [virtualHost, name] };
}

/**
 * The prefix of a virtual host's topic names; empty for `/`. Two hosts can have the same prefix, as `shop` and
 * `/shop` do.
 */
export function topicPrefixOf(virtualHost: string): string {
  if (virtualHost === defaultVirtualHost) return "";
  const host = virtualHost.replace(/^\//, "");
  if (plainHost.test(host)) return `${host}.`;
  const words = host.slice(0, 100).match(/[a-zA-Z0-9]+/g) ?? ["vhost"];
  return `${words.join("-")}-${digestOf([virtualHost])}.`;
}

/**
 * The share group id of a temporary queue. Listings and metrics show it, so it has only the start of a
 * server-generated name.
 */
export function sharedGroupIdOf(name: string, queueId: string): string {
  const shown = name.slice(0, isSecretName(name) ? serverNamePrefix.length + 4 : 64);
  return `amqp.${shown.replace(/[^\w-]/g, "_")}.${queueId}`;
}
