// A cluster on one machine: a folder that one supervisor uses at a time, with a node's data in each of its folders. `varve up` and `npm start` are
// shells over it; tests kill and pause its nodes through `supervisor`.

import { mkdirSync } from "node:fs";
import type { NodeId } from "@varve/model";
import type { DiskLock } from "@varve/runtime";
import { CommandError } from "../failure.ts";
import type { NodeEvent } from "../supervisor/kept-node.ts";
import type { Program } from "../supervisor/node-process.ts";
import { Supervisor } from "../supervisor/supervisor.ts";
import { drawClusterId } from "./cluster-id.ts";
import { claimFolder, endLeftovers } from "./folder-lock.ts";
import { freePort, isFree } from "./free-ports.ts";
import { bootstrapOf, type LocalLayout, type LocalNode, rolesOf, serverArguments } from "./layout.ts";
import {
  markNewCluster,
  readLayout,
  readProcesses,
  removeProcesses,
  unmarkNewCluster,
  writeLayout,
  writeProcesses,
} from "./state-files.ts";

export interface LocalClusterOptions {
  /** Made when missing. */
  readonly folder: string;
  /** How many brokers a new cluster has; one that is there keeps its own, and refuses another number. */
  readonly brokers: number | undefined;
  /** Controllers of a new cluster are processes of their own. */
  readonly areRolesApart: boolean;
  /** Where a new cluster begins to look for free ports; 0 takes any. */
  readonly port: number;
  /** What `varve` is here. */
  readonly program: Program;
  /** Its nodes log for a person instead of in JSON. */
  readonly isPretty: boolean;
  readonly tell: (nodeId: NodeId, event: NodeEvent) => void;
  readonly say: (line: string) => void;
}

const brokersPreset = 3;
/** In front of the ports for health and metrics, as `http.listener` has it. */
const httpPortFirst = 9_644;

export class LocalCluster {
  readonly folder: string;
  readonly layout: LocalLayout;
  readonly supervisor: Supervisor;
  readonly #lock: DiskLock;

  private constructor({ folder, program, isPretty, tell }: LocalClusterOptions, layout: LocalLayout, lock: DiskLock) {
    this.folder = folder;
    this.layout = layout;
    this.#lock = lock;
    const extra = isPretty ? ["--pretty"] : [];
    const nodes = layout.nodes.map((node) => ({ nodeId: node.nodeId, args: [...serverArguments(folder, layout, node), ...extra] }));
    this.supervisor = new Supervisor(program, nodes, (nodeId, event) => {
      if (event.kind === "started" || event.kind === "serving") this.#writeProcesses();
      if (event.kind === "serving") unmarkNewCluster(folder);
      tell(nodeId, event);
    });
  }

  /** Takes the folder, and lays out a cluster where none is. No node is started yet. @throws {CommandError} with what to do. */
  static async open(options: LocalClusterOptions): Promise<LocalCluster> {
    const { folder, say } = options;
    mkdirSync(folder, { recursive: true });
    const lock = await claimFolder(folder);
    try {
      // Whoever wants to end this start finds its number there; the nodes of the one before are still to be ended.
      writeProcesses(folder, { supervisor: process.pid, nodes: readProcesses(folder)?.nodes ?? [] });
      const found = readLayout(folder);
      if (found !== undefined) await endLeftovers(folder, found, say);
      const layout = found === undefined ? await newLayout(options) : await layoutAgain(found, options);
      writeLayout(folder, layout);
      if (found === undefined) markNewCluster(folder);
      return new LocalCluster(options, layout, lock);
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /** For `connect`. */
  get bootstrap(): string {
    return bootstrapOf(this.layout);
  }

  /** Ends the nodes in order, brokers before those that only control, and lets go of the folder. */
  async stop(graceMs: number): Promise<void> {
    const isBroker = ({ roles }: LocalNode) => roles.includes("broker");
    const { nodes } = this.layout;
    await this.supervisor.stop(idsOf(nodes.filter(isBroker)), graceMs);
    await this.supervisor.stop(idsOf(nodes.filter((node) => !isBroker(node))), graceMs);
    removeProcesses(this.folder);
    await this.#lock.release();
  }

  #writeProcesses(): void {
    const nodes = this.supervisor.nodeIds.flatMap((nodeId) => {
      const pid = this.supervisor.pidOf(nodeId);
      return pid === undefined ? [] : [{ nodeId, pid }];
    });
    try {
      writeProcesses(this.folder, { supervisor: process.pid, nodes });
    } catch (error) {
      // On a full disk the old file stays, which names this supervisor; it is written again when a node serves.
      const { code } = error as NodeJS.ErrnoException;
      if (code !== "ENOSPC" && code !== "EDQUOT") throw error;
    }
  }
}

function idsOf(nodes: readonly LocalNode[]): readonly NodeId[] {
  return nodes.map(({ nodeId }) => nodeId);
}

async function newLayout({ brokers = brokersPreset, areRolesApart, port }: LocalClusterOptions): Promise<LocalLayout> {
  const taken = new Set<number>();
  const nodes: LocalNode[] = [];
  const planned = rolesOf(brokers, areRolesApart);
  for (const node of planned) {
    const client = node.roles.includes("broker") ? { client: await freePort(port, taken) } : {};
    const cluster = planned.length > 1 ? { cluster: await freePort(port, taken) } : {};
    nodes.push({ ...node, ports: { ...client, ...cluster, http: await freePort(port === 0 ? 0 : httpPortFirst, taken) } });
  }
  return { clusterId: drawClusterId(), nodes };
}

/** What is there, with other ports where somebody has taken one. @throws {CommandError} when something else was asked for. */
async function layoutAgain(layout: LocalLayout, { folder, brokers, areRolesApart }: LocalClusterOptions): Promise<LocalLayout> {
  const { nodes } = layout;
  const count = nodes.filter(({ roles }) => roles.includes("broker")).length;
  if ((brokers !== undefined && brokers !== count) || (areRolesApart && !nodes.some(({ roles }) => !roles.includes("broker")))) {
    throw new CommandError(
      "usage",
      `the cluster in ${folder} has ${nodes.map((node) => `node ${node.nodeId} (${node.roles.join(", ")})`).join(", ")}; leave --nodes and --roles-apart out to go on with it, name another --data-dir, or delete it with \`varve reset\``,
    );
  }
  const taken = new Set(nodes.flatMap(({ ports }) => Object.values(ports)));
  const again: LocalNode[] = [];
  for (const node of nodes) {
    const ports = { ...node.ports };
    for (const kind of ["client", "cluster", "http"] as const) {
      const port = ports[kind];
      if (port !== undefined && !(await isFree(port))) ports[kind] = await freePort(port, taken);
    }
    again.push({ ...node, ports });
  }
  return { ...layout, nodes: again };
}
