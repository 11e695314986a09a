// Encodes a value as a Protobuf message. It takes what a read gives, and the field names of Protobuf's JSON.

import { ByteWriter } from "./bytes.ts";
import { type FieldPlan, type MessagePlan, type ProtobufPlan, wireTypes } from "./protobuf-plan.ts";
import { toBoolean, toBytes, toFloat, toInteger, toUtf8 } from "./scalars.ts";
import { parseInstant } from "./times.ts";
import { Budget, isObject, mismatch, ValueError } from "./value.ts";

const nanosPerSecond = 1_000_000_000n;

/**
 * Writes a value as a Protobuf message. A null field is left out.
 * @throws {ValueError} with the path of the field.
 */
export function writeProtobuf(output: ByteWriter, plan: ProtobufPlan, fullName: string, value: unknown): void {
  new ProtobufWriter(plan).message(output, plan.message(fullName), value, 0);
}

class ProtobufWriter {
  readonly #plan: ProtobufPlan;
  readonly #budget = Budget.forEncoding();

  constructor(plan: ProtobufPlan) {
    this.#plan = plan;
  }

  message(output: ByteWriter, plan: MessagePlan, value: unknown, depth: number): void {
    this.#budget.spend(8 + (plan.byNumber.size >> 2), depth);
    const given = fieldsOf(plan, isObject(value) ? value : expand(plan, value));
    for (const field of plan.byNumber.values()) {
      try {
        if (given.has(field)) this.#field(output, plan, field, given.get(field), depth + 1);
        else if (field.label === "required") throw new ValueError("the required field is missing");
      } catch (error) {
        throw ValueError.within(field.name, error);
      }
    }
  }

  #field(output: ByteWriter, { message }: MessagePlan, field: FieldPlan, value: unknown, depth: number): void {
    if (field.label !== "repeated") {
      const start = output.length;
      writeTag(output, field.number, field.wireType);
      const content = output.length;
      this.#element(output, field, value, depth);
      if (field.isImplicit && !message.isMapEntry && output.isZeroFrom(content)) output.length = start;
      return;
    }
    const isMap = field.type === "message" && this.#plan.message(field.typeName).message.isMapEntry;
    if (isMap ? !isObject(value) : !Array.isArray(value)) throw mismatch(isMap ? "an object" : "an array", value);
    const packed = field.isPackable && message.syntax !== "proto2" ? new ByteWriter() : undefined;
    for (const [step, item] of Array.isArray(value) ? value.entries() : Object.entries(value as object)) {
      try {
        if (packed === undefined) writeTag(output, field.number, field.wireType);
        this.#element(packed ?? output, field, isMap ? { key: step, value: item } : item, depth);
      } catch (error) {
        throw ValueError.within(step, error);
      }
    }
    if (packed === undefined || packed.length === 0) return;
    writeTag(output, field.number, wireTypes.sized);
    writeSized(output, packed.finish());
  }

  #element(output: ByteWriter, { type, typeName, number }: FieldPlan, value: unknown, depth: number): void {
    this.#budget.spend(1);
    const integer = () => toInteger(value, type.endsWith("32") ? 32 : 64, !/^(?:uint|fixed)/.test(type));
    switch (type) {
      case "message": {
        const nested = new ByteWriter();
        this.message(nested, this.#plan.message(typeName), value, depth);
        return writeSized(output, nested.finish());
      }
      case "group":
        this.message(output, this.#plan.message(typeName), value, depth);
        return writeTag(output, number, wireTypes.endGroup);
      case "string":
        return writeSized(output, toUtf8(value));
      case "bytes":
        return writeSized(output, toBytes(value));
      case "bool":
        return output.byte(Number(toBoolean(value)));
      case "double":
        return output.fixed(8, (view) => view.setFloat64(0, toFloat(value, 64), true));
      case "float":
        return output.fixed(4, (view) => view.setFloat32(0, toFloat(value, 32), true));
      case "fixed32":
      case "sfixed32":
        return output.fixed(4, (view) => view.setUint32(0, Number(integer()), true));
      case "fixed64":
      case "sfixed64":
        return output.fixed(8, (view) => view.setBigUint64(0, integer(), true));
      case "sint32":
      case "sint64":
        return output.zigzag(integer());
      case "enum": {
        const { numbers } = this.#plan.enum(typeName);
        const known = typeof value === "number" ? toInteger(value, 32) : numbers.get(value);
        if (known === undefined) throw new ValueError(`expected one of ${[...numbers.keys()].slice(0, 10).join(", ")}`);
        return output.varint(known);
      }
      default:
        return output.varint(integer());
    }
  }
}

/** Expands the short form of a well-known type, such as a Timestamp's text, to the message's fields. */
function expand({ shownAs }: MessagePlan, value: unknown): Readonly<Record<string, unknown>> {
  if (shownAs === undefined) throw mismatch("an object", value);
  if (shownAs === "value") return { value };
  const count = parseInstant(value, 9, true);
  const nanos = ((count % nanosPerSecond) + nanosPerSecond) % nanosPerSecond;
  return { seconds: (count - nanos) / nanosPerSecond, nanos };
}

function fieldsOf({ message, byName }: MessagePlan, object: object): ReadonlyMap<FieldPlan, unknown> {
  const given = new Map<FieldPlan, unknown>();
  /** For each oneof or plain field, the input property that has set it. */
  const setBy = new Map<unknown, string>();
  for (const [name, value] of Object.entries(object)) {
    const field = byName.get(name);
    if (field === undefined && value !== undefined)
      throw ValueError.within(name, new ValueError(`${message.fullName} has no such field`));
    if (field === undefined || value === null || value === undefined) continue;
    const rival = setBy.get(field.oneof ?? field);
    if (rival !== undefined) throw new ValueError(`only one of ${rival} and ${name} may be set`);
    setBy.set(field.oneof ?? field, name);
    given.set(field, value);
  }
  return given;
}

function writeTag(output: ByteWriter, number: number, wireType: number): void {
  output.varint(8 * number + wireType);
}

function writeSized(output: ByteWriter, bytes: Uint8Array): void {
  output.varint(bytes.length);
  output.bytes(bytes);
}
