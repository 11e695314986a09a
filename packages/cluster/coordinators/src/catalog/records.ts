// The records of the catalog's topic and their encoding. Layout: docs/formats/catalog.md.

import type { CatalogEntry, CatalogOwnership, CatalogTable } from "@varve/api";
import { type RecordCodec, type RecordOf, recordCodec, schema } from "../shard/index.ts";

/**
 * The last catalog write attempt from one of a broker's write slots (each runs one write at a time) that was
 * applied, or that was rejected after an attempt with an unknown outcome. It keeps a retry from being applied
 * twice.
 */
export interface Receipt {
  readonly brokerEpoch: number;
  readonly sequence: number;
  /** The version that the write got; 0 if it was rejected. */
  readonly version: number;
}

export interface Slot {
  readonly nodeId: number;
  readonly slot: number;
}

export type TableLimits = Pick<CatalogTable, "entriesMax" | "bytesMax">;

interface Layouts {
  entry: [{ readonly table: string; readonly key: string }, Omit<CatalogEntry, "key">];
  /** The record with the version of a write that puts nothing, which compaction would otherwise forget. */
  revision: [{ readonly table: string }, { readonly version: number }];
  receipt: [Slot, Receipt];
  /** The record with a table's limits, which lets the next leader report a full table before any write declares it. */
  limits: [{ readonly table: string }, TableLimits];
}

export type CatalogRecord = RecordOf<Layouts>;

const { blob, int32, keyString, keyStruct, long, struct, tagged } = schema;

const onFenced: schema.Schema<CatalogOwnership["onFenced"]> = {
  write: (writer, value) => writer.int8(value === "release" ? 1 : 0),
  read: (reader) => (reader.int8() === 1 ? "release" : "delete"),
};

export const catalogCodec: RecordCodec<CatalogRecord> = recordCodec<Layouts>("catalog", {
  entry: {
    type: 0,
    key: keyStruct({ table: keyString, key: keyString }),
    value: struct<Layouts["entry"][1]>({
      version: long,
      value: blob,
      expiresAtMs: tagged(0, long),
      owner: tagged(1, keyStruct<CatalogOwnership>({ nodeId: int32, epoch: long, onFenced })),
      releasedAtMs: tagged(2, long),
    }),
  },
  revision: { type: 1, key: keyStruct({ table: keyString }), value: struct({ version: long }) },
  receipt: {
    type: 2,
    key: keyStruct({ nodeId: int32, slot: int32 }),
    value: struct({ brokerEpoch: long, sequence: long, version: long }),
  },
  limits: { type: 3, key: keyStruct({ table: keyString }), value: struct({ entriesMax: long, bytesMax: long }) },
});
