// Ack ids, and the encoder of a stream's messages.

import { expect, test } from "vitest";
import { decodeAckId, holderSuffix, placeSuffix } from "../src/delivery/ack-id.ts";
import { decode } from "../src/wire/decode.ts";
import { encode } from "../src/wire/encode.ts";
import { streamingPullResponse } from "../src/wire/messages.ts";
import { encodeReceived } from "../src/wire/received-messages.ts";

test("an ack id has its own holder and place, whatever was decoded before it", () => {
  const holder = { nodeId: 2, streamId: 7 };
  const place = { partition: 1, offset: 9, previous: 4 };
  const texts = [holderSuffix(holder), "", holderSuffix(holder) + placeSuffix(place), placeSuffix(place)];
  expect(texts).toEqual([".s2-7", "", ".s2-7.k1-9-4", ".k1-9-4"]);
  expect(texts.map((suffix) => decodeAckId(`r-1${suffix}`))).toEqual([
    { receipt: "r-1", holder },
    { receipt: "r-1" },
    { receipt: "r-1", holder, place },
    { receipt: "r-1", place },
  ]);
  for (const text of ["", ".s2-7", "r.", "r.s2", "r!.s2-7", "r.s2-7.x", "r".repeat(201)])
    expect(decodeAckId(text), text).toBeUndefined();
});

test("a stream's response decodes to its messages and its other fields", () => {
  const none = new Map();
  const receivedMessages = [0, 127, 128, 20_000, 5].map((size, at) => ({
    ackId: `ack-${at}`,
    deliveryAttempt: at * 50,
    message: {
      data: new Uint8Array(size).fill(at),
      attributes: at === 2 ? new Map([["größe", "€".repeat(100)]]) : none,
      messageId: `${at}00000`,
      publishTime: 1_700_000_000_123 + (at >> 2),
      orderingKey: at === 1 ? "schlüssel" : "",
    },
  }));
  const subscriptionProperties = { exactlyOnceDeliveryEnabled: true, messageOrderingEnabled: false };
  const response = encodeReceived(receivedMessages, encode(streamingPullResponse, { subscriptionProperties }));
  expect(decode(streamingPullResponse, response)).toEqual({ receivedMessages, subscriptionProperties });
});
