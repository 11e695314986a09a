// A raw SQS client: HTTP/1.1, the JSON protocol and Signature Version 4.

import { Buffer } from "node:buffer";
import { createHash, createHmac } from "node:crypto";
import type { TcpSocket } from "@varve/runtime";
import {
  type QueueClient,
  type QueueDriver,
  QueueError,
  type QueueHost,
  type QueueLogin,
  unless,
} from "../../../../test/support/protocols/queue-driver.ts";
import { demand } from "../../../../test/support/protocols/raw-client.ts";

export interface RawResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

const digest = (name: string, text: string) => createHash(name).update(text).digest("hex");
const hmac = (key: string | Buffer, text: string) => createHmac("sha256", key).update(text).digest();
const errorKinds: Readonly<Record<string, QueueError["kind"]>> = {
  SignatureDoesNotMatch: "login",
  InvalidClientTokenId: "login",
  MissingAuthenticationToken: "login",
  AccessDenied: "denied",
  InvalidAction: "unsupported",
};
const visibilitySeconds = 5;

/** One connection, which pipelines its calls. */
export class SqsClient implements QueueClient {
  readonly #host: QueueHost;
  readonly #address: string;
  readonly #login: QueueLogin | undefined;
  readonly #waiting: PromiseWithResolvers<RawResponse>[] = [];
  #socket: Promise<TcpSocket> | undefined;
  #input = Buffer.alloc(0);

  constructor(host: QueueHost, address: string, login?: QueueLogin) {
    this.#host = host;
    this.#address = address;
    this.#login = login;
  }

