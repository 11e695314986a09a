// A parsed .proto file. It has the shape of a descriptor: a map is a repeated field of a nested entry message.

/** Protobuf's field types. A type's index plus one is its number in a FieldDescriptorProto. */
// biome-ignore format: keeps the list compact
export const protoFieldTypes = [
  "double", "float", "int64", "uint64", "int32", "fixed64", "fixed32", "bool", "string", "group", "message", "bytes",
  "uint32", "enum", "sfixed32", "sfixed64", "sint32", "sint64",
] as const;
export type ProtoFieldType = (typeof protoFieldTypes)[number];

export const fieldNumberMax = 536_870_911;
export const enumNumberMax = 2_147_483_647;

/** A value in Protobuf's text format. A repeated field has one entry per element. */
export type ProtoValue =
  /** A number, a boolean or an enum value's name. */
  | { readonly kind: "literal"; readonly text: string }
  /** A string literal's bytes, with one character per byte. */
  | { readonly kind: "string"; readonly bytes: string }
  | { readonly kind: "message"; readonly entries: readonly ProtoOption[] };

export interface ProtoOption {
  /** The option's name. That of an extension is in parentheses. */
  readonly name: string;
  readonly value: ProtoValue;
}

/** A range of field or enum numbers. Both ends are included. */
export type ProtoRange = readonly [first: number, last: number];

interface Declaration {
  name: string;
  options: ProtoOption[];
}

export interface ProtoField extends Declaration {
  number: number;
  /** The field's label, as written. A proto3 field with "optional" tracks presence. */
  label: "optional" | "required" | "repeated" | undefined;
  type: ProtoFieldType;
  /** For a field of a message, group or enum type, that type's key in `ProtoSchema.types`. Empty for other fields. */
  typeName: string;
  /** The name of the oneof that the field belongs to, if any. */
  oneof: string | undefined;
  /** For an extension field, the message that it extends. Empty for other fields. */
  extendee: string;
}

interface TypeDeclaration extends Declaration {
  /** The type's name with its package, and without a leading dot. */
  fullName: string;
  /** The syntax of the .proto file that declares the type. */
  syntax: ProtoFile["syntax"];
  reservedRanges: ProtoRange[];
  reservedNames: string[];
}

export interface ProtoScope {
  /**
   * The messages declared directly in this scope, in the order on which the message indexes of Confluent's wire
   * format depend.
   */
  messages: ProtoMessage[];
  enums: ProtoEnum[];
  extensions: ProtoField[];
}

export interface ProtoMessage extends TypeDeclaration, ProtoScope {
  kind: "message";
  /** The message's fields, including the members of oneofs. */
  fields: ProtoField[];
  oneofs: Declaration[];
  extensionRanges: ProtoRange[];
  /** Whether the message is the entry type of a map, whose fields are the key and the value. */
  isMapEntry: boolean;
  /** Whether the message is generated for a `map<K, V>` field, and not spelled out in the text. */
  isImplied: boolean;
}

export interface ProtoEnum extends TypeDeclaration {
  kind: "enum";
  values: (Declaration & { number: number })[];
}

export interface ProtoMethod extends Declaration {
  input: string;
  output: string;
  streamsInput: boolean;
  streamsOutput: boolean;
}

export interface ProtoService extends Declaration {
  methods: ProtoMethod[];
}

export interface ProtoFile extends ProtoScope {
  /** The file's Protobuf syntax or edition. */
  syntax: "proto2" | "proto3" | "2023";
  package: string;
  imports: { path: string; modifier: "public" | "weak" | undefined }[];
  options: ProtoOption[];
  services: ProtoService[];
}

/** A .proto file whose type names are resolved. It is shared, and must not be modified. */
export interface ProtoSchema {
  readonly file: ProtoFile;
  /** The messages and enums by full name, including those of all imports. */
  readonly types: ReadonlyMap<string, ProtoMessage | ProtoEnum>;
  /** The extension fields by full name, including those of all imports. */
  readonly extensions: ReadonlyMap<string, ProtoField>;
}

export function newFile(syntax: ProtoFile["syntax"]): ProtoFile {
  return { syntax, package: "", imports: [], options: [], messages: [], enums: [], extensions: [], services: [] };
}

export function newEnum(name: string, syntax: ProtoFile["syntax"]): ProtoEnum {
  return { kind: "enum", name, fullName: "", syntax, options: [], reservedRanges: [], reservedNames: [], values: [] };
}

export function newMessage(name: string, syntax: ProtoFile["syntax"]): ProtoMessage {
  return {
    kind: "message",
    name,
    fullName: "",
    syntax,
    options: [],
    reservedRanges: [],
    reservedNames: [],
    messages: [],
    enums: [],
    extensions: [],
    fields: [],
    oneofs: [],
    extensionRanges: [],
    isMapEntry: false,
    isImplied: false,
  };
}

/**
 * Returns the messages that the message indexes of Confluent's wire format count. As in Confluent's deserializer,
 * only those spelled out in the text do.
 */
export function indexedMessages({ messages }: ProtoScope): readonly ProtoMessage[] {
  return messages.filter(({ isImplied }) => !isImplied);
}

/** A field's name in JSON, unless it has the option `json_name`. */
export function defaultJsonName(name: string): string {
  return name.replace(/_+(.?)/g, (_, next: string) => next.toUpperCase());
}
