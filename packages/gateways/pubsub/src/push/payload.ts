// The HTTP request that pushes one message.

import { encodeUtf8, isoTimeOf, toBase64 } from "@varve/model";
import type { HttpPostRequest } from "@varve/runtime";
import type { Delivery } from "../delivery/receiver.ts";
import type { PushSettings } from "../resources/registries.ts";

const headerName = /^[!#$%&'*+.^_`|~0-9a-z-]+$/;
const headerValue = /^[\t -~]*$/;
/**
 * Matches the HTTP headers that a message's attributes must not set, since a publisher must not steer the push
 * request or its framing.
 */
const reservedHeader =
  /^(host|connection|keep-alive|upgrade|expect|te|trailer|transfer-encoding|content-length|proxy-.*|x-goog-pubsub-.*)$/;
/**
 * The most bytes of attributes that are pushed as HTTP headers. Servers reject large headers, which would block
 * the message for good.
 */
const attributeHeaderBytesMax = 7_000;
const userAgent = { "user-agent": "varve" } as const;

export function pushRequest(subscription: string, push: PushSettings, delivery: Delivery): HttpPostRequest {
  const { data, attributes, messageId, orderingKey } = delivery.message;
  const publishTime = isoTimeOf(delivery.message.publishTime ?? 0);
  const url = push.endpoint;
  if (push.payload === "bare") return { url, headers: userAgent, body: data };
  if (push.payload === "bare-with-metadata") {
    const headers = {
      ...userAgent,
      ...attributeHeaders(attributes),
      "x-goog-pubsub-subscription-name": subscription,
      "x-goog-pubsub-message-id": messageId,
      "x-goog-pubsub-publish-time": publishTime,
      ...(orderingKey !== "" && fits(orderingKey, 1_024) && { "x-goog-pubsub-ordering-key": orderingKey }),
    };
    return { url, headers, body: data };
  }
  const message = {
    attributes: attributes.size === 0 ? undefined : Object.fromEntries(attributes),
    data: data.length === 0 ? undefined : toBase64(data),
    messageId,
    message_id: messageId,
    orderingKey: orderingKey || undefined,
    publishTime,
    publish_time: publishTime,
  };
  const json = JSON.stringify({ deliveryAttempt: delivery.deliveryAttempt || undefined, message, subscription });
  return { url, headers: { ...userAgent, "content-type": "application/json" }, body: encodeUtf8(json) };
}

/** Converts a message's attributes to HTTP headers, and leaves out those that cannot be headers. */
function attributeHeaders(attributes: ReadonlyMap<string, string>): Record<string, string> {
  const headers = new Map<string, string>();
  let freeBytes = attributeHeaderBytesMax;
  for (const [key, value] of attributes) {
    const name = key.toLowerCase();
    if (!headerName.test(name) || reservedHeader.test(name) || !fits(value, freeBytes - name.length)) continue;
    headers.set(name, value);
    freeBytes -= name.length + value.length + 4;
  }
  return Object.fromEntries(headers);
}

function fits(value: string, lengthMax: number): boolean {
  return value.length <= lengthMax && headerValue.test(value);
}
