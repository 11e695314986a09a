// The contract of a workload. It uses one feature through a public client, and knows of events only their costs.

import type { Repository } from "@varve/backup";
import type { ClientPorts, Varve } from "@varve/client";
import type { ProtocolName, ServerConfig } from "@varve/model";
import type { TcpNetwork } from "@varve/runtime";
import type { Random } from "@varve/sim";
import type { Login } from "../security/plan.ts";
import type { Costs } from "./costs.ts";

/** One process of an application, connected to the cluster that is in service. */
export interface Client {
  readonly varve: Varve;
  readonly ports: ClientPorts & { readonly tcp: TcpNetwork };
  readonly random: Random;
  /** Aborts when the process is to shut down. */
  readonly signal: AbortSignal;
  /** Undefined without access control. */
  readonly login: (Login & { readonly accessKey: { readonly id: string; readonly secret: string } }) | undefined;
  /** Connects a further client with the same login, which shares no metadata with `varve`. Only simulated clients can. */
  connect?(): Promise<Varve>;
  /** The operator's login and object store, on the client's machine. Only simulated clients have them. */
  readonly operator?: { readonly ports: Repository["ports"]; connect(): Promise<Varve> };
  /** The listener of a random node. "varve" is the client listener. */
  address(protocol: ProtocolName | "gateway" | "kafka" | "varve"): string;
}

export interface RunContext {
  /** The workload's name. The names of its topics, groups and queues start with it. */
  readonly name: string;
  /** Differs between the runs of one workload, whose resources have the same names. */
  readonly tag: string;
  readonly costs: Costs;
  readonly random: Random;
  /** The true time, in milliseconds since the Unix epoch. */
  nowMs(): number;
  /** Called for each message that a consumer of the workload receives. */
  onDelivery?(): void;
}

/** One history of a workload. It outlasts its clients, and the cluster on which it began. */
export interface WorkloadRun {
  /** Whether a simulated process uses `createClient`, and so may start to serve while the cluster is down. */
  readonly connectsLazily?: boolean;
  /**
   * Whether the run bounds delays. Its load then has no gaps, in which a client could catch up unnoticed, and outlasts
   * the last event by more than any bound. Only product seeds have such runs, since a real clock keeps no bound.
   */
  readonly isSteady?: boolean;
  /** Creates the resources. It is repeated until it succeeds. */
  setUp(client: Client): Promise<unknown>;
  /** One step of the load. A failure is no violation, since a fault explains it. */
  write(client: Client): Promise<unknown>;
  /** Consumes until the client's signal aborts. A failure is a violation. */
  serve?(client: Client): Promise<unknown>;
  /** Runs after the last write, and is repeated until it succeeds. */
  finish?(client: Client): Promise<unknown>;
  /** @returns how the guarantee is broken. It is repeated for a while, so that `serve` can catch up. */
  check(client: Client): Promise<readonly string[]>;
  /** Ends a subscription that would outlast `remove`. Only ageing seeds call it, so that others meet it again. */
  unsubscribe?(client: Client): Promise<unknown>;
  /** Deletes the resources, as their owner would. It is repeated until it succeeds. */
  remove(client: Client): Promise<unknown>;
}

export interface Workload {
  readonly name: string;
  readonly guarantee: string;
  /** The lowest feature level at which it works, if that is above the floor. */
  readonly featureLevel?: number;
  /** Whether its topics have `key.index`, so that the seed strains their indexes. */
  readonly hasKeyIndex?: true;
  /** Settings for every node of a cluster. `random` gives the same draws for all nodes of one cluster. */
  config?(host: string, random: Random): Partial<ServerConfig>;
  start(context: RunContext): WorkloadRun;
}
