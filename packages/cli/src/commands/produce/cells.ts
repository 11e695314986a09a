// Converts CSV cells to JSON by the types of a schema's fields. It guesses at nothing that has two readings.

import { tryParseJson } from "@varve/model";
import { excerpt } from "@varve/record";
import type { CellKind, CellType, TimeKind } from "@varve/schemas";
import { InputError } from "./input-record.ts";
import type { Warnings } from "./warnings.ts";

const numberExpectation = "a number such as 1234.5, or with --decimal-comma 1.234,5";
const expectations: Record<Exclude<CellKind, "text">, string> = {
  boolean: "true or false",
  integer: "an integer without separators",
  number: numberExpectation,
  digits: numberExpectation,
  date: "a date such as 2026-05-01",
  time: "a time such as 12:00:00",
  timestamp: "a time with its zone, such as 2026-05-01 12:00:00Z",
  "local-timestamp": "a time without a zone, such as 2026-05-01 12:00:00",
  json: "a JSON array or object",
  symbol: "a symbol",
};
/** The order in which a CSV cell is tried against the types of a union field. */
const preference = Object.keys(expectations) as (keyof typeof expectations)[];
/** Matches the texts with which databases and data frames export a missing value. */
const missing = /^(|null|\\N|N\/?A)$/i;
const dateTime =
  /^(\d{4})[-/.](\d\d?)[-/.](\d\d?)(?:[T ](\d\d?)(:\d\d(?::\d\d(?:\.\d+)?)?) ?(?:(Z|UTC|GMT)|([+-]\d\d):?(\d\d)?)?)?$/i;
/**
 * The range of Unix seconds that is plausible for a timestamp cell. A count in too coarse a unit lands before
 * 1973, and one in too fine a unit after 2286.
 */
const [plausibleSecondsMin, plausibleSecondsMax] = [1e8, 1e10];

export class CellConverter {
  readonly #type: CellType;
  readonly #warnings: Warnings;
  readonly #hasDecimalComma: boolean;
  /** Whether an earlier number has shown that this input uses the point as its decimal separator. */
  #hasDecimalPoint = false;
  #header: readonly string[] | undefined;
  #fieldNames: readonly string[] = [];

  constructor(type: CellType, warnings: Warnings, hasDecimalComma = false) {
    this.#hasDecimalComma = hasDecimalComma;
    this.#type = type;
    this.#warnings = warnings;
  }

