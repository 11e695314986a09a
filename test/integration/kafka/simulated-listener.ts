// A Kafka listener with real access control on the simulated network, in front of a stub broker.

import { ClusterError, defaults, serverConfigTable } from "@varve/model";
import { BatchBuilder } from "@varve/record";
import { MemoryPool, sleep } from "@varve/runtime";
import { blockingHashing, nodeCompression } from "@varve/runtime/node";
import { AccessControl, type Credentials, credentialOfSaltedPassword } from "@varve/security";
import { createWorld } from "@varve/sim";
import { FrameBuffer, schemas, serveKafka } from "@varve/transport-kafka";
import { expect } from "vitest";
import { connectWire, type WireClient } from "../../support/clients/wire-client.ts";
import { codeOf, login } from "./sasl-login.ts";

const address = "broker:9092";
const topicId = "AAAAAAAAAAAAAAAAAAAAAQ";
const users = new Map([await userOf("alice"), await userOf("bob")]);

export const scram = (username: string, password = "secret"): Credentials => ({
  mechanism: "SCRAM-SHA-256",
  username,
  password,
});
export const plain = (username: string, password = "secret"): Credentials => ({
  mechanism: "PLAIN",
  username,
  password,
});

export function batchOf(bytes: number): Uint8Array {
  const builder = new BatchBuilder({ bytesTarget: 1024, bytesMax: 1 << 23 }, nodeCompression);
  builder.append(1000, null, new Uint8Array(bytes));
  return builder.finish({});
}

export const produceOf = (bytes: number, acks = -1) => ({
  acks,
  topicData: [{ name: "orders", partitionData: [{ records: [batchOf(bytes)] }] }],
});

/** @returns "NONE" once the write is acked. */
export async function write(client: WireClient, bytes = 10): Promise<string> {
  return codeOf((await client.call(schemas.Produce, 9, produceOf(bytes))).responses[0]!.partitionResponses[0]!);
}

async function userOf(name: string) {
  const parameters = { mechanism: "SCRAM-SHA-256", salt: Buffer.from(name), iterations: 4096 } as const;
  const salted = await blockingHashing.pbkdf2("sha256", Buffer.from("secret"), parameters.salt, parameters.iterations);
  return [
    name,
    { name, userId: name, credentials: [credentialOfSaltedPassword(blockingHashing, parameters, salted)] },
  ] as const;
}

/** Stands in for a JWT: `user:expiresMs`. */
async function verifyToken(token: string) {
  const [user, expiresMs] = token.split(":");
  if (expiresMs === undefined) throw new ClusterError("SASL_AUTHENTICATION_FAILED", "the token is not valid");
  return { user: user!, expiresMs: Number(expiresMs) };
}

type Scenario = (listener: Awaited<ReturnType<typeof start>>) => Promise<void>;

/** Runs the scenario in virtual time. Every user may do everything. */
export async function simulate(scenario: Scenario, options = {}): Promise<void> {
  using world = createWorld({
    seed: 1,
    turn: () => new Promise((done) => setImmediate(done)),
    compression: nodeCompression,
  });
  await world.run(start(world, options).then(scenario), 3_600_000);
}

async function start(world, { mode = "enforce", limits = {} }) {
  const { ports, logBook } = world.node("broker");
  const { tcp, clock } = world.node("client").ports;
  const config = { ...defaults(serverConfigTable), "access.control": mode, "super.users": ["alice", "bob", "carol"] };
  const access = new AccessControl({
    ...ports,
    config,
    hashing: blockingHashing,
    auditLogger: { info() {}, warn() {} },
    verifyToken,
  });
  const state = { users, quotas: new Map(), addedAcls: [], removedAcls: [] };
  access.update(state);
  const broker = { ackDelayMs: 0, releasedMembers: [] as string[], writes: [] as { timeMs: number; bytes: number }[] };
  const fetched = batchOf(10_000);
  const api = {
    findTopic: () => ({ name: "orders", topicId, partitionCount: 1 }),
    replicaBytes: () => 0,
    async produce({ entries }) {
      broker.writes.push({ timeMs: world.nowMs, bytes: entries[0].batch.length });
      await sleep(ports.clock, broker.ackDelayMs);
      return [{ kind: "stored", baseOffset: 0, logStart: 0 }];
    },
    async fetch({ maxBytes, entries }) {
      const chunks = Array(Math.max(1, Math.floor(maxBytes / fetched.length))).fill(fetched);
      return entries.map(() => ({ kind: "batches", highWatermark: 1 << 30, logStart: 0, chunks }));
    },
  };
  const guarded = access.gatekeeper({
    api,
    schedules: { apiFor: () => ({}) },
    queues: { releaseMember: (_, memberId) => broker.releasedMembers.push(memberId) },
  });
  /** What TLS reports for the next connections. */
  const security = { isTls: true, certificate: undefined };
  const gatekeeper = { accept: (connection, drop) => guarded.accept({ ...connection, ...security }, drop) };
  const pool = new MemoryPool({ poolBytesMax: 1 << 23, windowBytesMax: 1 << 22, windowBytesMin: 1 << 16 });
  await serveKafka({
    ...ports,
    hashing: blockingHashing,
    endpoints: [{ address, gatekeeper }],
    pool,
    limits,
    isServing: () => true,
  });
  const closeLines = () => logBook.lines.filter(({ level }) => level !== "info").map(({ fields }) => fields);
  const pass = (ms: number) => sleep(clock, ms);

  return {
    broker,
    pool,
    security,
    closeLines,
    pass,
    nowMs: (): number => world.nowMs,
    bearer: (user: string, lifetimeMs: number): Credentials => ({
      mechanism: "OAUTHBEARER",
      token: `${user}:${clock.wallMs() + lifetimeMs}`,
    }),
    update: (change) => access.update(Object.assign(state, change)),
    async connect(credentials?: Credentials): Promise<WireClient> {
      const client = await connectWire(tcp, address);
      if (credentials !== undefined) expect((await login(client, credentials)).code).toBe("NONE");
      return client;
    },
    /** A connection for bytes that are not requests. */
    async connectRaw() {
      const frames = new FrameBuffer();
      const raw = {
        isOpen: true,
        send: (...chunks: Uint8Array[]) => socket.write(chunks, () => {}),
        /** Undefined if no frame arrives within a second. */
        receive: () => pass(1000).then(() => (frames.size() === undefined ? undefined : frames.frame())),
      };
      const events = { data: (chunk) => frames.push(chunk), closed: () => (raw.isOpen = false) };
      const socket = await tcp.connect(address, events, new AbortController().signal);
      return raw;
    },
    async expectClosed(client: { readonly isOpen: boolean }, cause: string): Promise<void> {
      await pass(1000);
      expect([client.isOpen, closeLines().at(-1)?.cause]).toEqual([false, expect.stringContaining(cause)]);
    },
  };
}
