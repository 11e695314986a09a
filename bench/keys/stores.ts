// Three stores of a log per key behind one interface: Varve, JetStream, and Emmett on PostgreSQL. All fsync each write.

import { STREAM_DOES_NOT_EXIST } from "@event-driven-io/emmett";
import { getPostgreSQLEventStore } from "@event-driven-io/emmett-postgresql";
import { connect, headers } from "@nats-io/transport-node";
import type { Varve } from "@varve/client";
import pg from "pg";
import { freePort } from "../../test/peers/free-port.ts";
import { startPeer } from "../../test/peers/peer-servers.ts";
import { PostgresServer } from "../../test/support/processes/postgres.ts";
import { request } from "../delivery/jetstream.ts";
import { until } from "../versus/polling.ts";

/** A writer of one new key. Each append has the condition that the key is as the previous call left it. */
export interface KeyWriter {
  /** Reads the key's history. @returns its length. */
  read(): Promise<number>;
  append(text: string): Promise<void>;
}

export type OpenKey = (key: string) => KeyWriter;

export async function varveKeys(varve: Varve, topic: string): Promise<OpenKey> {
  await varve.admin.createTopic({ name: topic, partitions: 6, config: { "key.index": true } });
  return (key) => {
    const log = varve.key(topic, key);
    let version: string | undefined;
    async function read(): Promise<number> {
      const history = await log.read();
      version = history.version;
      return history.records.length;
    }
    return {
      read,
      async append(value) {
        if (version === undefined) await read();
        ({ version } = await log.append({ value }, { ifUnchanged: version! }));
      },
    };
  };
}

export async function emmettKeys(resources: AsyncDisposableStack): Promise<OpenKey> {
  const { url } = resources.use(await PostgresServer.start({ hasFsync: true }));
  // A connection for each writer, so that all can share a group commit.
  const pool = resources.adopt(new pg.Pool({ connectionString: url, max: 64 }), (one) => one.end());
  const store = getPostgreSQLEventStore(url, { connectionOptions: { pool } });
  await store.schema.migrate();
  return (key) => {
    let version = 0n;
    return {
      async read() {
        const { events, currentStreamVersion } = await store.readStream(key);
        version = currentStreamVersion;
        return events.length;
      },
      async append(text) {
        const options = { expectedStreamVersion: version === 0n ? STREAM_DOES_NOT_EXIST : version };
        version = (await store.appendToStream(key, [{ type: "e", data: { text } }], options)).nextExpectedStreamVersion;
      },
    };
  };
}

/** A JetStream cluster can give this error just after it has acked the previous write of a subject. */
const subjectInFlight = 10_164;

/** One stream, with a subject per key, and a client of its leader. Needs nats-server 2.10 or newer. */
export async function jetStreamKeys(
  resources: AsyncDisposableStack,
  nodes: number,
): Promise<(key: string) => Pick<KeyWriter, "append">> {
  const routes = await Promise.all(Array.from({ length: nodes }, async () => `127.0.0.1:${await freePort()}`));
  const urls = JSON.stringify(routes.map((route) => `nats://${route}`));
  const addresses: string[] = [];
  for (const [index, route] of routes.entries()) {
    const config = (directory: string) => [
      `server_name: "${index}"`,
      `jetstream { store_dir: "${directory}", sync_interval: always }`,
      ...(nodes > 1 ? [`cluster { name: "bench", listen: "${route}", routes: ${urls} }`] : []),
    ];
    addresses.push(resources.use(await startPeer("nats-server", config)).address);
  }
  const stream = { name: "keys", subjects: ["keys.*"], storage: "file", num_replicas: nodes };
  let servers: string | undefined;
  async function create(): Promise<boolean> {
    await using admin = await connect({ servers: addresses });
    const created = await request<{ cluster?: { leader?: string } }>(
      admin,
      "$JS.API.STREAM.CREATE.keys",
      stream,
      2_000,
    );
    servers = addresses[nodes === 1 ? 0 : Number(created.cluster?.leader)];
    return servers !== undefined;
  }
  await until("JetStream's leader", create, { intervalMs: 250 });
  const connection = resources.adopt(await connect({ servers: servers! }), (one) => one.close());
  return (key) => {
    let sequence = 0;
    return {
      async append(text) {
        const condition = headers();
        condition.set("Nats-Expected-Last-Subject-Sequence", `${sequence}`);
        for (let isStored = false; !isStored;) {
          const reply = await connection.request(`keys.${key}`, text, { headers: condition, timeout: 60_000 });
          const { seq, error } = reply.json<{ seq: number; error?: { err_code: number; description: string } }>();
          if (error !== undefined && error.err_code !== subjectInFlight) throw new Error(error.description);
          isStored = error === undefined;
          if (isStored) sequence = seq;
        }
      },
    };
  };
}
