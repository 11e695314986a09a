// Runs commands in this process, against a server that lives as long as the importing test file.

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, type Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { loadServerConfig } from "@varve/server";
import { startNodeServer } from "@varve/server/node";
import { afterAll, beforeAll } from "vitest";
import { type ProcessContext, run } from "../src/program.ts";
import { Output } from "../src/terminal/output.ts";

export const directory = mkdtempSync(join(tmpdir(), "varve-program-"));
const { signal } = new AbortController();
export let server: Awaited<ReturnType<typeof startNodeServer>>;

beforeAll(async () => {
  server = await startServer({ "data.dir": directory });
});

export function startServer(overrides: Readonly<Record<string, string>>): ReturnType<typeof startNodeServer> {
  const settings = { listener: "127.0.0.1:0", "http.listener": "", "log.level": "error", ...overrides };
  const loaded = loadServerConfig({ environment: new Map(), flags: new Map(Object.entries(settings)) });
  if (loaded.kind === "problems") throw new Error(loaded.problems.join("\n"));
  return startNodeServer({ config: loaded.config, pretty: false }, signal);
}

afterAll(async () => {
  await server.stop();
  rmSync(directory, { recursive: true, force: true });
});

/** A loopback address on which nothing listens. */
export async function closedAddress(): Promise<string> {
  await using listener = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  return `127.0.0.1:${(listener.address() as AddressInfo).port}`;
}

interface Ended {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export function varve(...words: readonly string[]): Promise<Ended> {
  return varveWith({ VARVE_BOOTSTRAP: server.address }, ...words);
}

/** Runs a command with only these variables. */
export async function varveWith(
  environment: Readonly<Record<string, string>>,
  ...words: readonly string[]
): Promise<Ended> {
  const stream = new PassThrough();
  const out = text(stream);
  const ended = await varveInto(stream, words, { environment: new Map(Object.entries(environment)) });
  stream.end();
  return { ...ended, out: await out };
}

/** Runs a command whose standard output is `stream`. */
export async function varveInto(
  stream: Writable,
  words: readonly string[],
  world: Partial<ProcessContext> = {},
): Promise<Omit<Ended, "out">> {
  const failed = (error: Error) => {
    throw error;
  };
  const output = new Output(stream as unknown as NodeJS.WriteStream, () => {}, failed);
  let err = "";
  const sayRaw = (text: string) => {
    err += text;
  };
  const environment = new Map([["VARVE_BOOTSTRAP", server.address]]);
  const code = await run(words, { output, sayRaw, environment, signal, ...world });
  await output.flush();
  return { code, err };
}

/** Starts a command whose standard error can be read while it runs. `interrupt` gives the exit code. */
export function watch(...words: readonly string[]): { readonly err: string; interrupt(): Promise<number> } {
  const interruption = new AbortController();
  const said: string[] = [];
  const running = varveInto(new PassThrough().resume(), words, {
    signal: interruption.signal,
    sayRaw: (text) => said.push(text),
  });
  return {
    get err() {
      return said.join("");
    },
    async interrupt() {
      interruption.abort();
      return (await running).code;
    },
  };
}
