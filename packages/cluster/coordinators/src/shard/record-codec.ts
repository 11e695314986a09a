// Encodes a state machine's records from a table that has one layout for each kind of record.

import { ClusterError } from "@varve/model";
import * as schema from "./schema.ts";
import type { StateMachine } from "./state-machine.ts";

/** The types of a coordinator's record keys and values, by kind of record. */
type Layouts<L> = { readonly [Kind in keyof L]: readonly [unknown, unknown] };

/** A coordinator's record of any kind in `L`. A null value is a tombstone. */
export type RecordOf<L extends Layouts<L>> = {
  [Kind in keyof L]: { readonly kind: Kind; readonly key: L[Kind][0]; readonly value: L[Kind][1] | null };
}[keyof L];

export type RecordCodec<Record> = Pick<StateMachine<unknown, Record>, "encode" | "decode">;

interface Layout<Key, Value> {
  /** The number that starts the key of this kind of record. */
  readonly type: number;
  readonly key: schema.Schema<Key>;
  readonly value: schema.Schema<Value>;
}

const valueVersion = 0;

/**
 * Builds the encoder and decoder of a coordinator's records.
 * @param name for errors, such as "queue".
 */
export function recordCodec<L extends Layouts<L>>(
  name: string,
  table: { readonly [Kind in keyof L]: Layout<L[Kind][0], L[Kind][1]> },
): RecordCodec<RecordOf<L>> {
  const layouts = table as Record<keyof L, Layout<unknown, unknown>>;
  const kindsByType = new Map((Object.keys(layouts) as (keyof L)[]).map((kind) => [layouts[kind].type, kind]));
  return {
    encode({ kind, key, value }) {
      const layout = layouts[kind];
      return {
        key: schema.encode(layout.type, layout.key, key),
        value: value === null ? null : schema.encode(valueVersion, layout.value, value),
      };
    },
    decode({ key, value }) {
      const type = schema.prefixOf(key);
      const kind = kindsByType.get(type);
      const version = value === null ? valueVersion : schema.prefixOf(value);
      if (kind === undefined || version !== valueVersion) {
        throw new ClusterError(
          "INVALID_RECORD",
          `unknown ${name} record type ${type}, version ${version}; was it written by a newer release?`,
        );
      }
      const layout = layouts[kind];
      return { kind, key: schema.decode(layout.key, key), value: value && schema.decode(layout.value, value) };
    },
  };
}
