// Avro's logical types: dates and times as ISO 8601 text, decimals as numbers, and UUIDs.

import { fromHex, toHex } from "@varve/model";
import { dateText, instantText, isDate, parseDate, parseInstant, parseTimeOfDay, timeOfDayText } from "./times.ts";
import { mismatch, type Value, ValueError } from "./value.ts";

export interface LogicalType {
  /** Identifies the logical type. Two types have the same name if they give a stored value the same meaning. */
  readonly name: string;
  /**
   * Converts a stored value to its readable form, such as a date's text. A value out of the type's range is
   * returned unchanged.
   */
  show(stored: Value): Value;
  /**
   * Converts a readable value to the underlying Avro type.
   * @throws {ValueError}
   */
  store(value: unknown): unknown;
}

interface Attributes {
  readonly type?: unknown;
  readonly logicalType?: unknown;
  readonly precision?: unknown;
  readonly scale?: unknown;
  readonly size?: unknown;
}

const fractionDigits: Readonly<Record<string, number>> = { millis: 3, micros: 6, nanos: 9 };
/** The most digits and bytes of an Avro decimal that is converted, since printing a bigint takes more than linear time. */
const decimalDigitsMax = 1_000;
/** The most digits with which every decimal survives conversion to a JavaScript number and back. */
const numberDigits = 15;

/**
 * Returns the conversions for the logical type that an Avro schema's attributes declare.
 * @returns undefined for an unknown or invalid logical type, which the specification says to ignore.
 */
export function logicalTypeOf(attributes: Attributes): LogicalType | undefined {
  const { type, logicalType, size } = attributes;
  if (typeof logicalType !== "string") return undefined;
  if (logicalType === "decimal" && (type === "bytes" || type === "fixed")) return decimal(attributes);
  if (logicalType === "uuid" && type === "fixed" && size === 16) return uuid;
  if (logicalType === "date" && type === "int") return temporal(logicalType, dateText, parseDate);
  const [, kind, unit = ""] = /^(time|timestamp|local-timestamp)-(millis|micros|nanos)$/.exec(logicalType) ?? [];
  const digits = fractionDigits[unit];
  if (digits === undefined || type !== (logicalType === "time-millis" ? "int" : "long")) return undefined;
  if (kind === "time") {
    return temporal(
      logicalType,
      (count) => timeOfDayText(count, digits),
      (value) => parseTimeOfDay(value, digits),
    );
  }
  const hasZone = kind === "timestamp";
  return temporal(
    logicalType,
    (count) => instantText(count, digits)?.concat(hasZone ? "Z" : ""),
    (value) => parseInstant(value, digits, hasZone),
  );
}

/**
 * Builds a date or time logical type, which converts between a stored count and text. A number given as input is
 * stored as it is.
 */
function temporal(
  name: string,
  format: (count: bigint) => string | undefined,
  parse: (value: unknown) => bigint,
): LogicalType {
  return {
    name,
    show: (stored) => format(BigInt(stored as number | bigint)) ?? stored,
    store: (value) => (isDate(value) || (typeof value === "string" && !/^-?\d+$/.test(value)) ? parse(value) : value),
  };
}

const uuid: LogicalType = {
  name: "uuid",
  show: (stored) => toHex(stored as Uint8Array).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-"),
  store(value) {
    if (ArrayBuffer.isView(value)) return value;
    if (typeof value !== "string" || !/^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(value))
      throw mismatch("a UUID", value);
    return fromHex(value.replaceAll("-", ""));
  },
};

function decimal({ type, precision, scale = 0, size }: Attributes): LogicalType | undefined {
  const isCount = (value: unknown, max: number): value is number =>
    Number.isInteger(value) && Number(value) >= 0 && Number(value) <= max;
  const fixedSize = type === "fixed" ? Number(size) : undefined;
  if (!isCount(precision, decimalDigitsMax) || !isCount(scale, precision) || !isCount(fixedSize ?? 0, decimalDigitsMax))
    return undefined;
  return {
    name: `decimal of scale ${scale}`,
    show(stored) {
      const bytes = stored as Uint8Array;
      if (bytes.length > decimalDigitsMax) return bytes;
      return showDecimal(BigInt.asIntN(8 * bytes.length, BigInt(`0x0${toHex(bytes)}`)), scale);
    },
    store: (value) => (ArrayBuffer.isView(value) ? value : twosComplement(unscale(value, precision, scale), fixedSize)),
  };
}

/** Converts an Avro decimal to a number if that loses no digits, and otherwise to text. */
function showDecimal(unscaled: bigint, scale: number): number | string {
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, "0");
  const point = digits.length - scale;
  const text = `${unscaled < 0n ? "-" : ""}${digits.slice(0, point)}${scale === 0 ? "" : "."}${digits.slice(point)}`;
  return point <= numberDigits && scale < 300 && significantDigits(digits) <= numberDigits ? Number(text) : text;
}

function significantDigits(digits: string): number {
  return /[1-9](?:\d*[1-9])?/.exec(digits)?.[0].length ?? 0;
}

function unscale(value: unknown, precision: number, scale: number): bigint {
  const text = typeof value === "object" ? "" : String(value);
  const [, sign, whole, fraction = "", exponent = "0"] =
    /^(-?)(\d{1,1000})(?:\.(\d{1,1000}))?(?:e([+-]?\d{1,3}))?$/i.exec(text) ?? [];
  if (whole === undefined) throw mismatch("a decimal number", value);
  if (typeof value === "number" && significantDigits(whole + fraction) > numberDigits)
    throw new ValueError(`a decimal of more than ${numberDigits} digits must be a string, or it is rounded`);
  const shift = scale - fraction.length + Number(exponent);
  const [digits, factor] = [BigInt(whole + fraction), 10n ** BigInt(Math.abs(shift))];
  if (shift < 0 && digits % factor !== 0n) throw new ValueError(`the number has more than ${scale} decimal places`);
  const unscaled = shift < 0 ? digits / factor : digits * factor;
  if (String(unscaled).length > precision) throw new ValueError(`the number has more than ${precision} digits`);
  return sign === "-" ? -unscaled : unscaled;
}

function twosComplement(integer: bigint, fixedSize: number | undefined): Uint8Array {
  let size = fixedSize ?? 1;
  while (BigInt.asIntN(8 * size, integer) !== integer) size += 1;
  const hex = BigInt.asUintN(8 * size, integer).toString(16);
  return fromHex(hex.padStart(2 * size, "0"));
}
