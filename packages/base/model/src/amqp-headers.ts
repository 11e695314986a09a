// The headers in which AMQP and STOMP messages keep their properties. This is a stored format:
// docs/formats/amqp-messages.md.

export const amqpHeaderPrefix = "varve.via.amqp.";

export const amqpHeaders = {
  exchange: "varve.via.amqp.exchange",
  routingKey: "varve.via.amqp.routing-key",
  contentEncoding: "varve.via.amqp.content-encoding",
  replyTo: "varve.via.amqp.reply-to",
  messageId: "varve.via.amqp.message-id",
  type: "varve.via.amqp.type",
  userId: "varve.via.amqp.user-id",
  userProof: "varve.via.amqp.user-proof",
  appId: "varve.via.amqp.app-id",
  groupId: "varve.via.amqp.group-id",
  timestampMs: "varve.via.amqp.timestamp",
  priority: "varve.via.amqp.priority",
  ttlMs: "varve.via.amqp.ttl",
  expiresAtMs: "varve.via.amqp.expires-at",
  deliveryMode: "varve.via.amqp.mode",
  types: "varve.via.amqp.types",
  deaths: "varve.via.amqp.deaths",
  amqp091: "varve.via.amqp.091",
  amqp10: "varve.via.amqp.10",
  /** The prefix that is put before the name of an application's header if it would be mistaken for one of Varve's. */
  escaped: "varve.via.amqp.header.",
} as const;
