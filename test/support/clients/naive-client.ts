// A gRPC client built from the .proto files at run time, with no Varve code. It validates nothing,
// so tests can use it to send bad input.

import { fileURLToPath } from "node:url";
import * as grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";

const definition = loadSync(["varve/v1/admin.proto", "varve/v1/data.proto"], {
  includeDirs: [fileURLToPath(new URL("../../../proto", import.meta.url))],
  longs: Number,
  enums: String,
  defaults: true,
});
// This client deliberately uses no generated types.
// biome-ignore lint/suspicious/noExplicitAny: see above.
const contract = grpc.loadPackageDefinition(definition) as any;

// biome-ignore lint/suspicious/noExplicitAny: messages of a client without types.
export type NaiveMessage = Record<string, any>;

export interface NaiveStream {
  write(message: NaiveMessage): boolean;
  end(): void;
  cancel(): void;
  pause(): void;
  resume(): void;
  on(event: string, listener: (value: never) => void): void;
}

export type NaiveClient = Record<string, (...args: unknown[]) => NaiveStream> & { close(): void };

export interface NaiveClients {
  readonly admin: NaiveClient;
  readonly data: NaiveClient;
}

/** Runs `body` with Admin and Data clients, each on its own connection. */
export async function onNaiveClients<T>(address: string, body: (clients: NaiveClients) => Promise<T>): Promise<T> {
  // By default, grpc-js clients in one process share a connection.
  const options = { "grpc.use_local_subchannel_pool": 1 };
  const { Admin, Data } = contract.varve.v1;
  const clients = [Admin, Data].map(
    (Service) => new Service(address, grpc.credentials.createInsecure(), options) as NaiveClient,
  );
  try {
    return await body({ admin: clients[0]!, data: clients[1]! });
  } finally {
    for (const client of clients) client.close();
  }
}

/** A unary call. @throws grpc-js' own error. */
export function callNaively(client: NaiveClient, method: string, request: NaiveMessage): Promise<NaiveMessage> {
  return new Promise((resolve, reject) => {
    client[method]!(request, (error: grpc.ServiceError | null, response: NaiveMessage) =>
      error === null ? resolve(response) : reject(error),
    );
  });
}

/** The error name of a call that fails; undefined when it does not. */
export async function failureOf(called: Promise<NaiveMessage>): Promise<string | undefined> {
  try {
    await called;
    return undefined;
  } catch (error) {
    return String((error as grpc.ServiceError).metadata.get("varve-error")[0] ?? (error as grpc.ServiceError).code);
  }
}

export interface NaiveRecording {
  readonly messages: readonly NaiveMessage[];
  /** Set when the stream ends. */
  status: grpc.StatusObject | undefined;
}

/** Collects a stream's messages and final status. */
export function recordNaively(stream: NaiveStream): NaiveRecording {
  const messages: NaiveMessage[] = [];
  const recording: NaiveRecording = { messages, status: undefined };
  stream.on("data", (message: NaiveMessage) => messages.push(message));
  stream.on("status", (status: grpc.StatusObject) => {
    recording.status = status;
  });
  stream.on("error", () => {});
  return recording;
}

/** The bytes of a request, as proto-loader encodes it. */
export function encodeNaively(service: string, method: string, request: NaiveMessage): Buffer {
  return (definition[service] as grpc.ServiceDefinition)[method]!.requestSerialize(request);
}
