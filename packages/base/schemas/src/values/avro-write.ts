// Encodes a value in Avro's binary encoding. A union's value may be bare, or wrapped as in {"string":"a"}.

import { type AvroPlan, defaultValue, nameOf, type RecordPlan } from "./avro-plan.ts";
import type { ByteWriter } from "./bytes.ts";
import { toBoolean, toBytes, toFloat, toInteger, toUtf8 } from "./scalars.ts";
import { Budget, getField, isObject, LimitError, mismatch, ValueError } from "./value.ts";

/** The order in which a union's branches are tried: text stays text, and a number keeps its digits. */
// biome-ignore format: keeps the list compact
const preference: readonly AvroPlan["kind"][] = [
  "null", "enum", "string", "boolean", "int", "long", "double", "float", "fixed", "bytes", "array", "record", "map",
];
/**
 * What a union branch that fails costs from the encoding budget. Creating its error takes as long as encoding this
 * many values.
 */
const failedBranchSteps = 50;

/**
 * Writes a value in Avro's binary encoding.
 * @throws {ValueError} with the path of the field.
 */
export function writeAvro(output: ByteWriter, type: AvroPlan, value: unknown): void {
  new AvroWriter(output).write(type, value, 0);
}

class AvroWriter {
  readonly #output: ByteWriter;
  readonly #budget = Budget.forEncoding();

  constructor(output: ByteWriter) {
    this.#output = output;
  }

  write(type: AvroPlan, given: unknown, depth: number): void {
    const output = this.#output;
    // Text costs by its length, since a union may encode it many times.
    this.#budget.spend(1 + (typeof given === "string" ? given.length >> 6 : 0), depth);
    const value = type.logical === undefined ? given : type.logical.store(given);
    switch (type.kind) {
      case "null":
        if (value !== null && value !== undefined) throw mismatch("null", value);
        return;
      case "boolean":
        return output.byte(Number(toBoolean(value)));
      case "int":
      case "long":
        return output.zigzag(toInteger(value, type.kind === "int" ? 32 : 64));
      case "float":
        return output.fixed(4, (view) => view.setFloat32(0, toFloat(value, 32), true));
      case "double":
        return output.fixed(8, (view) => view.setFloat64(0, toFloat(value, 64), true));
      case "bytes":
        return this.#sized(toBytes(value));
      case "string":
        return this.#sized(toUtf8(value));
      case "fixed": {
        const bytes = toBytes(value);
        if (bytes.length !== type.size) throw new ValueError(`expected ${type.size} bytes, got ${bytes.length}`);
        return output.bytes(bytes);
      }
      case "enum": {
        const index = type.indexes.get(value);
        if (index === undefined) throw new ValueError(`expected one of ${listed(type.symbols)}`);
        return output.zigzag(index);
      }
      case "array":
        if (!Array.isArray(value)) throw mismatch("an array", value);
        return this.#block(type.items, [...value.entries()], depth);
      case "map":
        if (!isObject(value)) throw mismatch("an object", value);
        return this.#block(type.items, Object.entries(value), depth);
      case "record":
        return this.#record(type, value, depth);
      case "union":
        return this.#union(type.branches, value, depth);
    }
  }

  #sized(bytes: Uint8Array): void {
    this.#output.zigzag(bytes.length);
    this.#output.bytes(bytes);
  }

  /**
   * Writes the items of an Avro array or map.
   * @param entries each item with its map key or array index.
   */
  #block(type: AvroPlan, entries: readonly (readonly [string | number, unknown])[], depth: number): void {
    this.#budget.spend(entries.length);
    if (entries.length > 0) this.#output.zigzag(entries.length);
    for (const [step, item] of entries) {
      if (typeof step === "string") this.#sized(toUtf8(step));
      this.#child(step, type, item, depth);
    }
    this.#output.byte(0);
  }

  #record({ name: recordName, fields }: RecordPlan, value: unknown, depth: number): void {
    if (!isObject(value)) throw mismatch("an object", value);
    const names = Object.keys(value);
    this.#budget.spend(names.length);
    const unknown = names.find((name) => !fields.has(name) && value[name] !== undefined);
    if (unknown !== undefined) throw ValueError.within(unknown, new ValueError(`${recordName} has no such field`));
    for (const { name, type, default: given } of fields.values()) {
      const own = getField(value, name);
      const isDefault = own === undefined && given !== undefined;
      this.#child(name, type, isDefault ? defaultValue(type, given, this.#budget, depth) : own, depth);
    }
  }

  #child(step: string | number, type: AvroPlan, value: unknown, depth: number): void {
    try {
      this.write(type, value, depth + 1);
    } catch (error) {
      throw ValueError.within(step, error);
    }
  }

  #union(branches: readonly AvroPlan[], value: unknown, depth: number): void {
    this.#budget.spend(branches.length);
    const isNull = value === null || value === undefined;
    const attempts = branches
      .filter(({ kind }) => (kind === "null") === isNull)
      .sort((one, other) => preference.indexOf(one.kind) - preference.indexOf(other.kind))
      .map((branch): readonly [AvroPlan, unknown] => [branch, value]);
    const bareCount = attempts.length;
    const [wrapper, ...others] = isObject(value) ? Object.entries(value) : [];
    this.#budget.spend(others.length);
    const named = others.length === 0 ? branches.find((branch) => nameOf(branch) === wrapper?.[0]) : undefined;
    if (named !== undefined) attempts.push([named, wrapper![1]]);
    const start = this.#output.length;
    let failure: unknown;
    for (const [branch, content] of attempts) {
      try {
        this.#output.zigzag(branches.indexOf(branch));
        this.write(branch, content, depth);
        return;
      } catch (error) {
        if (!(error instanceof ValueError) || error instanceof LimitError) throw error;
        this.#budget.spend(failedBranchSteps);
        this.#output.length = start;
        failure = error;
      }
    }
    throw bareCount === 1 || named !== undefined ? failure : mismatch(`one of ${listed(branches.map(nameOf))}`, value);
  }
}

function listed(names: readonly string[]): string {
  return names.slice(0, 10).join(", ").slice(0, 300) + (names.length > 10 ? ", …" : "");
}
