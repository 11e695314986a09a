// Options and results of the bare loops, the minimal programs that serve as benchmark baselines. A
// cell is one loop with fixed options. All traffic stays on loopback.
//
//   node bench/bare/run.ts CELL|LOOP [--option value …]   prints one BareResult as JSON
//   node bench/bare/LOOP-server.ts OPTIONS_JSON           prints {"port":n}; exits when stdin ends

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

export const bareLoops = {
  tcp: "raw TCP: socket, file write, 16 bytes of ack per frame; no framing, no checksum",
  produce: "grpc-js bidirectional stream up: CRC-32C of every message, one file write and one ack message per burst",
  replicated:
    "three processes of produce: the leader sends each message to two followers before its own sync, and acks what all have synced",
  fetch: "grpc-js server stream down: messages read from a warm file, CRC-32C of every batch in them",
  "node-start": "no network: a Node process that does nothing, from spawn to exit",
} as const;
export type BareLoop = keyof typeof bareLoops;

export interface BareOptions {
  /** A directory on the disk under test. The loop removes its files afterwards. */
  readonly directory: string;
  /** Bytes of a frame or message. */
  readonly bytes: number;
  /** Frames or messages in flight. */
  readonly depth: number;
  /** Open-loop send rate, with latency measured from the scheduled time. 0 means closed loop. */
  readonly perSecond: number;
  /** Ack only after an fdatasync that started after the write. */
  readonly durable: boolean;
  /** With `durable`, sync on the main thread, which is fastest with one message in flight. */
  readonly blocking: boolean;
  /** Append to the file and truncate it at `ringBytes`, instead of overwriting it in place. */
  readonly extend: boolean;
  /** Length of the file that is written to or read from. */
  readonly ringBytes: number;
  /** Size of each checksummed batch in a fetched message. 0 skips the file read and the CRC. */
  readonly batchBytes: number;
  /** Starts of node-start. */
  readonly count: number;
  /** HTTP/2 windows of both sides. */
  readonly windowBytes: number;
  readonly warmupSeconds: number;
  readonly seconds: number;
}

export const bareDefaults: BareOptions = {
  directory: "",
  bytes: 16_384,
  depth: 8,
  perSecond: 0,
  durable: false,
  blocking: false,
  extend: false,
  ringBytes: 134_217_728,
  batchBytes: 16_384,
  count: 100,
  windowBytes: 4_194_304,
  warmupSeconds: 0.5,
  seconds: 1.5,
};

export interface BareResult {
  readonly loop: BareLoop;
  readonly options: BareOptions;
  /** Duration of the measured interval. */
  readonly seconds: number;
  /** Acks, messages or starts, depending on the loop. */
  readonly ops: number;
  readonly opsPerSecond: number;
  readonly bytesPerSecond: number;
  /** User and system time of all server processes, with a resolution of 10 ms. */
  readonly serverCpuSeconds: number;
  /** Per 10^9 bytes. */
  readonly serverCpuSecondsPerGb: number;
  readonly clientCpuSeconds: number;
  readonly clientCpuSecondsPerGb: number;
  /** Present if the loop times individual operations. */
  readonly latencyMicros?: { readonly p50: number; readonly p90: number; readonly p99: number; readonly max: number };
}

/** The benchmark's baselines. Never change one to improve a ratio. */
export const bareCells = {
  "tcp-16k": { loop: "tcp", options: { bytes: 16_384, depth: 8 } },
  "tcp-128k": { loop: "tcp", options: { bytes: 131_072, depth: 8 } },
  "tcp-16k-durable": { loop: "tcp", options: { bytes: 16_384, depth: 64, durable: true } },
  "produce-16k": { loop: "produce", options: { bytes: 16_384, depth: 8 } },
  "produce-128k": { loop: "produce", options: { bytes: 131_072, depth: 8 } },
  "produce-16k-durable": { loop: "produce", options: { bytes: 16_384, depth: 64, durable: true } },
  "replicated-64k": { loop: "replicated", options: { bytes: 65_536, depth: 48, durable: true } },
  "fetch-1m-unread": { loop: "fetch", options: { bytes: 1_048_576, windowBytes: 1_048_576, batchBytes: 0 } },
  "fetch-1m": { loop: "fetch", options: { bytes: 1_048_576, windowBytes: 1_048_576 } },
  "round-trip-durable": {
    loop: "produce",
    options: { bytes: 1_024, depth: 1, durable: true, blocking: true, ringBytes: 1_048_576 },
  },
  "paced-1k": { loop: "produce", options: { bytes: 1_152, perSecond: 2_000, durable: true } },
  "paced-1k-replicated": { loop: "replicated", options: { bytes: 1_152, perSecond: 2_000, durable: true } },
  "node-start": { loop: "node-start", options: { count: 20 } },
} as const satisfies Readonly<Record<string, { readonly loop: BareLoop; readonly options: Partial<BareOptions> }>>;
export type BareCell = keyof typeof bareCells;

/** Time allowed for starting the processes and preallocating the file. */
const overheadMsMax = 60_000;

/**
 * Runs one cell in child processes.
 * @param options overrides.
 * @throws if it fails or times out.
 */
export async function runCell(cell: BareCell, options: Partial<BareOptions> = {}): Promise<BareResult> {
  const flags = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]);
  const seconds = (options.seconds ?? bareDefaults.seconds) + (options.warmupSeconds ?? bareDefaults.warmupSeconds);
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [join(import.meta.dirname, "run.ts"), cell, ...flags],
    {
      timeout: seconds * 1_000 + overheadMsMax,
    },
  );
  return JSON.parse(stdout) as BareResult;
}

/** @throws on an unknown name or flag. */
export function parseCommand(
  name: string,
  flags: readonly string[],
): { readonly loop: BareLoop; readonly options: BareOptions } {
  const cell: { readonly loop: BareLoop; readonly options: Partial<BareOptions> } | undefined =
    name in bareCells
      ? bareCells[name as BareCell]
      : name in bareLoops
        ? { loop: name as BareLoop, options: {} }
        : undefined;
  if (cell === undefined)
    throw new Error(
      `no such cell or loop: ${name}; choose from ${[...Object.keys(bareCells), ...Object.keys(bareLoops)].join(", ")}`,
    );
  const options: Record<string, string | number | boolean> = { ...bareDefaults, ...cell.options };
  for (let at = 0; at < flags.length; at += 2) {
    const [flag = "", value = ""] = flags.slice(at, at + 2);
    const option = flag.replace(/^--/, "");
    const current = options[option];
    if (current === undefined)
      throw new Error(`no such flag: ${flag}; choose from ${Object.keys(bareDefaults).join(", ")}`);
    options[option] =
      typeof current === "string" ? value : typeof current === "boolean" ? value === "true" : Number(value);
  }
  return { loop: cell.loop, options: options as unknown as BareOptions };
}
