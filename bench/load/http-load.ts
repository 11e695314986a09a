// Load for the HTTP gateway: repeated POSTs, and many live subscribers.

import { once } from "node:events";
import { Agent, get, request } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import type { RunContext } from "../row.ts";
import { cpuSeconds } from "./proc.ts";

/** Resolves after the whole response. @throws unless the status is 2xx. */
export function post(url: string, body: string | Uint8Array, agent?: Agent): Promise<void> {
  return new Promise((resolve, reject) => {
    const sent = request(
      url,
      { method: "POST", agent, headers: { "content-type": "application/json" } },
      (response) => {
        const { statusCode = 0 } = response;
        response
          .resume()
          .on("end", () => (statusCode < 300 ? resolve() : reject(new Error(`POST ${url}: status ${statusCode}`))));
      },
    );
    sent.on("error", reject).end(body);
  });
}

export interface PostLoad {
  readonly url: string;
  /** The server's. */
  readonly pid: number;
  readonly body: Uint8Array;
  readonly connections: number;
}

export async function postRepeatedly(
  { url, pid, body, connections }: PostLoad,
  { warmupSeconds, seconds }: RunContext,
): Promise<{ readonly requestsPerSecond: number; readonly cpuSecondsPerRequest: number }> {
  const agent = new Agent({ keepAlive: true });
  let requests = 0;
  let isRunning = true;
  const loop = async () => {
    for (; isRunning; requests += 1) await post(url, body, agent);
  };
  const loops = Promise.all(Array.from({ length: connections }, loop));
  const readAfter = async (waitSeconds: number) => {
    await Promise.race([delay(waitSeconds * 1_000), loops]);
    return { requests, ms: performance.now(), cpu: cpuSeconds(pid) };
  };
  try {
    const before = await readAfter(warmupSeconds);
    const after = await readAfter(seconds);
    const count = after.requests - before.requests;
    return {
      requestsPerSecond: (count * 1_000) / (after.ms - before.ms),
      cpuSecondsPerRequest: (after.cpu - before.cpu) / count,
    };
  } finally {
    isRunning = false;
    await loops.finally(() => agent.destroy());
  }
}

/**
 * Calls `received` with the text of a topic's events, from its end on.
 * @returns a function that closes the connection.
 */
export type Subscribe = (address: string, topic: string, received: (text: string) => void) => Promise<() => void>;

export const subscribeBySse: Subscribe = async (address, topic, received) => {
  const sent = get(`http://${address}/v1/stream?topic=${topic}`, { agent: false });
  const [response] = await once(sent, "response");
  if (response.statusCode !== 200) throw new Error(`GET /v1/stream: status ${response.statusCode}`);
  response.setEncoding("utf8").on("data", received);
  return () => sent.destroy();
};

export const subscribeBySocket: Subscribe = async (address, topic, received) => {
  const socket = new WebSocket(`ws://${address}/v1/socket`);
  await once(socket, "open");
  socket.send(JSON.stringify({ type: "subscribe", id: 1, topics: [topic], credit: 1_000_000 }));
  await once(socket, "message");
  socket.addEventListener("message", ({ data }) => received(data));
  return () => socket.close();
};
