// Wraps @stomp/stompjs in promises, over TCP or WebSocket.

import { connect } from "node:net";
import { Client, type IFrame, type IMessage, type IStompSocket, type StompConfig } from "@stomp/stompjs";
import { expect, onTestFinished } from "vitest";

type Headers = Record<string, string>;

export interface Inbox {
  readonly messages: IMessage[];
  /** Resolves with all bodies once there are this many. */
  bodies(count: number): Promise<string[]>;
}

export const patience = { timeout: 30_000, interval: 10 };

function inbox(): Inbox {
  const messages: IMessage[] = [];
  return {
    messages,
    async bodies(count) {
      await expect.poll(() => messages.length, patience).toBeGreaterThanOrEqual(count);
      return messages.map(({ body }) => body);
    },
  };
}

/** The part of a WebSocket that stompjs uses. */
function tcpSocket(port: number): IStompSocket {
  const tcp = connect({ port, host: "127.0.0.1", noDelay: true });
  const socket = {
    url: `tcp://127.0.0.1:${port}`,
    get readyState() {
      return tcp.connecting ? 0 : tcp.destroyed ? 3 : 1;
    },
    send: (data: string | ArrayBuffer) => void tcp.write(typeof data === "string" ? data : new Uint8Array(data)),
    close: () => void tcp.destroy(),
  } as IStompSocket;
  tcp.on("connect", () => socket.onopen?.({}));
  tcp.on("data", (chunk: Buffer) => socket.onmessage?.({ data: new Uint8Array(chunk).buffer }));
  tcp.on("error", () => {}).on("close", () => socket.onclose?.({}));
  return socket;
}

class StompClient {
  readonly stomp: Client;
  readonly connected: Promise<IFrame>;
  /** Resolves with the ERROR frame, if there was one. */
  readonly closed: Promise<IFrame | undefined>;
  /** Messages of no explicit subscription. */
  readonly replies: Inbox = inbox();
  #lastId = 0;

  constructor(target: number | string, { connectHeaders, ...config }: StompConfig) {
    const stomp = new Client({
      ...(typeof target === "string" ? { brokerURL: target } : { webSocketFactory: () => tcpSocket(target) }),
      connectHeaders: { login: "guest", passcode: "guest", host: "/", ...connectHeaders },
      reconnectDelay: 0,
      onUnhandledMessage: (message) => this.replies.messages.push(message),
      ...config,
    });
    let error: IFrame | undefined;
    stomp.onStompError = (frame) => {
      error = frame;
    };
    this.stomp = stomp;
    this.closed = new Promise((resolve) => {
      stomp.onWebSocketClose = () => resolve(error);
    });
    this.connected = this.#unlessClosed((resolve) => {
      stomp.onConnect = resolve;
    });
    stomp.activate();
    onTestFinished(() => stomp.deactivate({ force: true }));
  }

  /** Sends a frame with the given headers, and waits for its receipt. */
  confirmed(send: (headers: Headers) => void): Promise<IFrame> {
    const receipt = `receipt-${++this.#lastId}`;
    return this.#unlessClosed((resolve) => {
      this.stomp.watchForReceipt(receipt, resolve);
      send({ receipt });
    });
  }

  /** The last body gets the receipt. */
  async send(destination: string, bodies: string | readonly string[], more: Headers = {}): Promise<void> {
    const all = [bodies].flat();
    const headers = { "destination-type": routingTypeOf(destination), ...more };
    for (const body of all.slice(0, -1)) this.stomp.publish({ destination, body, headers });
    await this.confirmed((receipt) =>
      this.stomp.publish({ destination, body: all.at(-1)!, headers: { ...headers, ...receipt } }),
    );
  }

  async subscribe(destination: string, more: Headers = {}): Promise<Inbox> {
    const received = inbox();
    const headers = { "subscription-type": routingTypeOf(destination), ...more };
    await this.confirmed((receipt) =>
      this.stomp.subscribe(destination, (message) => received.messages.push(message), { ...headers, ...receipt }),
    );
    return received;
  }

  /** Sends DISCONNECT, and waits for its receipt. */
  disconnect(): Promise<void> {
    return this.stomp.deactivate();
  }

  #unlessClosed(start: (resolve: (frame: IFrame) => void) => void): Promise<IFrame> {
    return new Promise((resolve, reject) => {
      start(resolve);
      void this.closed.then((error) => reject(new Error(`closed: ${error?.headers.message}: ${error?.body}`)));
    });
  }
}

/** It closes when the test ends. @param target a TCP port or a WebSocket URL. */
export async function openStomp(target: number | string, config: StompConfig = {}): Promise<StompClient> {
  const client = new StompClient(target, config);
  await client.connected;
  return client;
}

/** Of the second node. */
export function webSocketUrlOf({ gatewayUrls }: { readonly gatewayUrls: readonly string[] }): string {
  return `${gatewayUrls[1]!.replace("http", "ws")}/stomp`;
}

/** Artemis tells topics from queues by this, and the others by the prefix. */
function routingTypeOf(destination: string): string {
  return destination.startsWith("/topic/") ? "MULTICAST" : "ANYCAST";
}
