// Converts between values and Confluent's wire format: a zero byte, the schema's id in four bytes, for Protobuf
// the indexes of the message in its file, and then the payload.

import type { ResolvedSchema } from "@varve/api";
import { compact, schemaIdBytes } from "@varve/record";
import { type ParsedSchema, parseSchema, type SchemaSource } from "../schema.ts";
import { type AvroPlan, planAvro } from "./avro-plan.ts";
import { readAvro } from "./avro-read.ts";
import { writeAvro } from "./avro-write.ts";
import { ByteWriter, ValueReader } from "./bytes.ts";
import { valueFromJson, valueToJson } from "./json.ts";
import { type PatternTest, validateJson } from "./json-validate.ts";
import { ProtobufPlan } from "./protobuf-plan.ts";
import { fitsProtobuf, readProtobuf } from "./protobuf-read.ts";
import { writeProtobuf } from "./protobuf-write.ts";
import { fromUtf8, toBytes, toUtf8 } from "./scalars.ts";
import { Budget, type Value, ValueError, valueDepthMax } from "./value.ts";

export interface EncodeOptions {
  /** The name of the Protobuf message to encode. Default: the first in the file. */
  readonly message?: string | undefined;
  readonly testPattern: PatternTest;
}

export interface ValueEncoder {
  /** Serializes a value. @throws {ValueError} if it does not fit the schema. */
  encode(value: unknown): Uint8Array;
  /**
   * Serializes a value given as JSON, or a string given without its quotes.
   * @throws {ValueError}
   */
  encodeText(text: string | Uint8Array): Uint8Array;
}

/**
 * A decoded value, or why decoding failed. `size` estimates the length of the JSON, as a measure of
 * the work done in either case.
 */
export type DecodeResult = { readonly size: number } & (
  | { readonly value: Value; readonly json: () => string; readonly error?: undefined }
  | { readonly error: string }
);

/** The serializer and deserializer of one registered schema. */
export class Serde {
  readonly #id: number;
  readonly #schema: ParsedSchema;
  readonly #avro: AvroPlan | undefined;
  readonly #protobuf: ProtobufPlan | undefined;

  /**
   * Parses a registered schema.
   * @throws {SchemaError} if it is invalid, or exceeds `schemaLimits`.
   */
  constructor(source: SchemaSource & Pick<ResolvedSchema, "id" | "protobufMapEntries">) {
    const schema = parseSchema(source);
    this.#id = source.id;
    this.#schema = schema;
    this.#avro = schema.format === "AVRO" ? planAvro(schema) : undefined;
    this.#protobuf = schema.format === "PROTOBUF" ? new ProtobufPlan(schema, source.protobufMapEntries) : undefined;
  }

