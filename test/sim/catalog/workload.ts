// Calls the catalog from inside every server: reads, writes and a watch on a table of registers, and
// writes of entries that expire or have an owner.

import type { Catalog, CatalogChange, CatalogEntry, CatalogOwnership, CatalogTable } from "@varve/api";
import { stateTopicOf } from "@varve/metadata";
import { ClusterError, catalogTopicName, type ErrorCode, failureOf } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import type { Random } from "@varve/sim";
import { describeViolation } from "../invariants/table.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { CatalogChecker, type Mirror } from "./checker.ts";

export type CatalogHost = Pick<WorkloadHost, "world" | "servers" | "observer" | "report">;

/** One incarnation of a server. */
interface Caller {
  readonly catalog: Catalog;
  readonly clock: Clock;
  readonly random: Random;
  readonly mirror: Mirror;
  /** The version of each key as this caller last saw it. */
  readonly seen: Map<string, number>;
}

const limits = { shardBy: "key", entriesMax: 1_000, bytesMax: 100_000 } as const;
const registers: CatalogTable = { name: "registers", ...limits };
const leases: CatalogTable = { name: "leases", ...limits };
const keyGroups = ["a", "b"].map((group) => ["x", "y"].map((name) => `${group}\0${name}`));
const pollMs = 200;
/** Faults and shutdowns explain these. */
const expectedCodes: readonly ErrorCode[] = [
  "BROKER_NOT_AVAILABLE",
  "COORDINATOR_NOT_AVAILABLE",
  "REQUEST_TIMED_OUT",
  "STALE_BROKER_EPOCH",
  "UNSUPPORTED_VERSION",
];

export class CatalogWorkload {
  readonly #host: CatalogHost;
  readonly #pauseMs: number;
  readonly #checker: CatalogChecker;
  readonly #callers = new Map<SupervisedServer, Caller>();
  /** The acknowledged entries that have an owner, by key. */
  readonly #owned = new Map<string, CatalogOwnership>();
  readonly #watches = new AbortController();
  #count = 0;
  #isWriting = true;
  #problem: string | undefined = "the catalog has not been read";

  /** @param pauseMs the mean time between two calls of a server. */
  constructor(host: CatalogHost, pauseMs: number) {
    this.#host = host;
    this.#pauseMs = pauseMs;
    this.#checker = new CatalogChecker((violation) => host.report(violation));
  }

  get writtenCount(): number {
    return this.#checker.writtenCount;
  }

