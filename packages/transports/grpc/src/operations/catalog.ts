// The rows of the Catalog service: what brokers ask of the leader of a shard. See table.ts.

import {
  type CatalogChange,
  type CatalogEntry,
  type CatalogOwnership,
  type CatalogPeerApi,
  catalogLimits,
} from "@varve/api";
import { ClusterError } from "@varve/model";
import { catalogMethods } from "@varve/proto";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type * as wire from "./value-types.gen.ts";
import type { CatalogService } from "./value-types.gen.ts";
import { oneOf } from "./values/security.ts";

export const catalogOperations: Operations<CatalogPeerApi> = defineOperations<CatalogPeerApi, CatalogService>(
  rpcsOf(catalogMethods),
  {
    readCatalog: {
      route: "coordinator",
      request: ["*"],
      result: {
        decode: (page) => ({ ...page, entries: page.entries.map(toEntry) }),
        encode: (page) => ({ ...page, entries: page.entries.map(fromEntry) }),
      },
      resultBounds: { entries: catalogLimits.pageEntriesMax },
      large: "response",
    },
    writeCatalog: {
      route: "coordinator",
      request: {
        decode({ id, table, changes, attempt }) {
          if (table === undefined || attempt === undefined)
            throw new ClusterError("INVALID_REQUEST", "table and attempt are required");
          const shardBy = oneOf(["table", "key"], table.shardBy, "shard_by");
          return [{ id, table: { ...table, shardBy }, changes: changes.map(toChange), attempt }];
        },
        encode: (write) => ({ ...write, changes: write.changes.map(fromChange) }),
      },
      bounds: { changes: catalogLimits.changesPerWriteMax },
      result: {
        decode: ({ version, conflictKey, current }) =>
          version > 0
            ? { kind: "written", version }
            : { kind: "conflict", key: conflictKey, current: current && toEntry(current) },
        encode: (result) =>
          result.kind === "written"
            ? result
            : { conflictKey: result.key, current: result.current && fromEntry(result.current) },
      },
      actsAs: ({ attempt }) => attempt.nodeId,
      large: "request",
    },
    pollCatalog: {
      route: "coordinator",
      request: ["*"],
      result: {
        decode: ({ updates, revision }) => ({
          revision,
          updates: updates.map(({ entry, cause, ...update }) => ({
            ...update,
            entry: entry && toEntry(entry),
            cause: oneOf(["write", "expiry", "fencing"], cause, "cause"),
          })),
        }),
        encode: ({ updates, revision }) => ({
          revision,
          updates: updates.map((update) => ({ ...update, entry: update.entry && fromEntry(update.entry) })),
        }),
      },
      large: "response",
    },
  },
);

/** Converts a decoded catalog entry. Copies the value, since an entry that is kept must not pin its whole message. */
function toEntry(entry: wire.CatalogEntry): CatalogEntry {
  return { ...entry, value: new Uint8Array(entry.value), owner: entry.owner && toOwnership(entry.owner) };
}

function fromEntry(entry: CatalogEntry): wire.CatalogEntryInput {
  return { ...entry, owner: entry.owner && fromOwnership(entry.owner) };
}

function toChange({ kind, key, ifVersion, value, expiresAtMs, owner }: wire.CatalogChange): CatalogChange {
  switch (oneOf(["put", "delete", "check"], kind, "kind")) {
    case "put":
      return { kind: "put", key, ifVersion, value, expiresAtMs, owner: owner && toOwnership(owner) };
    case "delete":
      return { kind: "delete", key, ifVersion };
    case "check":
      return { kind: "check", key, ifVersion: ifVersion ?? 0 };
  }
}

function fromChange(change: CatalogChange): wire.CatalogChangeInput {
  return change.kind === "put" ? { ...change, owner: change.owner && fromOwnership(change.owner) } : change;
}

function toOwnership({ nodeId, epoch, isReleased }: wire.CatalogOwnership): CatalogOwnership {
  return { nodeId, epoch, onFenced: isReleased ? "release" : "delete" };
}

function fromOwnership({ nodeId, epoch, onFenced }: CatalogOwnership): wire.CatalogOwnershipInput {
  return { nodeId, epoch, isReleased: onFenced === "release" };
}
