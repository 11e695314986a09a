// Decodes a Protobuf message. Fields have their names in the .proto file, and one without presence is never missing.

import { ValueReader } from "./bytes.ts";
import { type FieldPlan, type MessagePlan, type ProtobufPlan, wireTypes } from "./protobuf-plan.ts";
import { fromUtf8, narrowed, shortFloat } from "./scalars.ts";
import { instantText } from "./times.ts";
import { Budget, setField, type Value, ValueError, valueLength } from "./value.ts";

/** Zero bytes, from which a missing scalar field of any type is decoded as its zero value. */
const zeros = new Uint8Array(8);

/**
 * Decodes a Protobuf message, skipping unknown fields.
 * @throws {ValueError}
 */
export function readProtobuf(bytes: Uint8Array, plan: ProtobufPlan, fullName: string, budget: Budget): Value {
  return new ProtobufReader(plan, budget).message(plan.message(fullName), [bytes], 0);
}

/** Whether the bytes are a valid message of this type, without unknown fields. */
export function fitsProtobuf(bytes: Uint8Array, plan: ProtobufPlan, fullName: string): boolean {
  const reader = new ProtobufReader(plan, Budget.forDecoding(bytes.length));
  try {
    reader.message(plan.message(fullName), [bytes], 0);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return false;
  }
  return !reader.hasUnknownFields;
}

class ProtobufReader {
  hasUnknownFields = false;
  readonly #plan: ProtobufPlan;
  readonly #budget: Budget;

  constructor(plan: ProtobufPlan, budget: Budget) {
    this.#plan = plan;
    this.#budget = budget;
  }

  /**
   * Decodes a message.
   * @param parts the bytes of each occurrence of the message, which Protobuf merges.
   */
  message(plan: MessagePlan, parts: readonly Uint8Array[], depth: number): Value {
    this.#budget.spend(valueLength + plan.byNumber.size, depth);
    const found = this.#collect(plan, parts, depth);
    const object: Record<string, Value> = {};
    for (const field of plan.byNumber.values()) {
      try {
        const value = this.#field(field, found.get(field) ?? [], depth + 1);
        if (value === undefined) continue;
        this.#budget.spend(field.name.length);
        setField(object, field.name, value);
      } catch (error) {
        throw ValueError.within(field.name, error);
      }
    }
    if (plan.shownAs === "value") return object.value ?? object;
    return (plan.shownAs === "time" ? timeText(object) : undefined) ?? object;
  }

