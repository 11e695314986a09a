import type { NodeId } from "@varve/model";
import type { Logger } from "@varve/runtime";
import { exitCodes } from "@varve/server";
import type { Program } from "../supervisor/node-process.ts";
import type { ProcessExit } from "../supervisor/restart-policy.ts";
import type { NodeEvent } from "../supervisor/supervised-node.ts";
import { Supervisor } from "../supervisor/supervisor.ts";
import type { BrokerDirectories } from "./broker-directories.ts";
import { BrokerLink } from "./broker-link.ts";
import type { Assignment, BrokerReport, Probe, ProbeResults, SupervisorCalls, Survey } from "./protocol.ts";
import { StopOrder } from "./stop-order.ts";
import { watchForHang } from "./watchdog.ts";

/** How long a broker may take to close its logs after its shutdown grace period, before it is killed. */
const closingMsMax = 180_000;

export interface Member {
  readonly brokerId: NodeId;
  readonly position: number;
  /** Whether this broker is not the node's first, and has no data directory yet. */
  readonly isNew: boolean;
  readonly assignment: Assignment;
}

export interface BrokerGroupOptions {
  /** The node's brokers, in order of their position on it. */
  readonly members: readonly Member[];
  readonly program: Program;
  readonly directories: Pick<BrokerDirectories, "retire">;
  readonly logger: Logger;
  /** Gets each line of a broker's log. */
  readonly relay: (line: string) => void;
}

export class BrokerGroup {
  readonly #options: BrokerGroupOptions;
  readonly #first: Member;
  readonly #supervisor: Supervisor;
  readonly #stopOrder: StopOrder;
  readonly #links = new Map<NodeId, BrokerLink>();
  readonly #reports = new Map<NodeId, BrokerReport>();
  /** The node's second and later brokers, which its health probes cover. */
  readonly #extras: Set<NodeId>;
  /** The brokers that start again without data after their retirement, and that the node does not wait for. */
  readonly #deferred = new Set<NodeId>();
  readonly #failure = new AbortController();
  readonly #retirements: Promise<void>[] = [];
  /** The brokers that were serving when the shutdown began. */
  #stopping: readonly NodeId[] | undefined;
  #exitCode: number = exitCodes.ok.code;

  constructor(options: BrokerGroupOptions) {
    const { members, program } = options;
    this.#options = options;
    this.#first = members[0]!;
    this.#extras = new Set(members.slice(1).map(({ brokerId }) => brokerId));
    this.#stopOrder = new StopOrder(this.#first.brokerId);
    // The argument only labels the process for `ps`.
    const nodes = members.map(({ brokerId }) => ({ nodeId: brokerId, args: ["--node-id", String(brokerId)] }));
    this.#supervisor = new Supervisor(program, nodes, (brokerId, event) => this.#observe(brokerId, event));
  }

  /** Aborts when a broker has exited for a reason that needs an operator. */
  get failed(): AbortSignal {
    return this.#failure.signal;
  }

