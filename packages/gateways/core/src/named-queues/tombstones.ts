// Deletes the groups that have outlived their entries: one that still had workers, and one that a broker without
// `featureLevels.queueOwners` may have recreated for a late acquire. Any node can act on such an entry's tombstone.

import type { CatalogApi, CatalogChange, CatalogTable } from "@varve/api";
import type { TopicId } from "@varve/client";
import { lateAcquireMs } from "../queues/limits.ts";
import type { Row } from "./contract.ts";
import type { GroupStorage } from "./group-storage.ts";
import type { NamedHost } from "./host.ts";
import { CatalogJsonTable } from "./json-table.ts";
import { RowTimers } from "./row-timers.ts";
import { type EntryRow, nameOf, type StoredEntry } from "./stored-entry.ts";

/** A stored format: docs/formats/named-queues.md. */
interface Tombstone {
  readonly name: string;
  readonly id: string;
  readonly groupId: string;
  readonly topicId: TopicId;
}

export interface TombstonesOptions {
  readonly host: NamedHost;
  readonly catalog: CatalogApi;
  readonly table: CatalogTable;
  readonly groups: GroupStorage;
  /** Linearizable. Undefined unless it is visible. */
  entryOf(name: string, signal: AbortSignal): Promise<StoredEntry | undefined>;
}

const prefix = "deleted\0";

/** The changes to apply with an entry's deletion. */
export function tombstonesOf(row: EntryRow): CatalogChange[] {
  const { id, group, topicId } = row.value;
  if (group === undefined || topicId === undefined) return [];
  const tombstone: Tombstone = { name: nameOf(row), id, groupId: group.id, topicId };
  return [{ kind: "put", key: keyOf(group.id, topicId), value: new TextEncoder().encode(JSON.stringify(tombstone)) }];
}

export class Tombstones {
  readonly #options: TombstonesOptions;
  readonly #table: CatalogJsonTable<Tombstone>;

  constructor(options: TombstonesOptions) {
    const { host, catalog, table } = options;
    const { ports, node } = host.gateway;
    this.#options = options;
    this.#table = new CatalogJsonTable({ clock: ports.clock, catalog, table, prefix, closing: node.signal });
  }

  /** Call it once. */
  start(): void {
    const { host } = this.#options;
    const timers = new RowTimers<Tombstone>({
      host,
      table: this.#table,
      delayMs: lateAcquireMs,
      run: (row, signal) => this.#reap(row, signal),
      warn: ({ value }, cause) =>
        host.gateway.ports.logger.warn("cannot check that a deleted queue has no group", {
          queue: value.groupId,
          cause,
        }),
    });
    this.#table.watch((key, row) => timers.set(key, row));
  }

  /** Whether an entry that read the topic through this group was deleted just now. */
  async isExpected(groupId: string, topicId: TopicId, signal: AbortSignal): Promise<boolean> {
    return (await this.#table.get(keyOf(groupId, topicId), signal)) !== undefined;
  }

  async #reap({ key, value, version }: Row<Tombstone>, signal: AbortSignal): Promise<void> {
    const { groups, entryOf } = this.#options;
    const { name, groupId, topicId } = value;
    const successor = await entryOf(name, signal);
    if (successor?.group?.id !== groupId) await groups.deleteLeftover(groupId, signal, value);
    else if (successor.topicId !== topicId) await groups.dropTopic(successor, topicId, signal);
    await this.#table.delete(key, version, signal);
  }
}

function keyOf(groupId: string, topicId: TopicId): string {
  return `${prefix}${groupId}\0${topicId}`;
}
