// Sends mutated Kafka frames to a real broker over in-memory sockets. Fails if the broker crashes,
// logs an error, sends an undecodable response, never finishes a request, or retains memory.

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { connect } from "@varve/client";
import { defaults, saslMechanisms, serverConfigTable } from "@varve/model";
import { nodeCompression, nodeHashing, nodeMetrics, nodePorts } from "@varve/runtime/node";
import { startServer } from "@varve/server";
import { Random } from "@varve/sim";
import { loadGrpcNetwork } from "@varve/transport-grpc";
import { decodeResponse, encodeRequest, handlers, schemas, serveKafka } from "@varve/transport-kafka";
import { countOf, parseFlags } from "../../support/flags.ts";
import { mutatedFrame, openingShareFetch, topics } from "./frames.ts";

const { values } = parseFlags("node test/system/kafka-fuzz/main.ts [--frames N] [--seed N]", {
  options: { frames: { type: "string", default: "1000000" }, seed: { type: "string", default: "1" } },
});
const frameCount = countOf("frames", values.frames);
const random = new Random(countOf("seed", values.seed));
const retainedBytesMax = 128 << 20;
/** A client gives up on a long poll or an incomplete frame after this long. */
const patienceMs = 150;

const admin = { username: "admin", password: "admin-secret" };
/** The names in the clients' certificates. The guest has the ACLs that earlier frames have created. */
const certified = [...Array(7).fill(admin.username), "guest", "guest", undefined];

const errors = new Set<string>();
const logger = {
  debug() {},
  info() {},
  warn() {},
  error: (message, fields) => errors.add(`${message}: ${fields?.error?.stack}`),
  with: () => logger,
};
const listening = Promise.withResolvers();
const tcp = {
  async listen(address, accept) {
    listening.resolve(accept);
    return { address, close() {} };
  },
};

/**
 * A flipped bit can validly ask for thousands of partitions, or a quota of one byte. Those requests
 * are only validated.
 */
function harmless({ api, security, ...others }) {
  const createTopics = (wanted, validateOnly, signal) =>
    api.createTopics(wanted, validateOnly || wanted.some(({ partitionCount }) => partitionCount > 8), signal);
  const createPartitions = (name, count, validateOnly, ...rest) =>
    api.createPartitions(name, count, validateOnly || count > 8, ...rest);
  const alterQuotas = (changes, _, signal) => security.alterQuotas(changes, true, signal);
  return { ...others, api: { ...api, createTopics, createPartitions }, security: { ...security, alterQuotas } };
}

function withHarmlessServices({ gatekeeper, ...endpoint }) {
  function accept(connection, drop) {
    const gate = gatekeeper.accept(connection, drop);
    const implicitSession = gate.implicitSession.bind(gate);
    gate.implicitSession = () => ({ ...implicitSession(), services: harmless(implicitSession().services) });
    return gate;
  }
  return { ...endpoint, gatekeeper: { accept } };
}

const directory = await mkdtemp(join(tmpdir(), "varve-fuzz-"));
const metrics = nodeMetrics();
const server = await startServer(
  {
    ...defaults(serverConfigTable),
    "data.dir": directory,
    listener: ["127.0.0.1:0"],
    "kafka.listener": ["127.0.0.1:1"],
    "http.listener": "",
    "auto.create.topics.enable": true,
    "access.control": "enforce",
    "super.users": [admin.username],
    "tail.bytes": 1 << 20,
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 2,
    "share.coordinator.state.topic.num.partitions": 2,
  },
  {
    ...nodePorts({ dataFolder: directory, compression: nodeCompression, logger, metrics }),
    tcp,
    security: { hashing: nodeHashing, superUserPassword: admin.password },
    loadNetwork: loadGrpcNetwork,
    kafkaTransport: {
      serveKafka: (options) => serveKafka({ ...options, endpoints: options.endpoints.map(withHarmlessServices) }),
    },
  },
  { fatal: (reason, error) => logger.error(reason, { error }) },
  new AbortController().signal,
);
const accept = await listening.promise;
const known = { topicIds: [], memberIds: [], producers: [] };
const responded = new Map<string, number>();

function handshake(): Uint8Array {
  const header = { version: 1, correlationId: 0, clientId: "fuzzer" };
  return Buffer.concat(encodeRequest(schemas.SaslHandshake, header, { mechanism: random.pick(saslMechanisms) }));
}

