// Drives a client in another language through one long-lived process: driver.py or Driver.java.
// Each JSON line `{ op, args }` gets one line `{ result }` or `{ error }`, in order.

import { createInterface } from "node:readline";
import { afterAll, beforeAll, beforeEach } from "vitest";
import type { Subprocess } from "../../../peers/subprocess.ts";
import { logOnFailure } from "../cluster.ts";
import { type Library, memberConfig, producerConfig } from "./config.ts";
import { codecs, type TransactionalDriver } from "./driver.ts";

export interface RemoteDriver extends TransactionalDriver {
  readonly library: Library;
  call<T>(op: string, args: object): Promise<T>;
}

/** Runs the process for the duration of the current suite. */
export function remoteDriver(library: Library, start: () => Subprocess | Promise<Subprocess>): RemoteDriver {
  let subprocess: Subprocess;
  let responses: AsyncIterator<string>;
  beforeAll(async () => {
    subprocess = await start();
    responses = createInterface(subprocess.child.stdout)[Symbol.asyncIterator]();
  }, 600_000);
  beforeEach(() => logOnFailure(library, subprocess));
  afterAll(() => subprocess?.stop("SIGKILL"));

  async function call<T>(op: string, args: object): Promise<T> {
    subprocess.child.stdin.write(`${JSON.stringify({ op, args })}\n`);
    const response = await responses.next();
    if (response.done) throw new Error(`the driver exited\n${subprocess.stderr}`);
    const { result, error } = JSON.parse(response.value);
    if (error !== undefined) throw new Error(error);
    return result;
  }

  return {
    library,
    codecs,
    groupProtocols: ["eager", "cooperative", "consumer"],
    call,
    async producer(topic, options) {
      const name = crypto.randomUUID();
      await call("open_producer", { name, config: producerConfig(library, options) });
      return {
        send: (records) => call("send", { name, topic, records }),
        close: () => call("close_producer", { name }),
      };
    },
    async transactionalProducer(topic, transactionalId) {
      const name = crypto.randomUUID();
      await call("open_producer", { name, config: { "transactional.id": transactionalId } });
      await call("init_transactions", { name });
      return {
        begin: () => call("begin", { name }),
        send: (records) => call("send", { name, topic, records }),
        sendOffset: (group, source, offset) => call("send_offset", { name, group, topic: source, offset }),
        commit: () => call("commit", { name }),
        abort: () => call("abort", { name }),
        close: () => call("close_producer", { name }),
      };
    },
    read: (topic, offset, count) => call("read", { topic, offset, count }),
    offsetForTime: (topic, timestamp) => call("offset_for_time", { topic, timestamp }),
    async join(topic, group, protocol) {
      const name = crypto.randomUUID();
      await call("join", { name, topic, config: memberConfig(library, group, protocol) });
      return { state: () => call("state", { name }), close: () => call("leave", { name }) };
    },
  };
}