  /** @throws {QueueError} whose message starts with the error's name. */
  // biome-ignore lint/suspicious/noExplicitAny: each action has its own result
  async call(action: string, input: object, moreHeaders = {}): Promise<any> {
    const text = JSON.stringify(input);
    const headers = { "content-type": "application/x-amz-json-1.0", "x-amz-target": `AmazonSQS.${action}` };
    const response = await this.request("POST /", this.#signed({ ...headers, ...moreHeaders }, text), text);
    const output = JSON.parse(response.body);
    if (response.status === 200) return output;
    demand(/^[\w.]+;(Sender|Receiver)$/.test(response.headers["x-amzn-query-error"] ?? ""), "no query error");
    const type = output.__type.replace("com.amazonaws.sqs#", "");
    throw new QueueError(errorKinds[type] ?? "other", `${type}: ${output.message}`);
  }

  /** Calls SNS. @returns the response's XML. @throws {QueueError} whose message starts with the error's code. */
  async callSns(Action: string, parameters: Readonly<Record<string, string>>): Promise<string> {
    const form = String(new URLSearchParams({ Action, Version: "2010-03-31", ...parameters }));
    const { status, body } = await this.request("POST /", this.#signed({}, form, "sns"), form);
    if (status === 200) return body;
    const [, code = "", message] = /<Code>(.*)<\/Code><Message>(.*)<\/Message>/s.exec(body) ?? [];
    throw new QueueError(errorKinds[code] ?? "other", `${code}: ${message}`);
  }

  /** @param line the method and the target. */
  async request(line: string, headers: Readonly<Record<string, string>>, body = ""): Promise<RawResponse> {
    const events = { data: (chunk: Uint8Array) => this.#read(chunk), closed: () => this.#closed() };
    this.#socket ??= this.#host.tcp.connect(this.#address, events, new AbortController().signal);
    const socket = await this.#socket;
    const all = { host: this.#address, "content-length": Buffer.byteLength(body), ...headers };
    const fields = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`);
    const response = Promise.withResolvers<RawResponse>();
    this.#waiting.push(response);
    socket.write([Buffer.from(`${line} HTTP/1.1\r\n${fields.join("")}\r\n${body}`)], () => {});
    return response.promise;
  }

  async create(queue: string): Promise<void> {
    await this.call("CreateQueue", { QueueName: queue, Attributes: { VisibilityTimeout: String(visibilitySeconds) } });
  }

  async delete(QueueUrl: string): Promise<void> {
    await this.call("DeleteQueue", { QueueUrl }).catch(unless(/^QueueDoesNotExist/));
  }

  async send(queue: string, payload: string, headers = {}): Promise<void> {
    const attributes = Object.entries(headers).map(([name, StringValue]) => [
      name,
      { DataType: "String", StringValue },
    ]);
    const input = { QueueUrl: queue, MessageBody: payload, MessageAttributes: Object.fromEntries(attributes) };
    demand((await this.call("SendMessage", input)).MD5OfMessageBody === digest("md5", payload), "a wrong MD5");
  }

  async receive(queue: string) {
    const input = { QueueUrl: queue, MaxNumberOfMessages: 10, WaitTimeSeconds: 1, MessageAttributeNames: ["All"] };
    const { Messages = [] } = await this.call("ReceiveMessage", { ...input, AttributeNames: ["All"] });
    return Messages.map(({ Body, MD5OfBody, MessageAttributes = {}, ReceiptHandle }) => {
      demand(MD5OfBody === digest("md5", Body), "a wrong MD5");
      const attributes = Object.entries<{ StringValue?: string }>(MessageAttributes);
      return {
        payload: Body,
        headers: Object.fromEntries(attributes.map(([name, { StringValue }]) => [name, StringValue])),
        ack: () => this.call("DeleteMessage", { QueueUrl: queue, ReceiptHandle }),
      };
    });
  }

  async requestUnsupported(): Promise<void> {
    await this.callSns("ListPlatformApplications", {});
  }

  destroy(): void {
    this.#socket?.then((socket) => socket.destroy()).catch(() => {});
  }

  #signed(given: Readonly<Record<string, string>>, body: string, service = "sqs"): Record<string, string> {
    if (this.#login === undefined) return given;
    const date = new Date(this.#host.clock.wallMs()).toISOString().replace(/[-:]|\.\d+/g, "");
    const headers = { ...given, host: this.#address, "x-amz-date": date };
    const sorted = Object.entries(headers).sort();
    const names = sorted.map(([name]) => name).join(";");
    const canonical = ["POST", "/", "", ...sorted.map((field) => field.join(":")), "", names, digest("sha256", body)];
    const scope = `${date.slice(0, 8)}/eu-west-1/${service}/aws4_request`;
    const key = scope.split("/").reduce<string | Buffer>(hmac, `AWS4${this.#login.secret}`);
    const signature = hmac(key, ["AWS4-HMAC-SHA256", date, scope, digest("sha256", canonical.join("\n"))].join("\n"));
    const claims = `Credential=${this.#login.id}/${scope}, SignedHeaders=${names}, Signature=${signature.toString("hex")}`;
    return { ...headers, authorization: `AWS4-HMAC-SHA256 ${claims}` };
  }

  #read(chunk: Uint8Array): void {
    this.#input = Buffer.concat([this.#input, chunk]);
    for (let end = this.#input.indexOf("\r\n\r\n"); end >= 0; end = this.#input.indexOf("\r\n\r\n")) {
      const [line = "", ...fields] = this.#input.toString("latin1", 0, end).split("\r\n");
      const headers = Object.fromEntries(fields.map((field) => field.split(": ")));
      const next = end + 4 + Number(headers["content-length"]);
      if (this.#input.length < next) return;
      const body = this.#input.toString("utf8", end + 4, next);
      this.#input = this.#input.subarray(next);
      this.#waiting.shift()?.resolve({ status: Number(line.split(" ")[1]), headers, body });
    }
  }

  #closed(): void {
    this.#socket = undefined;
    this.#input = Buffer.alloc(0);
    for (const { reject } of this.#waiting.splice(0)) reject(new QueueError("other", "the connection closed"));
  }
}

export const sqs: QueueDriver = {
  name: "sqs",
  protocol: "sqs",
  connect: (host, address, login) => new SqsClient(host, address, login),
  credentialsOf: (admin, user) => admin.security.createAccessKey(user),
  malformed: [
    "POST / HTTP/1.1\r\nHost: n1\r\nContent-Length: 200000000\r\n\r\n",
    "POST / HTTP/1.1\r\nHost: n1\r\nOrigin: https://example.com\r\n\r\n",
    "POST / HTTP/1.1\r\nHost: n1\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
    "\x16\x03\x01\x02\0\x01",
  ],
  redeliveryMs: visibilitySeconds * 1_000,
};