  /**
   * Starts the node's brokers, and resolves once they serve.
   * @param signal must abort with `failed`.
   * @throws the signal's reason.
   */
  async start(signal: AbortSignal): Promise<readonly BrokerReport[]> {
    const { members } = this.#options;
    const added = members.filter(({ isNew }) => isNew).map(({ brokerId }) => brokerId);
    this.#supervisor.start(members.filter(({ isNew }) => !isNew).map(({ brokerId }) => brokerId));
    await this.#supervisor.whenServing(signal, [this.#first.brokerId]);
    this.#startUnlessStopping(added);
    const hasServed = (id: NodeId) => this.#reports.has(id) || this.#deferred.has(id);
    await this.#supervisor.until(() => [...this.#extras].every(hasServed), signal);
    const { surplus } = this.#first.assignment;
    return members.flatMap(({ brokerId }) => (surplus.includes(brokerId) ? [] : (this.#reports.get(brokerId) ?? [])));
  }

  /**
   * Stops all of the node's brokers.
   * @returns the exit code of the first broker that failed, or 0.
   */
  async stop(): Promise<number> {
    const supervisor = this.#supervisor;
    this.#stopping = supervisor.nodeIds.filter((id) => supervisor.stateOf(id).kind === "serving");
    this.#stopOrder.begin(this.#stopping);
    await this.#stopBrokers(supervisor.nodeIds);
    await Promise.all(this.#retirements);
    return this.#exitCode;
  }

  #stopBrokers(brokerIds: readonly NodeId[]): Promise<void> {
    return this.#supervisor.stop(brokerIds, this.#first.assignment.config["shutdown.grace.ms"] + closingMsMax);
  }

  #startUnlessStopping(brokerIds: readonly NodeId[]): void {
    if (this.#stopping === undefined) this.#supervisor.start(brokerIds);
  }

  #observe(brokerId: NodeId, event: NodeEvent): void {
    if (event.kind === "line") this.#options.relay(event.text);
    else if (event.kind === "message") this.#linkOf(brokerId).receive(event.value);
    else if (event.kind === "ended") this.#onExit(brokerId, event);
    else if (event.kind === "serving") {
      this.#reports.set(brokerId, JSON.parse(event.report) as BrokerReport);
      this.#deferred.delete(brokerId);
    }
  }

  async #restartIfHung(brokerId: NodeId, link: BrokerLink): Promise<void> {
    if (!(await watchForHang(link)) || this.#stopping !== undefined) return;
    this.#options.logger.error("killing a broker that has not responded for 30 s", { broker: brokerId });
    this.#supervisor.crash(brokerId);
  }

  #onExit(brokerId: NodeId, { end, next }: Extract<NodeEvent, { kind: "ended" }>): void {
    const { logger } = this.#options;
    this.#links.get(brokerId)?.close();
    this.#links.delete(brokerId);
    this.#stopOrder.exited(brokerId);
    const fields = { broker: brokerId, ...(end.kind === "exit" && { code: end.code }) };
    const cause = end.kind === "signal" ? { ...fields, signal: end.signal } : fields;
    if (next?.kind === "again") logger.warn("restarting a broker that exited", { ...cause, backoffMs: next.pauseMs });
    else if (next !== undefined || this.#stopping?.includes(brokerId)) this.#exitCode ||= exitCodeOf(end);
    if (next?.kind !== "down") return;
    logger.error("stopping the node, because a broker cannot be restarted", { ...cause, reason: next.why });
    this.#failure.abort();
  }

  /** Returns the IPC link to a broker's process. The first message of each process creates it. */
  #linkOf(brokerId: NodeId): BrokerLink {
    const known = this.#links.get(brokerId);
    if (known !== undefined) return known;
    const member = this.#options.members.find((one) => one.brokerId === brokerId)!;
    const link = new BrokerLink(this.#callsOf(member), (message) => this.#supervisor.send(brokerId, message));
    this.#links.set(brokerId, link);
    void this.#restartIfHung(brokerId, link);
    return link;
  }

  #callsOf(member: Member): SupervisorCalls {
    return {
      join: async () => member.assignment,
      survey: (probe) => this.#survey(probe),
      reportRetired: async () => {
        if (this.#stopping === undefined && this.#extras.delete(member.brokerId))
          this.#retirements.push(this.#retire(member));
      },
      whenGatewaysDrained: () => this.#stopOrder.whenGatewaysDrained(member.brokerId),
      whenDependentsStopped: () => this.#stopOrder.whenDependentsStopped(member.brokerId),
    };
  }

  #survey<Name extends Probe>(probe: Name): Promise<Survey<ProbeResults[Name]>> {
    return Promise.all(
      [...this.#extras].map(async (brokerId) => {
        if (this.#deferred.has(brokerId)) return { brokerId, kind: "deferred" as const };
        return { brokerId, ...((await this.#links.get(brokerId)?.probe(probe)) ?? { kind: "absent" as const }) };
      }),
    );
  }

  async #retire({ brokerId, position, assignment }: Member): Promise<void> {
    const { directories, logger } = this.#options;
    // This ends its restarts at once. A new process would join the cluster again, and might get partitions.
    await this.#stopBrokers([brokerId]);
    try {
      const kept = await directories.retire(position);
      if (kept === undefined) logger.info("retired a broker", { broker: brokerId });
      else
        logger.warn("retired a broker, and kept its directory, which still has segments", { broker: brokerId, kept });
    } catch (error) {
      logger.error("cannot remove the directory of a retired broker", { broker: brokerId, error: error as Error });
    }
    // `brokers` was raised again while the broker was leaving.
    if (assignment.surplus.includes(brokerId)) return;
    this.#extras.add(brokerId);
    this.#deferred.add(brokerId);
    this.#startUnlessStopping([brokerId]);
  }
}

function exitCodeOf(end: ProcessExit): number {
  return end.kind === "exit" ? end.code : exitCodes.failed.code;
}
