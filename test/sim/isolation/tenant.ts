// One user's clients. Every byte that they receive is searched for the secret.
// biome-ignore-all lint/suspicious/noExplicitAny: each call has its own result

import { type Clock, type MessageConnection, type MessageNetwork, sleep, type TcpNetwork } from "@varve/runtime";
import type { World } from "@varve/sim";
import { secureNetwork } from "@varve/transport-grpc";
import { SqsClient } from "../../../packages/gateways/sqs/test/driver.ts";
import type { QueueLogin } from "../../support/protocols/queue-driver.ts";
import type { Driver, Login, RawClient, WireEvents } from "../../support/protocols/raw-client.ts";
import { simulatedHashing } from "../security/plan.ts";
import { addresses } from "./cluster.ts";

/** The marker in bill's messages, schemas and tags, and in the names of some of its objects. */
export const secret = "confidential";

/** The secret as it is, and in base64 at each of the three alignments. */
const secretForms = [secret, ...[0, 1, 2].map((skip) => btoa(secret.slice(skip, skip + 9)))];

/** A frame that has no response has taken effect after this long. */
export const settleMs = 60;

/** A TCP connection. Its strings have one character per byte. */
export interface Line {
  input: string;
  isClosed: boolean;
  write(bytes: string | Uint8Array): void;
  destroy(): void;
}

export class Tenant {
  readonly name: string;
  readonly password: string;
  readonly authorization: string;
  /** The text of this user's messages. */
  readonly payload: string;
  readonly clock: Clock;
  readonly tcp: TcpNetwork;
  readonly network: MessageNetwork;
  readonly grpc: MessageConnection;
  aws!: SqsClient;
  /** The input around the first secret that this user has received. */
  secretSeen: string | undefined;
  /** An HTTP connection to each listener that has no request in progress. */
  readonly #idle = new Map<string, Line>();
  readonly #waiters = new Set<() => void>();

  constructor(world: World, name: string) {
    const { clock, entropy, tcp, network } = world.node(name).ports;
    this.name = name;
    this.password = `${name}-password`;
    this.authorization = `Basic ${btoa(`${name}:${this.password}`)}`;
    this.payload = name === "bill" ? secret : `from-${name}`;
    this.clock = clock;
    this.tcp = this.#tapTcp(tcp);
    this.network = this.#tapNetwork(network);
    const login = { clock, entropy, hashing: simulatedHashing, credentials: () => this.scram };
    this.grpc = secureNetwork(this.network, { clock, tls: undefined, login }).connect(addresses.grpc!, {
      messageBytesMax: 16_777_216,
      isData: true,
    });
  }

  get login(): QueueLogin {
    return { id: this.name, secret: this.password };
  }

  /** The credentials for gRPC and Kafka, which take no plain password without TLS. */
  get scram() {
    return { mechanism: "SCRAM-SHA-256", username: this.name, password: this.password } as const;
  }

  useAccessKey(key: QueueLogin): void {
    this.aws = new SqsClient(this, addresses.sqs!, key);
  }

  /** Searches input for the secret. */
  inspect(text: string): void {
    const at = Math.max(...secretForms.map((form) => text.indexOf(form)));
    if (at >= 0) this.secretSeen ??= JSON.stringify(text.slice(Math.max(0, at - 100), at + 50));
  }

  settle(): Promise<void> {
    return sleep(this.clock, settleMs);
  }

  /** Waits for a condition that only TCP input changes. @returns whether it came true in time. */
  until(condition: () => boolean, withinMs = 20_000): Promise<boolean> {
    return new Promise((resolve) => {
      const check = (isOver = false) => {
        if (!isOver && !condition()) return;
        timer.cancel();
        this.#waiters.delete(check);
        resolve(!isOver);
      };
      const timer = this.clock.setTimer(withinMs, () => check(true));
      this.#waiters.add(check);
      check();
    });
  }

