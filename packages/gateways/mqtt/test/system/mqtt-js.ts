// mqtt.js clients that collect their messages.

import { once } from "node:events";
import mqtt from "mqtt";
import { expect, vi } from "vitest";

export const eventually = (check) => vi.waitFor(check, { timeout: 30_000, interval: 10 });
const clients = [];

export const endClients = () => Promise.all(clients.splice(0).map((client) => client.endAsync(true)));

/** @param prepare runs before the first packet arrives. */
export async function connectTo(url, options = {}, prepare = (_client) => {}) {
  const client = mqtt.connect(url, { protocolVersion: 5, reconnectPeriod: 0, ...options });
  clients.push(client);
  prepare(client);
  const packets = [];
  client.on("message", (_, __, packet) => packets.push(packet));
  const [connack] = await once(client, "connect");
  // A test sees a later error as a missing message or a closed connection.
  client.on("error", () => {});
  /** Takes the next messages. */
  const take = async (count) => {
    await eventually(() => expect(packets.length).toBeGreaterThanOrEqual(count));
    return packets.splice(0, count);
  };
  const lines = async (count) => (await take(count)).map(({ topic, payload }) => `${topic}=${payload}`);
  const send = (topic, payload, more = {}) => client.publishAsync(topic, payload, { qos: 1, ...more });
  return Object.assign(client, { connack, packets, take, lines, send });
}
