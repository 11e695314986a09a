// Encodes and decodes text-format trees, which is how descriptors and their options are held. Both directions skip
// what the types do not declare.

import { bytesOfLatin1, latin1Of } from "@varve/model";
import { type Budget, invalidSchema, schemaLimits } from "../limits.ts";
import type { ProtoPool } from "./link.ts";
import type { ProtoField, ProtoFieldType, ProtoOption, ProtoValue } from "./proto-file.ts";
import { floatText } from "./scanner.ts";

const [varintWire, fixed64Wire, delimitedWire, fixed32Wire] = [0, 1, 2, 5];
const scratch = new DataView(new ArrayBuffer(8));

function wireTypeOf(type: ProtoFieldType): number {
  if (type === "double" || type.endsWith("fixed64")) return fixed64Wire;
  if (type === "float" || type.endsWith("fixed32")) return fixed32Wire;
  return type === "string" || type === "bytes" || type === "message" || type === "group" ? delimitedWire : varintWire;
}

/** A Protobuf field, and the name that it has in a decoded descriptor. */
type Member = readonly [name: string, field: ProtoField];

/**
 * Converts descriptor messages between a tree of named values and Protobuf's binary form, held as a string with
 * one character per byte.
 */
export class TreeCodec {
  readonly #pool: ProtoPool;
  readonly #budget: Budget;
  /** For each message type, its fields and extensions, indexed both by name and by number. */
  readonly #members = new Map<string, Map<string | number, Member>>();

  constructor(pool: ProtoPool, budget: Budget) {
    this.#pool = pool;
    this.#budget = budget;
  }

  encode(entries: readonly ProtoOption[], typeName: string): string {
    const members = this.#membersOf(typeName);
    let bytes = "";
    for (const { name, value } of entries) {
      const field = members.get(name)?.[1];
      const body = field === undefined ? undefined : this.#encodeValue(field, value);
      if (field === undefined || body === undefined) continue;
      const wireType = wireTypeOf(field.type);
      bytes += varint(BigInt(field.number * 8 + wireType));
      bytes += wireType === delimitedWire ? varint(BigInt(body.length)) + body : body;
    }
    return bytes;
  }