  /**
   * Deserializes a record's key or value.
   * @param bytes start with this schema's id.
   * @param reader another version of the schema, whose shape the value takes.
   */
  decode(bytes: Uint8Array, reader: Serde = this): DecodeResult {
    const payload = bytes.subarray(schemaIdBytes);
    const budget = Budget.forDecoding(payload.length);
    try {
      if (this.#schema.format === "JSON") {
        const text = fromUtf8(payload);
        return { value: valueFromJson(text), json: () => compact(text), size: text.length };
      }
      const value =
        this.#avro === undefined
          ? this.#readProtobuf(payload, reader, budget)
          : readAvroPayload(payload, this.#avro, reader.#avro ?? this.#avro, budget);
      return { value, json: () => valueToJson(value), size: budget.spent };
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      return { error: error.message, size: budget.spent };
    }
  }

  /**
   * Creates an encoder for the schema, or for one of its Protobuf messages.
   * @throws {ValueError} if the schema has no such message.
   */
  encoder({ message, testPattern }: EncodeOptions): ValueEncoder {
    const [schema, avro, protobuf] = [this.#schema, this.#avro, this.#protobuf];
    if (message !== undefined && protobuf === undefined) throw new ValueError("only a Protobuf schema has messages");
    const framed = (write: (output: ByteWriter) => void) => {
      const output = new ByteWriter();
      output.byte(0);
      output.fixed(4, (view) => view.setInt32(0, this.#id));
      write(output);
      return output.finish();
    };
    if (schema.format === "JSON") {
      const encodeJson = (text: string) => {
        // Writing it rejects a value whose depth would overflow the stack.
        validateJson(schema, JSON.parse(valueToJson(valueFromJson(text))), testPattern);
        return framed((output) => output.bytes(toUtf8(text)));
      };
      return { encode: (value) => encodeJson(valueToJson(value)), encodeText: orAsString(encodeJson) };
    }
    const write = avro === undefined ? protobufWriter(protobuf!, message) : avroWriter(avro);
    const encode = (value: unknown) => framed((output) => write(output, value));
    return { encode, encodeText: orAsString((json) => encode(valueFromJson(json))) };
  }

  #readProtobuf(payload: Uint8Array, reader: Serde, budget: Budget): Value {
    const input = new ValueReader(payload);
    const count = Number(input.zigzag());
    if (count < 0 || count > valueDepthMax) throw new ValueError("the message indexes are invalid");
    const indexes = count === 0 ? [0] : Array.from({ length: count }, () => Number(input.zigzag()));
    const writer = this.#protobuf!;
    const bytes = input.take(input.remaining);
    const messages = writer.messagesAt(indexes);
    if (messages.length > 1) {
      const [fitsFirst, ...fitsOthers] = messages.map(({ fullName }) => fitsProtobuf(bytes, writer, fullName));
      const fitsOther = fitsOthers.includes(true);
      // What Varve writes without a choice, it also reads without one.
      const isAmbiguous = writer.needsChoice(indexes) ? fitsOther || !fitsFirst : fitsOther && !fitsFirst;
      if (isAmbiguous) throw writer.ambiguity(indexes);
    }
    const { fullName } = messages[0]!;
    return readProtobuf(bytes, reader.#protobuf?.hasMessage(fullName) ? reader.#protobuf : writer, fullName, budget);
  }
}

/**
 * Wraps a JSON encoder, so that it also accepts a string without quotes: the input `"key":"c42"` arrives as the
 * bare text c42. Text that starts like an object is never taken for a string.
 */
function orAsString(encodeJson: (json: string) => Uint8Array): ValueEncoder["encodeText"] {
  return (given) => {
    const text = typeof given === "string" ? given : fromUtf8(given);
    try {
      return encodeJson(text);
    } catch (error) {
      if (!(error instanceof ValueError) || /^\s*[{["]/.test(text)) throw error;
      return encodeJson(JSON.stringify(text));
    }
  };
}

type WritePayload = (output: ByteWriter, value: unknown) => void;

/** Whether the whole Avro schema is plain "bytes", which Confluent's serializers write without a length. */
function isRawBytes({ kind, logical }: AvroPlan): boolean {
  return kind === "bytes" && logical === undefined;
}

function readAvroPayload(payload: Uint8Array, writer: AvroPlan, reader: AvroPlan, budget: Budget): Value {
  if (!isRawBytes(writer)) return readAvro(payload, writer, reader, budget);
  budget.spend(payload.length);
  return new Uint8Array(payload);
}

function avroWriter(plan: AvroPlan): WritePayload {
  return (output, value) => (isRawBytes(plan) ? output.bytes(toBytes(value)) : writeAvro(output, plan, value));
}

function protobufWriter(plan: ProtobufPlan, message: string | undefined): WritePayload {
  const indexes = plan.indexesOf(message);
  if (plan.needsChoice(indexes)) throw plan.ambiguity(indexes);
  const { fullName } = plan.messagesAt(indexes)[0]!;
  // The first message, which is the common case, takes one byte.
  const prefix = indexes.length === 1 && indexes[0] === 0 ? [0] : [indexes.length, ...indexes];
  return (output, value) => {
    for (const number of prefix) output.zigzag(number);
    writeProtobuf(output, plan, fullName, value);
  };
}
