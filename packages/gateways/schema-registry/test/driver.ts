// Requests to the schema registry, and the check of concurrent registrations that simulated and real nodes share.

import { Buffer } from "node:buffer";
import type { TcpNetwork } from "@varve/runtime";
import { expect } from "vitest";

export interface RegistryResponse {
  /** 0 if the connection failed. */
  readonly status: number;
  readonly head: string;
  // biome-ignore lint/suspicious/noExplicitAny: each route has its own result
  readonly json: any;
}

/** @param line the method and the target. @param body is sent as JSON, unless it is a string. */
export type RegistryCall = (
  line: string,
  body?: unknown,
  headers?: Record<string, string>,
) => Promise<RegistryResponse>;

/** Opens a connection for each request. */
export function registryClient(tcp: TcpNetwork, address: string): RegistryCall {
  return async (line, body = "", headers = {}) => {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const all = { host: address, connection: "close", "content-length": Buffer.byteLength(text), ...headers };
    const fields = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`);
    const chunks: Buffer[] = [];
    const { promise, resolve } = Promise.withResolvers<void>();
    const events = { data: (chunk: Uint8Array) => void chunks.push(Buffer.from(chunk)), closed: () => resolve() };
    const socket = await tcp.connect(address, events, new AbortController().signal).catch(() => resolve());
    socket?.write([Buffer.from(`${line} HTTP/1.1\r\n${fields.join("")}\r\n${text}`)], () => {});
    await promise;
    const [head = "", content = ""] = Buffer.concat(chunks).toString().split("\r\n\r\n");
    const length = head.startsWith("HTTP/1.1 204") ? 0 : Number(/content-length: (\d+)/i.exec(head)?.[1]);
    if (Buffer.byteLength(content) !== length) return { status: 0, head, json: {} };
    return { status: Number(head.split(" ")[1]), head, json: /^[[{"\d]/.test(content) ? JSON.parse(content) : content };
  };
}

/** A request body with the Avro record Order. */
export function avro(...fields: object[]): { schema: string } {
  return { schema: JSON.stringify({ type: "record", name: "Order", fields }) };
}

export function optional(name: string, type = "int"): object {
  return { name, type, default: type === "int" ? 0 : "" };
}

/**
 * Two writers per node register in the same subjects, and move on to the next node when a request fails. Each round
 * has a subject of compatible schemas, and one in which only schemas of the first one's type may pass.
 * @param disturb runs once the writers are under way, and is awaited before the final check.
 */
export async function raceRegistrations(
  nodes: readonly RegistryCall[],
  rounds: number,
  pause: () => Promise<void>,
  disturb: () => Promise<void>,
): Promise<void> {
  const acks: { subject: string; schema: string; id: number; version: number }[] = [];
  const persist = async (first: number, line: string, body?: unknown): Promise<RegistryResponse> => {
    for (let attempt = 0; attempt < 500; attempt++) {
      const response = await nodes[(first + attempt) % nodes.length]!(line, body);
      if (response.status !== 0 && response.status < 500) return response;
      await pause();
    }
    throw new Error(`no node responded to ${line}`);
  };
  let disturbed: Promise<void> | undefined;
  const write = async (writer: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) {
      const rival = avro(optional("shared", writer % 2 === 0 ? "int" : "string"), optional(`w${writer}`));
      const requests = {
        [`race-free-${round}`]: avro(optional(`r${round}w${writer % 4}`)),
        [`race-rival-${round}`]: rival,
      };
      for (const [subject, body] of Object.entries(requests)) {
        const { status, json } = await persist(writer, `POST /subjects/${subject}/versions`, body);
        if (status === 409 && body === rival) continue;
        expect({ status, json }).toMatchObject({ status: 200 });
        if (acks.push({ subject, ...body, id: json.id, version: json.version }) === nodes.length) disturbed = disturb();
        const read = await persist(writer + 1, `GET /subjects/${subject}/versions/${json.version}`);
        expect(read.json).toMatchObject({ id: json.id, ...body });
      }
    }
  };
  await Promise.all(Array.from({ length: 2 * nodes.length }, (_, writer) => write(writer)));
  await disturbed;

  const list = async (node: number): Promise<typeof acks> =>
    (await persist(node, "GET /schemas?subjectPrefix=race-")).json;
  const stored = await list(0);
  for (const ack of acks) expect(stored).toContainEqual(expect.objectContaining(ack));
  for (const node of nodes.keys()) expect(await list(node)).toEqual(stored);
  const distinct = (key: (entry: (typeof acks)[number]) => unknown): number => new Set(stored.map(key)).size;
  const pairs = distinct(({ id, schema }) => `${id} ${schema}`);
  expect([distinct(({ id }) => id), distinct(({ schema }) => schema)]).toEqual([pairs, pairs]);
  for (const [subject, versions] of Map.groupBy(stored, (entry) => entry.subject)) {
    const expected = subject.startsWith("race-free") ? 4 : nodes.length;
    expect(
      versions.map(({ version }) => version),
      subject,
    ).toEqual(Array.from({ length: expected }, (_, at) => at + 1));
    expect(new Set(versions.map(({ schema }) => JSON.parse(schema).fields[0].type)).size, subject).toBe(1);
  }
}