  /**
   * Collects the occurrences of each of a message's fields: decoded values for a scalar, and bytes for a nested
   * message.
   */
  #collect(plan: MessagePlan, parts: readonly Uint8Array[], depth: number): Map<FieldPlan, Value[]> {
    const found = new Map<FieldPlan, Value[]>();
    let chosen: Map<string, FieldPlan> | undefined;
    for (const part of parts) {
      for (const input = new ValueReader(part); input.remaining > 0;) {
        const [number, wireType] = readTag(input);
        const field = plan.byNumber.get(number);
        if (field === undefined) {
          this.hasUnknownFields = true;
          this.#skip(input, number, wireType, depth);
          continue;
        }
        if (field.oneof !== undefined) {
          chosen ??= new Map();
          const earlier = chosen.get(field.oneof);
          if (earlier !== undefined && earlier !== field) found.delete(earlier);
          chosen.set(field.oneof, field);
        }
        const values = found.get(field) ?? [];
        found.set(field, values);
        this.#budget.spend(1);
        if (isMessage(field) && wireType === wireTypes.sized) values.push(input.take(input.varint()));
        else if (isMessage(field) && wireType === wireTypes.startGroup) {
          const start = part.length - input.remaining;
          values.push(part.subarray(start, start + this.#skipGroup(input, number, depth)));
        } else if (wireType === field.wireType) values.push(this.#scalar(field, input));
        else if (wireType === wireTypes.sized && field.isPackable && field.label === "repeated") {
          const packed = new ValueReader(input.take(input.varint()));
          while (packed.remaining > 0) values.push(this.#scalar(field, packed));
        } else throw ValueError.within(field.name, new ValueError(`a ${field.type} cannot have wire type ${wireType}`));
      }
    }
    return found;
  }

  #field(field: FieldPlan, found: Value[], depth: number): Value | undefined {
    if (field.label === "required" && found.length === 0) throw new ValueError("the required field is missing");
    if (!isMessage(field)) {
      if (field.label === "repeated") return found;
      return found.at(-1) ?? (field.isImplicit ? this.#scalar(field, new ValueReader(zeros)) : undefined);
    }
    const plan = this.#plan.message(field.typeName);
    const parts = found as Uint8Array[];
    if (field.label !== "repeated") return parts.length === 0 ? undefined : this.message(plan, parts, depth);
    const items = parts.map((part) => this.message(plan, [part], depth));
    if (!plan.message.isMapEntry) return items;
    const entries: Record<string, Value> = {};
    for (const { key, value = {} } of items as Record<string, Value>[]) setField(entries, String(key), value);
    return entries;
  }

  #scalar({ type, typeName }: FieldPlan, input: ValueReader): Value {
    this.#budget.spend(valueLength);
    switch (type) {
      case "double":
        return input.fixed(8).getFloat64(0, true);
      case "float":
        return shortFloat(input.fixed(4).getFloat32(0, true));
      case "fixed32":
        return input.fixed(4).getUint32(0, true);
      case "sfixed32":
        return input.fixed(4).getInt32(0, true);
      case "fixed64":
        return narrowed(input.fixed(8).getBigUint64(0, true));
      case "sfixed64":
        return narrowed(input.fixed(8).getBigInt64(0, true));
      case "sint32":
        return toInt32(input.zigzag());
      case "sint64":
        return input.zigzag();
      case "int32":
        return toInt32(input.varint());
      case "uint32":
        return toInt32(input.varint()) >>> 0;
      case "int64": {
        const unsigned = input.varint();
        return typeof unsigned === "number" ? unsigned : narrowed(BigInt.asIntN(64, unsigned));
      }
      case "uint64":
        return input.varint();
      case "bool":
        return input.varint() !== 0;
      case "enum": {
        const number = toInt32(input.varint());
        const name = this.#plan.enum(typeName).names.get(number);
        this.#budget.spend(name?.length ?? 0);
        return name ?? number;
      }
      default: {
        const bytes = input.take(input.varint());
        this.#budget.spend(bytes.length);
        return type === "string" ? fromUtf8(bytes) : new Uint8Array(bytes);
      }
    }
  }

  #skip(input: ValueReader, number: number, wireType: number, depth: number): void {
    this.#budget.spend(1, depth);
    if (wireType === wireTypes.varint) input.varint();
    else if (wireType === wireTypes.sized) input.take(input.varint());
    else if (wireType === wireTypes.fixed32) input.take(4);
    else if (wireType === wireTypes.fixed64) input.take(8);
    else if (wireType === wireTypes.startGroup) this.#skipGroup(input, number, depth);
    else throw new ValueError(`field ${number} has the invalid wire type ${wireType}`);
  }

  /** Skips a Protobuf group, and returns the length of its content. */
  #skipGroup(input: ValueReader, group: number, depth: number): number {
    for (const before = input.remaining; ;) {
      const length = before - input.remaining;
      const [number, wireType] = readTag(input);
      if (wireType === wireTypes.endGroup && number === group) return length;
      this.#skip(input, number, wireType, depth + 1);
    }
  }
}

function isMessage({ type }: FieldPlan): boolean {
  return type === "message" || type === "group";
}

function readTag(input: ValueReader): readonly [number: number, wireType: number] {
  const tag = Number(input.varint());
  if (tag < 8 || tag >= 2 ** 32) throw new ValueError("a field number is out of range");
  return [tag >>> 3, tag & 7];
}

function toInt32(integer: number | bigint): number {
  return typeof integer === "number" ? integer | 0 : Number(BigInt.asIntN(32, integer));
}

/** Formats a Protobuf Timestamp as ISO 8601 text, with 3, 6 or 9 digits after the second. */
function timeText({ seconds, nanos }: Record<string, Value>): string | undefined {
  if (!Number.isInteger(seconds) || !Number.isInteger(nanos)) return undefined;
  const text = instantText(BigInt(seconds as number) * 1_000_000_000n + BigInt(nanos as number), 9);
  return text?.replace(/(?:000){1,2}$/, "").concat("Z");
}