  /** @param listener a key of `addresses`. */
  async dial(listener: string, events?: WireEvents): Promise<Line> {
    const line: Line = {
      input: "",
      isClosed: false,
      write: (bytes) => socket.write([Buffer.from(bytes as string, "latin1")], () => {}),
      destroy: () => socket.destroy(),
    };
    const data = (chunk: Uint8Array) => {
      line.input += textOf(chunk);
      events?.data(textOf(chunk));
    };
    const closed = () => {
      line.isClosed = true;
      events?.closed();
    };
    const socket = await this.tcp.connect(addresses[listener]!, { data, closed }, new AbortController().signal);
    return line;
  }

  /** Logs in with a client of the contract suite. @throws if the node rejects it. */
  async logIn(driver: Driver, login: Login = {}): Promise<RawClient> {
    const client = driver.create(this);
    client.wire = { ...(await this.dial(driver.protocol, client)), pause() {}, resume() {} };
    await client.logIn({ user: this.name, password: this.password, ...login });
    throwIfRejected(client);
    return client;
  }

  /** Sends an HTTP request, and resolves once the head of its response has arrived. */
  async request(listener: string, request: string, body?: unknown, headers: readonly string[] = []): Promise<Line> {
    const idle = this.#idle.get(listener);
    this.#idle.delete(listener);
    const line = idle === undefined || idle.isClosed ? await this.dial(listener) : idle;
    line.input = "";
    const text = JSON.stringify(body) ?? "";
    const content = text === "" ? [] : ["content-type: application/json", `content-length: ${text.length}`];
    const head = [`${request} HTTP/1.1`, `host: ${addresses[listener]}`, `authorization: ${this.authorization}`];
    line.write([...head, ...content, ...headers, "", text].join("\r\n"));
    if (!(await this.until(() => line.input.includes("\r\n\r\n")))) throw new Error(`no response to ${request}`);
    return line;
  }

  /** Calls an HTTP route. An event stream stays open. @throws the status and the body of an error. */
  async http(listener: string, request: string, body?: unknown): Promise<any> {
    const line = await this.request(listener, request, body);
    const head = line.input.slice(0, line.input.indexOf("\r\n\r\n") + 4);
    if (head.includes("text/event-stream")) return this.settle();
    const isChunked = /transfer-encoding: chunked/i.test(head);
    const length = head.length + Number(/content-length: (\d+)/i.exec(head)?.[1] ?? 0);
    await this.until(() => (isChunked ? line.input.endsWith("\r\n0\r\n\r\n") : line.input.length >= length));
    if (this.#idle.has(listener) || /connection: close/i.test(head)) line.destroy();
    else this.#idle.set(listener, line);
    const [status, text] = [Number(head.split(" ")[1]), line.input.slice(head.length)];
    if (status >= 400) throw new Error(`${status} ${text}`);
    return /^[[{]/.test(text) ? JSON.parse(text) : text;
  }

  #tapTcp(tcp: TcpNetwork): TcpNetwork {
    const connect: TcpNetwork["connect"] = (address, events, signal) => {
      let recent = "";
      const data = (chunk: Uint8Array) => {
        recent = recent.slice(-secret.length) + textOf(chunk);
        this.inspect(recent);
        events.data(chunk);
        for (const check of this.#waiters) check();
      };
      const closed: typeof events.closed = (...cause) => {
        events.closed(...cause);
        for (const check of this.#waiters) check();
      };
      return tcp.connect(address, { data, closed }, signal);
    };
    return { ...tcp, connect };
  }

  #tapNetwork(network: MessageNetwork): MessageNetwork {
    const connect: MessageNetwork["connect"] = (address, options) => {
      const connection = network.connect(address, options);
      const open: MessageConnection["open"] = (method, events, authorization) => {
        const message = (bytes: Uint8Array) => {
          this.inspect(textOf(bytes));
          events.message(bytes);
        };
        const closed: typeof events.closed = (status) => {
          this.inspect(status.message);
          events.closed(status);
        };
        return connection.open(method, { ...events, message, closed }, authorization);
      };
      return { address, open, close: () => connection.close() };
    };
    return { ...network, connect };
  }
}

export function throwIfRejected({ isRejected, errors }: RawClient): void {
  if (isRejected) throw new Error(errors[0] ?? "the node closed the connection");
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1");
}
