// Resolves `brokers: auto` from the cores and the memory that this process may use.

import { availableParallelism, totalmem } from "node:os";
import { brokersPerNodeMax, type ServerConfig } from "@varve/model";
import { cgroupCores, cgroupMemoryBytes, readSystemFile } from "@varve/runtime/node";

/**
 * The cores that `brokers: auto` allows per broker. A busy broker's event loop fills a core, and its other threads
 * part of another.
 */
const coresPerBroker = 1.5;
/** The memory that `brokers: auto` allows per broker, including its share of the page cache. */
const bytesPerBroker = 2 ** 30;

export interface Machine {
  readonly cores: number;
  readonly memoryBytes: number;
  /** Reads a text file, or returns "" if it cannot be read. */
  read(path: string): string;
}

export function brokerCountOf(config: ServerConfig, machine: Machine = thisMachine()): number {
  const { brokers, roles } = config;
  if (brokers !== "auto") return Number(brokers);
  if (!roles.includes("broker")) return 1;
  const cores = Math.min(machine.cores, cgroupCores(machine.read));
  const bytes = config["memory.bytes"] || Math.min(machine.memoryBytes, cgroupMemoryBytes(machine.read));
  const count = Math.min(cores / coresPerBroker, bytes / bytesPerBroker);
  return Math.max(1, Math.min(Math.floor(count), brokersPerNodeMax));
}

function thisMachine(): Machine {
  return { cores: availableParallelism(), memoryBytes: totalmem(), read: readSystemFile };
}