  /**
   * Converts a CSV row to the text of a JSON object, by the types of the schema's fields.
   * @throws {InputError}
   */
  row(header: readonly string[], cells: readonly string[], line: number): string {
    const members = this.fieldNamesOf(header).flatMap((name, at) => {
      const [type, cell] = [this.#type.fields?.get(name), cells[at]!];
      const json = type === undefined ? JSON.stringify(cell) : this.#convert(type, cell, `column ${header[at]}`, line);
      return json === undefined ? [] : `${JSON.stringify(name)}:${json}`;
    });
    return `{${members.join(",")}}`;
  }

  /**
   * Converts a CSV cell that is a whole key or value to the text that the schema's encoder takes.
   * @throws {InputError}
   */
  whole(cell: string, what: string, line: number): string {
    const { kinds } = this.#type;
    const isJsonOnly = /^["{]|^-?[\d.]+e[+-]?\d+$/i.test(cell);
    if (cell !== "" && (kinds.includes("text") || kinds.includes("json") || isJsonOnly)) return cell;
    return this.#convert(this.#type, cell, what, line) ?? cell;
  }

  /**
   * Maps CSV column names to the schema's field names. They may differ in case, spaces, `_` and `-`, if the match
   * is unambiguous.
   */
  fieldNamesOf(header: readonly string[]): readonly string[] {
    if (header === this.#header) return this.#fieldNames;
    const fields = [...(this.#type.fields ?? [])];
    this.#header = header;
    this.#fieldNames = header.map((column) => {
      const isAlike = (name: string): boolean => fold(name) === fold(column);
      const alike = fields.filter(([name]) => isAlike(name));
      // A Protobuf field has two names, which share their type.
      const isClear = new Set(alike.map(([, type]) => type)).size === 1 && header.filter(isAlike).length === 1;
      return isClear && !this.#type.fields?.has(column) ? alike[0]![0] : column;
    });
    return this.#fieldNames;
  }

  /**
   * Converts one CSV cell to JSON text of its field's type.
   * @returns undefined to leave the field out.
   */
  #convert(type: CellType, cell: string, what: string, line: number): string | undefined {
    const { kinds, empty } = type;
    const text = cell.trim();
    const emptyJson = empty === "null" ? "null" : undefined;
    if (kinds.includes("text")) return cell === "" && empty !== undefined ? emptyJson : JSON.stringify(cell);
    // NA may be one of an enum's symbols.
    if (empty !== undefined && (kinds.includes("symbol") ? text === "" || text === "\\N" : missing.test(text)))
      return emptyJson;
    const tried = preference.filter((kind) => kinds.includes(kind));
    for (const kind of tried) {
      const json =
        kind === "boolean" && tried.length > 1 && /^\d/.test(text) ? undefined : this.#as(kind, type, text, line);
      if (json !== undefined) return json;
    }
    const expected = (kinds.includes("number") ? tried.filter((kind) => kind !== "integer") : tried).map(
      (kind) => expectations[kind],
    );
    const got = text === "" ? "an empty cell" : excerpt(cell);
    throw new InputError(line, `${what}: expected ${expected.join(", or ") || "an empty cell"}, got ${got}`);
  }

  #as(kind: keyof typeof expectations, type: CellType, text: string, line: number): string | undefined {
    const number = this.#plainNumber(text);
    switch (kind) {
      case "boolean":
        return /^(true|t|yes|y|1)$/i.test(text) ? "true" : /^(false|f|no|n|0)$/i.test(text) ? "false" : undefined;
      case "integer":
        // Data frames write 7.0 in a column that has gaps. But 7.000 may be seven thousand.
        return /^[+-]?\d+(\.(0|00|0{4,}))?$/.test(number) ? numberOf(number.split(".")[0]!) : undefined;
      case "number":
        return this.#fraction(number, line);
      case "digits": {
        const digits = /^(nan|-?inf(inity)?)$/i.test(text)
          ? text.replace(/nan/i, "NaN").replace(/inf.*/i, "Infinity")
          : this.#fraction(number, line);
        return digits && JSON.stringify(digits);
      }
      case "json":
        return /^[[{]/.test(text) && tryParseJson(text) !== undefined ? text : undefined;
      case "symbol":
        return text === "" ? undefined : JSON.stringify(text);
      default:
        return /^-?\d+$/.test(text) ? this.#storedTime(kind, type, text, line) : isoTime(kind, text);
    }
  }

  /**
   * Normalizes a number's text to ASCII signs and digits, and a decimal point. Empty if the text has a point that
   * --decimal-comma rules out.
   */
  #plainNumber(text: string): string {
    const ascii = text.replace(/[\uff0b-\uff19]/g, (wide) => wide.normalize("NFKC")).replace("\u2212", "-");
    if (!this.#hasDecimalComma) return ascii;
    const isGrouped = /^[+-]?[1-9]\d{0,2}([.\s]\d{3})+(,|$)/.test(ascii);
    const plain = isGrouped ? ascii.replace(/^[^,]*/, (whole) => whole.replace(/[.\s]/g, "")) : ascii;
    return plain.includes(".") ? "" : plain.replace(",", ".");
  }

  #fraction(number: string, line: number): string | undefined {
    if (!this.#hasDecimalComma && !this.#hasDecimalPoint && number.includes(".")) {
      if (/^[+-]?[1-9]\d{0,2}\.\d{3}$/.test(number)) this.#warnings.add("thousandsPoint", line);
      else {
        this.#hasDecimalPoint = true;
        this.#warnings.withdraw("thousandsPoint");
      }
    }
    return numberOf(number);
  }

  #storedTime(kind: TimeKind, { unitsPerSecond }: CellType, text: string, line: number): string | undefined {
    if (kind === "date" || kind === "time") this.#warnings.add(kind === "date" ? "numericDate" : "numericTime", line);
    else if (unitsPerSecond === undefined) return undefined;
    else {
      const seconds = Math.abs(Number(text)) / unitsPerSecond;
      if (seconds < plausibleSecondsMin || seconds > plausibleSecondsMax) this.#warnings.add("timestampUnit", line);
    }
    return numberOf(text);
  }
}

/** Rewrites a decimal number in JSON's syntax, keeping every digit. Undefined if the text is not a number. */
function numberOf(text: string): string | undefined {
  const [, sign, whole = "", fraction = "", exponent = ""] = /^([+-]?)(\d*)(?:\.(\d*))?(e[+-]?\d+)?$/i.exec(text) ?? [];
  if (whole + fraction === "") return undefined;
  return `${sign === "-" ? "-" : ""}${whole.replace(/^0+/, "") || "0"}${fraction && `.${fraction}`}${exponent}`;
}

/**
 * Converts a date or time cell to a JSON string in ISO 8601. A date must start with the year, since 03/04/2026 is
 * ambiguous.
 */
function isoTime(kind: TimeKind, text: string): string | undefined {
  if (kind === "time") return /^\d\d?:\d\d/.test(text) ? JSON.stringify(text.replace(/^\d:/, "0$&")) : undefined;
  const [, year, month = "", day = "", hour, rest = "", utc, offset, offsetMinutes = "00"] = dateTime.exec(text) ?? [];
  if (year === undefined) return undefined;
  const date = `${year}-${month.padStart(2, "0")}-${day.padStart(2, "0")}`;
  const zone = utc !== undefined ? "Z" : offset === undefined ? "" : `${offset}:${offsetMinutes}`;
  if (kind === "date") return /[1-9]/.test((hour ?? "") + rest) ? undefined : `"${date}"`;
  if ((zone !== "") !== (kind === "timestamp")) return undefined;
  return `"${date}T${(hour ?? "").padStart(2, "0")}${rest || ":00"}${zone}"`;
}

function fold(name: string): string {
  return name
    .normalize()
    .toLowerCase()
    .replace(/[\s_-]/g, "");
}
