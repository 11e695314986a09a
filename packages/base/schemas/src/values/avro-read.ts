// Decodes Avro's binary encoding, by the specification's rules of schema resolution. Unions are unwrapped.

import { type AvroPlan, defaultValue, type EnumPlan, nameOf, type RecordPlan } from "./avro-plan.ts";
import { ValueReader } from "./bytes.ts";
import { fromUtf8, shortFloat } from "./scalars.ts";
import { type Budget, setField, type Value, ValueError, valueLength } from "./value.ts";

const promotions: Partial<Record<AvroPlan["kind"], readonly AvroPlan["kind"][]>> = {
  int: ["long", "float", "double"],
  long: ["float", "double"],
  float: ["double"],
  string: ["bytes"],
  bytes: ["string"],
};

/**
 * What a value of a logical type costs from the decoding budget. One byte may become a timestamp's text, which
 * also takes far longer to create than a number.
 */
const logicalLength = 56;

/**
 * Decodes a value in Avro's binary encoding.
 * @param reader the schema that gives the result its shape.
 * @throws {ValueError} if the bytes do not fit the schema, or some are left over.
 */
export function readAvro(bytes: Uint8Array, writer: AvroPlan, reader: AvroPlan, budget: Budget): Value {
  const input = new ValueReader(bytes);
  const value = new AvroReader(input, budget).read(writer, reader, 0);
  if (input.remaining > 0) throw new ValueError(`${input.remaining} bytes follow the value`);
  return value;
}

class AvroReader {
  readonly #input: ValueReader;
  readonly #budget: Budget;

  constructor(input: ValueReader, budget: Budget) {
    this.#input = input;
    this.#budget = budget;
  }

  read(writer: AvroPlan, wanted: AvroPlan, depth: number): Value {
    this.#budget.spend(valueLength, depth);
    if (writer.kind === "union") {
      const branch = this.#choose(writer.branches, "union branch");
      return this.read(branch, writer === wanted ? branch : wanted, depth);
    }
    const reader = writer === wanted ? writer : resolve(writer, wanted);
    const value = this.#readAs(writer, reader, depth + 1);
    if (reader.logical === undefined) return value;
    this.#budget.spend(logicalLength);
    // The stored number has the writer's scale or unit, whichever the reader declares.
    return (writer.logical ?? reader.logical).show(value);
  }

  #readAs(writer: Exclude<AvroPlan, { kind: "union" }>, reader: AvroPlan, depth: number): Value {
    const input = this.#input;
    switch (writer.kind) {
      case "null":
        return null;
      case "boolean":
        return this.#boolean();
      case "int":
      case "long": {
        const integer = input.zigzag();
        if (writer.kind === "int" && (Number(integer) | 0) !== integer) throw new ValueError("an int is out of range");
        return reader.kind === "float" || reader.kind === "double" ? Number(integer) : integer;
      }
      case "float":
        return shortFloat(input.fixed(4).getFloat32(0, true));
      case "double":
        return input.fixed(8).getFloat64(0, true);
      case "fixed":
        return new Uint8Array(this.#take(writer.size));
      case "bytes":
      case "string":
        return reader.kind === "string" ? this.#string() : new Uint8Array(this.#take(input.zigzag()));
      case "enum":
        return this.#symbol(writer, reader as EnumPlan);
      case "record":
        return this.#record(writer, reader as RecordPlan, depth);
      case "array": {
        const items: Value[] = [];
        this.#blocks(() => items.push(this.#child(items.length, writer.items, (reader as typeof writer).items, depth)));
        return items;
      }
      case "map": {
        const entries: Record<string, Value> = {};
        this.#blocks(() => {
          const key = this.#string();
          setField(entries, key, this.#child(key, writer.items, (reader as typeof writer).items, depth));
        });
        return entries;
      }
    }
  }

  #record(writer: RecordPlan, reader: RecordPlan, depth: number): Value {
    const record: Record<string, Value> = {};
    for (const field of writer.fields.values()) {
      const { name, type } = field;
      this.#budget.spend(name.length);
      const target =
        writer === reader
          ? field
          : (reader.fields.get(name) ?? [...reader.fields.values()].find(({ aliases }) => aliases.includes(name)));
      const value = this.#child(name, type, target?.type ?? type, depth);
      if (target !== undefined) setField(record, target.name, value);
    }
    if (writer === reader) return record;
    for (const { name, type, default: given } of reader.fields.values()) {
      if (Object.hasOwn(record, name)) continue;
      if (given === undefined) throw new ValueError(`the record lacks the field ${name}, which has no default`);
      setField(record, name, defaultValue(type, given, this.#budget, depth));
    }
    return record;
  }

  #child(step: string | number, writer: AvroPlan, reader: AvroPlan, depth: number): Value {
    try {
      return this.read(writer, reader, depth);
    } catch (error) {
      throw ValueError.within(step, error);
    }
  }

  /** Reads the blocks of an Avro array or map. A negative count is followed by the block's size in bytes. */
  #blocks(readItem: () => void): void {
    for (let count = Number(this.#input.zigzag()); count !== 0; count = Number(this.#input.zigzag())) {
      if (count < 0) this.#input.zigzag();
      for (let left = Math.abs(count); left > 0; left -= 1) readItem();
    }
  }

  #symbol(writer: EnumPlan, reader: EnumPlan): string {
    const written = this.#choose(writer.symbols, "enum symbol");
    const symbol = reader.indexes.has(written) ? written : reader.default;
    if (symbol === undefined) throw new ValueError(`${reader.name} has neither the symbol ${written} nor a default`);
    this.#budget.spend(symbol.length);
    return symbol;
  }

  #choose<Option>(options: readonly Option[], what: string): Option {
    const index = Number(this.#input.zigzag());
    if (index < 0 || index >= options.length) throw new ValueError(`there is no ${what} ${index}`);
    return options[index]!;
  }

  #boolean(): boolean {
    const byte = this.#input.uint8();
    if (byte > 1) throw new ValueError("a boolean is neither 0 nor 1");
    return byte === 1;
  }

  #string(): string {
    return fromUtf8(this.#take(this.#input.zigzag()));
  }

  #take(length: number | bigint): Uint8Array {
    const bytes = this.#input.take(length);
    this.#budget.spend(bytes.length);
    return bytes;
  }
}

/** Returns the reader's type, or the branch of the reader's union, that can read a value of the writer's type. */
function resolve(writer: AvroPlan, reader: AvroPlan): AvroPlan {
  const options = reader.kind === "union" ? reader.branches : [reader];
  const match =
    options.find((option) => nameOf(option) === nameOf(writer) && isSameType(writer, option)) ??
    options.find((option) => isSameType(writer, option)) ??
    options.find(({ kind }) => promotions[writer.kind]?.includes(kind));
  if (match !== undefined) return match;
  throw new ValueError(`a written ${nameOf(writer)} cannot be read as ${options.map(nameOf).join(" or ")}`);
}

function isSameType(writer: AvroPlan, reader: AvroPlan): boolean {
  if (writer.kind !== reader.kind) return false;
  if (writer.kind === "fixed" && writer.size !== (reader as typeof writer).size) return false;
  return !("name" in writer) || (reader as typeof writer).shortNames.includes(writer.shortNames[0]!);
}
