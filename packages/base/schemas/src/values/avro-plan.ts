// Prepares a parsed Avro schema for reads and writes: its fields and symbols by name, and its logical types.

import { bytesOfLatin1 } from "@varve/model";
import type { AvroNamed, AvroPrimitive, AvroRecord, AvroType } from "../avro/avro-type.ts";
import { readJson } from "../json-text.ts";
import type { ParsedAvro } from "../schema.ts";
import { type LogicalType, logicalTypeOf } from "./avro-logical.ts";
import { narrowed } from "./scalars.ts";
import { type Budget, getField, isObject, setField, type Value, valueLength } from "./value.ts";

interface Named {
  /** The Avro type's full name, including its namespace. */
  readonly name: string;
  /** The Avro type's name and aliases without their namespaces, as Avro's schema resolution compares them. */
  readonly shortNames: readonly string[];
}

export interface FieldPlan {
  readonly name: string;
  readonly aliases: readonly string[];
  readonly type: AvroPlan;
  /** The field's default value, as written in the schema. */
  readonly default: unknown;
}

export interface RecordPlan extends Named {
  readonly kind: "record";
  readonly fields: Map<string, FieldPlan>;
}

export interface EnumPlan extends Named {
  readonly kind: "enum";
  readonly symbols: readonly string[];
  readonly indexes: ReadonlyMap<unknown, number>;
  readonly default: string | undefined;
}

export type AvroPlan = { readonly logical?: LogicalType | undefined } & (
  | { readonly kind: AvroPrimitive["kind"] }
  | (Named & { readonly kind: "fixed"; readonly size: number })
  | { readonly kind: "array" | "map"; readonly items: AvroPlan }
  | { readonly kind: "union"; readonly branches: readonly AvroPlan[] }
  | RecordPlan
  | EnumPlan
);

export function planAvro({ type: root, text }: ParsedAvro): AvroPlan {
  const plans = new Map<AvroType, AvroPlan>();
  // The parsed schema has rounded its long defaults.
  const integers = (/\d{16}/.test(text) ? readJson(text).longNumbers : []).filter((token) =>
    /^-?\d{1,19}$/.test(token),
  );
  const exact = new Map(integers.map((token) => [Number(token), narrowed(BigInt(token))]));
  const records: [AvroRecord, RecordPlan][] = [];

  function planOf(type: AvroType): AvroPlan {
    const plan = plans.get(type) ?? create(type);
    plans.set(type, plan);
    return plan;
  }

  function create(type: AvroType): AvroPlan {
    switch (type.kind) {
      case "union":
        return { kind: type.kind, branches: type.branches.map(planOf) };
      case "array":
        return { kind: type.kind, items: planOf(type.items) };
      case "map":
        return { kind: type.kind, items: planOf(type.values) };
      case "enum":
        return { ...type, ...namesOf(type), indexes: new Map(type.symbols.map((symbol, index) => [symbol, index])) };
      case "fixed":
        return {
          ...type,
          ...namesOf(type),
          logical: logicalTypeOf({ ...type.attributes, type: "fixed", size: type.size }),
        };
      case "record": {
        const plan: RecordPlan = { kind: type.kind, ...namesOf(type), fields: new Map() };
        records.push([type, plan]);
        return plan;
      }
      default:
        return { kind: type.kind, logical: logicalTypeOf({ ...type.attributes, type: type.kind }) };
    }
  }

  const plan = planOf(root);
  // The list grows meanwhile. Recursion would overflow the stack on a long chain of records.
  for (const [record, { fields }] of records) {
    for (const { name, aliases, type, default: given } of record.fields)
      fields.set(name, { name, aliases, type: planOf(type), default: exact.get(given as number) ?? given });
  }
  return plan;
}

function namesOf({ name, aliases }: AvroNamed): Named {
  return { name, shortNames: [name, ...aliases].map((one) => one.slice(one.lastIndexOf(".") + 1)) };
}

export function nameOf(type: AvroPlan): string {
  return "name" in type ? type.name : type.kind;
}

/** Converts a field's default to the value that a read of it would give. */
export function defaultValue(type: AvroPlan, given: unknown, budget: Budget, depth: number): Value {
  budget.spend(valueLength + (typeof given === "string" ? given.length : 0), depth);
  if (given === null || given === undefined) return null;
  const inner = (part: AvroPlan, value: unknown) => defaultValue(part, value, budget, depth + 1);
  const object: Record<string, Value> = {};
  switch (type.kind) {
    case "union":
      return inner(type.branches.find(({ kind }) => kind !== "null") ?? { kind: "null" }, given);
    case "array":
      return Array.isArray(given) ? given.map((item) => inner(type.items, item)) : [];
    case "map":
      for (const [key, item] of Object.entries(given)) setField(object, key, inner(type.items, item));
      return object;
    case "record":
      for (const field of type.fields.values()) {
        const own = isObject(given) ? getField(given, field.name) : undefined;
        setField(object, field.name, inner(field.type, own === undefined ? field.default : own));
      }
      return object;
    default: {
      const stored = type.kind === "bytes" || type.kind === "fixed" ? bytesOfLatin1(String(given)) : (given as Value);
      return type.logical === undefined ? stored : type.logical.show(stored);
    }
  }
}