  /** Starts a caller in each server, now and after every restart. */
  start(): void {
    const { world, servers } = this.#host;
    if (this.#watches.signal.aborted) return;
    for (const server of servers) {
      const catalog = server.view?.broker?.catalog;
      const clock = server.ports?.clock;
      if (catalog === undefined || clock === undefined || this.#callers.get(server)?.catalog === catalog) continue;
      const random = world.random.stream(`catalog/${this.#count++}`);
      const caller: Caller = { catalog, clock, random, mirror: this.#checker.mirror(), seen: new Map() };
      this.#callers.set(server, caller);
      const change = async (signal: AbortSignal) => {
        if (!this.#isWriting) await this.#inspect(caller, signal);
        // A pending write holds back all reads of a deposed leader, which would hide stale ones.
        else if (!leadsFirstShard(server)) await this.#write(caller, signal);
      };
      this.#repeat(caller, "overlapping", change);
      this.#repeat(caller, "overlapping", (signal) => this.#read(caller, signal));
      this.#repeat(caller, "one at a time", async (signal) => {
        for await (const event of catalog.watch(registers, "", signal)) caller.mirror.apply(event);
      });
    }
    world.after(pollMs, () => this.start());
  }

  /** Stops the writes. Undefined once the watches are current, and expiry and fencing have taken effect. */
  whyNotSettled(): string | undefined {
    this.#isWriting = false;
    return this.#problem;
  }

  /** Stops all calls, and runs the final checks. */
  finish(): void {
    this.#watches.abort(new ClusterError("BROKER_NOT_AVAILABLE", "the workload has ended"));
    this.#checker.audit();
  }

  /** Calls overlap so that an isolated server still uses its own shard while it waits for the others. */
  #repeat(
    { clock, random }: Caller,
    mode: "overlapping" | "one at a time",
    step: (signal: AbortSignal) => Promise<void>,
  ): void {
    const { signal } = this.#watches;
    const loop = async () => {
      while (!signal.aborted) {
        await sleep(clock, random.exponential(this.#pauseMs));
        const running = step(signal).catch((error) => {
          const { code, message } = failureOf(error);
          this.#host.world.trace.count(`catalog.${code}`);
          if (!expectedCodes.includes(code)) this.#host.report(`a catalog call failed with ${code}: ${message}`);
        });
        if (mode === "one at a time") await running;
      }
    };
    void loop();
  }

  async #read({ catalog, random, seen }: Caller, signal: AbortSignal): Promise<void> {
    const floors = this.#checker.beginRead();
    const keys = random.chance(0.3) ? keyGroups.flat() : [random.pick(keyGroups.flat())];
    const entries =
      keys.length > 1
        ? (await catalog.list(registers, {}, signal)).entries
        : [await catalog.get(registers, keys[0]!, signal)];
    for (const key of keys) {
      const entry = entries.find((found) => found?.key === key);
      this.#checker.endRead(floors, key, entry);
      seen.set(key, entry?.version ?? 0);
    }
  }

  async #write(caller: Caller, signal: AbortSignal): Promise<void> {
    const { catalog, random, seen } = caller;
    if (random.chance(0.15)) return this.#writeLease(caller, signal);
    const keys = random.shuffle([...random.pick(keyGroups)]).slice(0, random.integer(1, 2));
    const { changes, end } = this.#checker.beginWrite((value) =>
      keys.map((key): CatalogChange => {
        const kind = random.pick(["put", "put", "put", "put", "delete", "check"] as const);
        const ifVersion = seen.get(key) ?? 0;
        if (kind === "check") return { kind, key, ifVersion };
        return { kind, key, value, ifVersion: random.chance(0.5) ? ifVersion : undefined };
      }),
    );
    try {
      const result = await catalog.write(registers, changes, signal);
      this.#host.world.trace.count(`catalog.${result.kind}`);
      end(result);
      if (result.kind === "conflict") seen.set(result.key, result.current?.version ?? 0);
      else
        for (const { kind, key } of changes) if (kind !== "check") seen.set(key, kind === "put" ? result.version : 0);
    } catch (error) {
      if (!signal.aborted && failureOf(error).code !== "REQUEST_TIMED_OUT") end(undefined);
      throw error;
    }
  }

  async #writeLease({ catalog, clock, random }: Caller, signal: AbortSignal): Promise<void> {
    const put = { kind: "put", key: `${this.#count++}`, value: new Uint8Array(0) } as const;
    const owner = catalog.owner && { ...catalog.owner, onFenced: random.pick(["delete", "release"] as const) };
    if (owner === undefined || random.chance(0.3)) {
      await catalog.write(leases, [{ ...put, expiresAtMs: clock.wallMs() + random.below(3_000) }], signal);
    } else {
      await catalog.write(leases, [{ ...put, owner }], signal);
      this.#owned.set(put.key, owner);
    }
  }

  async #inspect({ catalog }: Caller, signal: AbortSignal): Promise<void> {
    const leased = (await catalog.list(leases, {}, signal)).entries;
    const { entries } = await catalog.list(registers, {}, signal);
    const isCurrent = ({ mirror: { versions } }: Caller) =>
      versions?.size === entries.length && entries.every(({ key, version }) => versions.get(key) === version);
    this.#problem = [...this.#callers.values()].every(isCurrent)
      ? this.#leaseProblem(leased)
      : describeViolation("X2", "a watch differs from the table");
  }

  #leaseProblem(entries: readonly CatalogEntry[]): string | undefined {
    const expiring = entries.find(({ expiresAtMs }) => expiresAtMs !== undefined);
    if (expiring !== undefined) return describeViolation("X3", `entry ${expiring.key} has not expired`);
    for (const [key, { nodeId, epoch, onFenced }] of this.#owned) {
      const entry = entries.find((found) => found.key === key);
      const state = entry === undefined ? "delete" : entry.releasedAtMs === undefined ? "keep" : "release";
      const owner = this.#host.observer.viewOf(nodeId)?.broker?.catalog.owner;
      const expected = owner?.epoch === epoch ? "keep" : onFenced;
      if (state !== expected) return describeViolation("X3", `entry ${key} needed "${expected}", but got "${state}"`);
    }
    return undefined;
  }
}

/** As the server itself believes. */
function leadsFirstShard({ view, nodeId }: SupervisedServer): boolean {
  const image = view?.broker?.metadata.image;
  return image !== undefined && stateTopicOf(image, catalogTopicName)?.partitions.get(0)?.leader === nodeId;
}