  decode(bytes: string, typeName: string, depth = 0): ProtoOption[] {
    if (depth > schemaLimits.depthMax) throw invalidSchema(`the schema nests deeper than ${schemaLimits.depthMax}`);
    const members = this.#membersOf(typeName);
    const entries: ProtoOption[] = [];
    for (const reader = new Reader(bytes); !reader.isDone;) {
      this.#budget.spend(4);
      const tag = Number(reader.varint());
      const [wireType, member] = [tag % 8, members.get(Math.floor(tag / 8))];
      const raw = reader.value(wireType);
      if (member === undefined) continue;
      const [name, field] = member;
      if (wireType === wireTypeOf(field.type)) entries.push({ name, value: this.#decodeValue(field, raw, depth) });
      else if (typeof raw === "string" && field.label === "repeated") {
        for (const packed = new Reader(raw); !packed.isDone; this.#budget.spend(4))
          entries.push({ name, value: this.#decodeValue(field, packed.value(wireTypeOf(field.type)), depth) });
      }
    }
    return entries;
  }

  #encodeValue({ type, typeName }: ProtoField, value: ProtoValue): string | undefined {
    if (value.kind === "message") return type === "message" ? this.encode(value.entries, typeName) : undefined;
    if (value.kind === "string") return type === "string" || type === "bytes" ? value.bytes : undefined;
    if (type === "bool") return varint(/^(true|True|t|1)$/.test(value.text) ? 1n : 0n);
    const view = scratch;
    if (type === "double") view.setFloat64(0, Number(value.text.replace("inf", "Infinity")), true);
    else if (type === "float") view.setFloat32(0, Number(value.text.replace("inf", "Infinity")), true);
    else {
      const text = String(this.#valuesOf(typeName).find(({ name }) => name === value.text)?.number ?? value.text);
      if (wireTypeOf(type) === delimitedWire || !/^-?\d+$/.test(text)) return undefined;
      const number = BigInt(text);
      if (wireTypeOf(type) === varintWire)
        return varint(type.startsWith("sint") ? (number << 1n) ^ (number >> 63n) : number);
      view.setBigInt64(0, number, true);
    }
    return latin1Of(new Uint8Array(view.buffer, 0, wireTypeOf(type) === fixed32Wire ? 4 : 8));
  }

  #decodeValue({ type, typeName }: ProtoField, raw: string | bigint, depth: number): ProtoValue {
    if (typeof raw !== "string") return { kind: "literal", text: this.#literalOf(type, typeName, raw) };
    if (type === "message") return { kind: "message", entries: this.decode(raw, typeName, depth + 1) };
    return { kind: "string", bytes: raw };
  }

  #literalOf(type: ProtoFieldType, typeName: string, raw: bigint): string {
    if (type === "bool") return String(raw !== 0n);
    if (type === "double" || type === "float") {
      const view = scratch;
      view.setBigUint64(0, raw, true);
      if (type === "double") return floatText(view.getFloat64(0, true));
      const exact = view.getFloat32(0, true);
      const short = Number(exact.toPrecision(7));
      return floatText(Math.fround(short) === exact ? short : exact);
    }
    if (type.startsWith("sint")) return String((raw >> 1n) ^ -(raw & 1n));
    const bits = type.endsWith("64") ? 64 : 32;
    const number = /^(uint|fixed)/.test(type) ? BigInt.asUintN(bits, raw) : BigInt.asIntN(bits, raw);
    return this.#valuesOf(typeName).find((value) => value.number === Number(number))?.name ?? String(number);
  }

  #valuesOf(typeName: string): readonly { name: string; number: number }[] {
    const type = this.#pool.types.get(typeName);
    const values = type?.kind === "enum" ? type.values : [];
    this.#budget.spend(values.length / 16);
    return values;
  }

  #membersOf(typeName: string): Map<string | number, Member> {
    let members = this.#members.get(typeName);
    if (members !== undefined) return members;
    const type = this.#pool.types.get(typeName);
    const all = (type?.kind === "message" ? type.fields : []).map((field): Member => [field.name, field]);
    this.#budget.spend(this.#pool.extensions.size / 4);
    for (const [name, field] of this.#pool.extensions) if (field.extendee === typeName) all.push([`(${name})`, field]);
    members = new Map();
    for (const member of all) members.set(member[0], member).set(member[1].number, member);
    this.#members.set(typeName, members);
    return members;
  }
}

function varint(value: bigint): string {
  if (value >= 0n && value <= 127n) return String.fromCharCode(Number(value));
  let bytes = "";
  let rest = BigInt.asUintN(64, value);
  for (; rest > 127n; rest >>= 7n) bytes += String.fromCharCode(Number(rest & 127n) | 128);
  return bytes + String.fromCharCode(Number(rest));
}

class Reader {
  readonly #bytes: string;
  #at = 0;

  constructor(bytes: string) {
    this.#bytes = bytes;
  }

  get isDone(): boolean {
    return this.#at === this.#bytes.length;
  }

  varint(): bigint {
    for (let value = 0n, shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#take(1).charCodeAt(0);
      value |= BigInt(byte & 127) << shift;
      if (byte < 128) return BigInt.asUintN(64, value);
    }
    return malformed();
  }

  value(wireType: number): string | bigint {
    if (wireType === varintWire) return this.varint();
    if (wireType === delimitedWire) return this.#take(Number(this.varint()));
    if (wireType !== fixed32Wire && wireType !== fixed64Wire) return malformed();
    const bytes = bytesOfLatin1(this.#take(wireType === fixed32Wire ? 4 : 8).padEnd(8, "\0"));
    return new DataView(bytes.buffer).getBigUint64(0, true);
  }

  #take(length: number): string {
    if (length > this.#bytes.length - this.#at) malformed();
    this.#at += length;
    return this.#bytes.slice(this.#at - length, this.#at);
  }
}

function malformed(): never {
  throw invalidSchema("the schema is neither a .proto file nor a base64 FileDescriptorProto");
}
