// Describes a protobuf message as data. tables.gen.ts has a table for each message of the .proto files.

export type ScalarType =
  "bool" | "bytes" | "double" | "int32" | "int64" | "sfixed32" | "sint32" | "string" | "uint32" | "uint64";

/** Returns a message's description. As a function, it costs nothing until used, and a bundler can drop it. */
export type Table = () => {
  readonly name: string;
  /** In the order of their numbers, which is also the order on the wire. */
  readonly fields: readonly Field[];
  /** The message exists only because protobuf has no nested or optional lists. Its value in the API is the list. */
  readonly isListWrapper?: true;
};

export interface Field extends ValueRule {
  readonly number: number;
  /** In camel case. */
  readonly name: string;
  /** An enum is an int32, and a map is a list of {@link mapEntry}. No message contains itself. */
  readonly type: ScalarType | Table;
  /** An unset field without a label has its type's default. The members of a oneof are optional. */
  readonly label?: "optional" | "repeated" | "map";
  readonly oneof?: string;
}

/** The rule by which a field appears in the API's values. Plain messages ignore it. */
export interface ValueRule {
  /** The name in the API, if that differs. */
  readonly property?: string;
  /** The check or conversion of each element. A number is an integer's minimum. */
  readonly as?: "uuid" | "offset" | "safeInteger" | number;
  /** The value lacks the property when the field is unset or empty. */
  readonly isOptional?: true;
  /** The wire has 0 where the API has undefined. */
  readonly zeroIsUndefined?: true;
  /** The field is a property of the value's `id`, a `PartitionId`. */
  readonly isInId?: true;
}

/** An entry of a `map<string, string>`, the only kind of map in the protocol. */
export const mapEntry: Table = () => ({
  name: "MapEntry",
  fields: [
    { number: 1, name: "key", type: "string" },
    { number: 2, name: "value", type: "string" },
  ],
});