/** The valid request that a frame needs before it on the same connection, if any. */
function preludeOf(frame: Uint8Array, request): Uint8Array | undefined {
  if (random.chance(0.1)) return undefined;
  if (frame[5] === schemas.SaslAuthenticate.key) return handshake();
  return "shareSessionEpoch" in request ? openingShareFetch(random, known, request) : undefined;
}

/** @returns the response to `frame`, if there is one. */
async function exchange(frame: Uint8Array, prelude: Uint8Array | undefined): Promise<Uint8Array | undefined> {
  const { promise, resolve } = Promise.withResolvers<Uint8Array | undefined>();
  const close = () => resolve(undefined);
  let isAwaitingPrelude = prelude !== undefined;
  const write = (chunks, done) => {
    queueMicrotask(done);
    if (isAwaitingPrelude) queueMicrotask(() => events.data(frame));
    else resolve(Buffer.concat(chunks).subarray(4));
    isAwaitingPrelude = false;
  };
  const commonName = random.pick(certified);
  const events = accept({
    localAddress: "127.0.0.1:1",
    remoteAddress: "127.0.0.1:2",
    security: { isTls: true, certificate: commonName && { commonName, uris: [], expiresMs: Number.MAX_SAFE_INTEGER } },
    write,
    pause() {},
    resume() {},
    end: close,
    destroy: close,
    reset: close,
  });
  const timer = setTimeout(close, patienceMs);
  events.data(prelude ?? frame);
  const response = await promise;
  clearTimeout(timer);
  events.closed();
  return response;
}

async function sendOne(): Promise<void> {
  const { frame, request } = mutatedFrame(random, known);
  const bytes = await exchange(frame, preludeOf(frame, request));
  if (bytes === undefined) return;
  const header = new DataView(frame.buffer);
  const { schema } = handlers.get(header.getInt16(4));
  const version = header.getUint16(6);
  const { response } = decodeResponse(schema, version > schema.versions.max ? 0 : version, bytes);
  responded.set(schema.name, (responded.get(schema.name) ?? 0) + 1);
  if (response.memberId) known.memberIds = [response.memberId, ...known.memberIds.slice(0, 3)];
  if (response.producerId >= 0 && request.transactionalId) {
    const { producerId, producerEpoch } = response;
    known.producers = [
      { transactionalId: request.transactionalId, producerId, producerEpoch },
      ...known.producers.slice(0, 2),
    ];
  }
  if (schema.name !== "Metadata" || version < 10) return;
  for (const { name, topicId, errorCode } of response.topics) {
    if (errorCode === 0 && topics.includes(name)) known.topicIds[topics.indexOf(name)] = topicId;
  }
}

function liveBytes(): number {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc(); gc()");
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

try {
  await using varve = await connect(server.address, { auth: admin });
  for (const name of topics) known.topicIds.push((await varve.admin.createTopic({ name, partitions: 3 })).topicId);
  const bytesBefore = liveBytes();
  const loopDelay = monitorEventLoopDelay();
  loopDelay.enable();
  let sent = 0;
  const client = async () => {
    while (sent++ < frameCount) await sendOne().then(() => setImmediate());
  };
  await Promise.all(Array.from({ length: 64 }, client));
  loopDelay.disable();

  // A connection counts until its last request has finished.
  for (let polls = 0; !(await metrics.expose()).text.includes("\nvarve_kafka_connections 0\n"); polls += 1) {
    assert(polls < 600, "a request never finished");
    await sleep(100);
  }
  await varve.admin.createTopic({ name: "afterwards", partitions: 1 });
  assert.equal((await varve.send("afterwards", { value: "still serving" })).offset, 0);
  assert.deepEqual([...errors], []);
  assert.equal(responded.size, handlers.size, "some API never responded");
  const retainedBytes = liveBytes() - bytesBefore;
  assert(retainedBytes < retainedBytesMax, `${retainedBytes} bytes were retained`);
  const responses = [...responded.values()].reduce((sum, count) => sum + count);
  console.log(
    `fuzz: ${frameCount} frames, ${responses} responses, ${retainedBytes >> 20} MiB retained, longest event loop stall ${Math.round(loopDelay.max / 1e6)} ms`,
  );
} finally {
  await server.stop();
  await rm(directory, { recursive: true, force: true });
}
