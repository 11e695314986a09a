// The imports that need no reference: the names and numbers of Google's well-known and common types, and Confluent's.

import { descriptorTypes } from "./descriptor-types.ts";

/** Returns the .proto text of a message, with its fields numbered from 1. */
function message(name: string, fields: string, nested = ""): string {
  const numbered = fields === "" ? [] : fields.split(", ").map((field, index) => `${field} = ${index + 1};`);
  return `message ${name} { ${numbered.join(" ")} ${nested} }`;
}

/** Returns the .proto text of an enum, with its values numbered from 0. */
function enumeration(name: string, values: string): string {
  const numbered = values.split(" ").map((value, index) => `${value} = ${index};`);
  return `enum ${name} { ${numbered.join(" ")} }`;
}

function imports(...names: string[]): string {
  return names.map((name) => `import "google/protobuf/${name}.proto";`).join(" ");
}

const fieldKinds =
  "UNKNOWN DOUBLE FLOAT INT64 UINT64 INT32 FIXED64 FIXED32 BOOL STRING GROUP MESSAGE BYTES UINT32 ENUM SFIXED32 " +
  "SFIXED64 SINT32 SINT64";
const wrapped = ["Double", "Float", "Int64", "UInt64", "Int32", "UInt32", "Bool", "String", "Bytes"];
const withMeta = ["File", "Message", "Field", "Enum", "EnumValue"];

/**
 * The declarations of each built-in .proto file, by its import path without ".proto". The directory gives the
 * package.
 */
const declarations = new Map<string, readonly string[]>(
  Object.entries({
    "google/protobuf/any": [message("Any", "string type_url, bytes value")],
    "google/protobuf/duration": [message("Duration", "int64 seconds, int32 nanos")],
    "google/protobuf/empty": [message("Empty", "")],
    "google/protobuf/field_mask": [message("FieldMask", "repeated string paths")],
    "google/protobuf/source_context": [message("SourceContext", "string file_name")],
    "google/protobuf/timestamp": [message("Timestamp", "int64 seconds, int32 nanos")],
    "google/protobuf/wrappers": wrapped.map((type) => message(`${type}Value`, `${type.toLowerCase()} value`)),
    "google/protobuf/struct": [
      "message Struct { map<string, Value> fields = 1; }",
      `message Value { oneof kind { NullValue null_value = 1; double number_value = 2; string string_value = 3;
        bool bool_value = 4; Struct struct_value = 5; ListValue list_value = 6; } }`,
      message("ListValue", "repeated Value values"),
      enumeration("NullValue", "NULL_VALUE"),
    ],
    "google/protobuf/type": [
      imports("any", "source_context"),
      message(
        "Type",
        "string name, repeated Field fields, repeated string oneofs, repeated Option options, " +
          "SourceContext source_context, Syntax syntax, string edition",
      ),
      message(
        "Field",
        "Kind kind, Cardinality cardinality, int32 number, string name",
        `string type_url = 6; int32 oneof_index = 7; bool packed = 8; repeated Option options = 9;
        string json_name = 10; string default_value = 11; ${enumeration("Kind", fieldKinds.replace(/\w+/g, "TYPE_$&"))}
        ${enumeration("Cardinality", "UNKNOWN OPTIONAL REQUIRED REPEATED".replace(/\w+/g, "CARDINALITY_$&"))}`,
      ),
      message(
        "Enum",
        "string name, repeated EnumValue enumvalue, repeated Option options, SourceContext source_context, " +
          "Syntax syntax, string edition",
      ),
      message("EnumValue", "string name, int32 number, repeated Option options"),
      message("Option", "string name, Any value"),
      enumeration("Syntax", "SYNTAX_PROTO2 SYNTAX_PROTO3 SYNTAX_EDITIONS"),
    ],
    "google/protobuf/api": [
      imports("source_context", "type"),
      message(
        "Api",
        "string name, repeated Method methods, repeated Option options, string version, " +
          "SourceContext source_context, repeated Mixin mixins, Syntax syntax, string edition",
      ),
      message(
        "Method",
        "string name, string request_type_url, bool request_streaming, string response_type_url, " +
          "bool response_streaming, repeated Option options, Syntax syntax, string edition",
      ),
      message("Mixin", "string name, string root"),
    ],
    "google/type/calendar_period": [
      enumeration("CalendarPeriod", "CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR"),
    ],
    "google/type/color": [
      imports("wrappers"),
      message("Color", "float red, float green, float blue, google.protobuf.FloatValue alpha"),
    ],
    "google/type/date": [message("Date", "int32 year, int32 month, int32 day")],
    "google/type/datetime": [
      imports("duration"),
      message(
        "DateTime",
        "int32 year, int32 month, int32 day, int32 hours, int32 minutes, int32 seconds, int32 nanos",
        "oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }",
      ),
      message("TimeZone", "string id, string version"),
    ],
    "google/type/dayofweek": [
      enumeration("DayOfWeek", "DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY"),
    ],
    "google/type/decimal": [message("Decimal", "string value")],
    "google/type/expr": [message("Expr", "string expression, string title, string description, string location")],
    "google/type/fraction": [message("Fraction", "int64 numerator, int64 denominator")],
    "google/type/interval": [
      imports("timestamp"),
      message("Interval", "google.protobuf.Timestamp start_time, google.protobuf.Timestamp end_time"),
    ],
    "google/type/latlng": [message("LatLng", "double latitude, double longitude")],
    "google/type/localized_text": [message("LocalizedText", "string text, string language_code")],
    "google/type/money": [message("Money", "string currency_code, int64 units, int32 nanos")],
    "google/type/month": [
      enumeration(
        "Month",
        "MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER",
      ),
    ],
    "google/type/phone_number": [
      `message PhoneNumber { oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3;
        ${message("ShortCode", "string region_code, string number")} }`,
    ],
    "google/type/postal_address": [
      message(
        "PostalAddress",
        "int32 revision, string region_code, string language_code, string postal_code, string sorting_code, " +
          "string administrative_area, string locality, string sublocality, repeated string address_lines, " +
          "repeated string recipients, string organization",
      ),
    ],
    "google/type/quaternion": [message("Quaternion", "double x, double y, double z, double w")],
    "google/type/timeofday": [message("TimeOfDay", "int32 hours, int32 minutes, int32 seconds, int32 nanos")],
    "confluent/type/decimal": [message("Decimal", "bytes value, uint32 precision, int32 scale")],
    "confluent/meta": [
      imports("descriptor"),
      message("Meta", "string doc, map<string,string> params, repeated string tags, repeated Rule rules"),
      message("Rule", "string name, string doc, string expr, string sql"),
      ...withMeta.map(
        (kind) =>
          `extend google.protobuf.${kind}Options { Meta ${kind.replace("mV", "m_V").toLowerCase()}_meta = 1088; }`,
      ),
    ],
  }),
);

export function builtinFile(path: string): string | undefined {
  if (path === "google/protobuf/descriptor.proto") return descriptorTypes;
  // Confluent's Python and Go packages spell the directory in the plural.
  const name = /^(.+)\.proto$/.exec(path.replace("confluent/types/", "confluent/type/"))?.[1] ?? "";
  const body = declarations.get(name)?.join("\n");
  if (body === undefined) return undefined;
  return `syntax = "proto3"; package ${name.split("/").slice(0, -1).join(".")};\n${body}`;
}
