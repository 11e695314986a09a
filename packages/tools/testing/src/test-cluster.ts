// The public options and interface of a test cluster.

import type { ConnectOptions, Varve } from "@varve/client";
import type { ProtocolName } from "@varve/model";
import type { DrainOptions } from "./drained.ts";
import type { Clock, NodeSettings } from "./node-config.ts";

export interface ClusterOptions {
  /** The number of nodes, 1 to 9. Each is both broker and controller. Default 3. */
  readonly brokers?: number | undefined;
  /**
   * The cluster's clock. "real" (default) follows the wall clock. "virtual" advances only while the
   * test waits for the cluster, as in `run` and `pass`, and skips idle time.
   */
  readonly clock?: Clock | undefined;
  /**
   * The cluster's date at its start, as a `Date` or in milliseconds since the Unix epoch. Defaults to
   * 2026-01-01 with a virtual clock, and otherwise to now.
   */
  readonly startTime?: number | Date | undefined;
  /**
   * Whether a virtual clock jumps over idle stretches of a long wait, without simulating their
   * heartbeats. Default true. See docs/testing.md.
   */
  readonly fastForward?: boolean | undefined;
  /**
   * Where the nodes store their data: "memory" (default), or "folder" for a temporary directory
   * that is removed with the cluster.
   */
  readonly disk?: "memory" | "folder" | undefined;
  /** Also listens on free ports of 127.0.0.1, for external clients. See `TestCluster.bootstrap`. */
  readonly ports?: boolean | undefined;
  /**
   * Serves Kafka clients on free ports of 127.0.0.1, and turns `auto.create.topics.enable` on. Needs
   * the real clock. See `TestCluster.kafkaBootstrap`.
   */
  readonly kafka?: boolean | undefined;
  /** Serves the HTTP API on free ports of 127.0.0.1. Needs the real clock. See `TestCluster.httpUrls`. */
  readonly http?: boolean | undefined;
  /**
   * Serves these protocols on free ports of 127.0.0.1. Needs the real clock. See
   * `TestCluster.protocolAddresses`.
   */
  readonly enable?: readonly ProtocolName[] | undefined;
  /**
   * Requires logins and enforces ACLs, with this user as the only one and the super user. There is no
   * TLS, so clients log in with SCRAM. See docs/testing.md.
   */
  readonly superUser?: { readonly username: string; readonly password: string } | undefined;
  /** Gives the nodes an in-memory object store, so that topics can set `remote.storage.enable`. */
  readonly tiered?: boolean | undefined;
  /** Overrides server settings on every node. */
  readonly config?: NodeSettings | undefined;
  /** Seeds all randomness. With a virtual clock, the same seed gives the same run. Default 1. */
  readonly seed?: number | undefined;
}

/** An in-process cluster. Node ids start at 1; an unknown id throws a RangeError. */
export interface TestCluster extends AsyncDisposable {
  readonly clusterId: string;
  /** `host:port` of every node, for clients of any process; empty unless the cluster was started with `ports: true`. */
  readonly bootstrap: readonly string[];
  /** `host:port` of every node for Kafka clients, stable across restarts; empty without `kafka: true`. */
  readonly kafkaBootstrap: string[];
  /** `http://127.0.0.1:PORT` of every node, stable across restarts; empty without `http: true`. */
  readonly httpUrls: readonly string[];
  /** `host:port` of every node for each protocol, stable across restarts; empty unless it is in `enable`. */
  readonly protocolAddresses: { readonly [Name in ProtocolName]: readonly string[] };
  /**
   * Connects a client over the cluster's network and clock. It is stopped with the cluster. `auth`
   * defaults to the super user.
   */
  connect(options?: Omit<ConnectOptions, "ports">): Promise<Varve>;
  /**
   * Kills a node like `kill -9`. "power" simulates a power failure, which can also lose unsynced
   * writes.
   */
  kill(node: number, how?: "process" | "power"): void;
  /** Shuts a node down gracefully, handing off its leaderships first. */
  stop(node: number): Promise<void>;
  /** Restarts a node with its data, killing it first if it is running. Resolves when it is serving. */
  restart(node: number): Promise<void>;
  /** Freezes a node for `durationMs`, like a long GC pause. */
  pause(node: number, durationMs: number): void;
  /** Partitions the network between groups of nodes. Clients are in the first group. */
  partition(...groups: readonly (readonly number[])[]): void;
  /** Removes all network partitions. */
  heal(): void;
  /** Advances cluster time until `promise` settles. A real clock advances without this. */
  run<Value>(promise: Promise<Value>): Promise<Value>;
  /** Waits for `durationMs` of cluster time. */
  pass(durationMs: number): Promise<void>;
  /**
   * Waits in cluster time until these queues and consumer groups have nothing left to do. See `drained`.
   * @throws an error that says what is left after `timeoutMs`.
   */
  drained(groups: string | readonly string[], options?: DrainOptions): Promise<void>;
  /** The cluster's time in milliseconds since the Unix epoch. With a virtual clock, use it instead of `Date.now()`. */
  now(): number;
  /** The node's last 1,000 log lines, across restarts. */
  log(node: number): string;
  /**
   * Stops the cluster.
   * @throws any error that crashed a node.
   */
  [Symbol.asyncDispose](): Promise<void>;
}
