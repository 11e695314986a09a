// Typed access to a JSON object of a request. Each method throws a `RestError` with 400 for a bad field.

import { type HeaderTable, parseArguments } from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import { decodeUtf8Strictly, withoutBom } from "@varve/model";

type JsonObject = Readonly<Record<string, unknown>>;

/** The fields that any request body may have, because clients repeat the names from the URL's path in it. */
const identityFields = ["name", "vhost"];

export class Fields {
  readonly #values: JsonObject;

  /** Parses a request's JSON body. An empty body counts as an empty object. */
  static parse(body: Uint8Array): Fields {
    let value: unknown;
    try {
      value = JSON.parse(withoutBom(decodeUtf8Strictly(body)) || "{}");
    } catch {
      throw new RestError(400, "the body is not valid JSON");
    }
    return new Fields(value, "the body");
  }

  constructor(value: unknown, what: string) {
    if (typeof value !== "object" || value === null || Array.isArray(value))
      throw new RestError(400, `${what} must be a JSON object`);
    this.#values = value as JsonObject;
  }

  /**
   * Throws if a field other than `names` has a meaningful value. Typed clients send false, "" or nothing for the
   * fields that they do not use.
   */
  only(...names: string[]): this {
    for (const [name, value] of Object.entries(this.#values)) {
      const isEmpty = !value || (typeof value === "object" && Object.keys(value).length === 0);
      if (!isEmpty && !names.includes(name) && !identityFields.includes(name))
        throw new RestError(
          400,
          `the field '${name.slice(0, 100)}' is not supported; the fields are ${names.join(", ")}`,
        );
    }
    return this;
  }

  text(name: string): string | undefined {
    const value = this.#values[name] ?? undefined;
    if (value === undefined || typeof value === "string") return value;
    throw new RestError(400, `${name} must be a string`);
  }

  required(name: string): string {
    const value = this.text(name);
    if (value === undefined) throw new RestError(400, `the field '${name}' is missing`);
    return value;
  }

  /** Reads a boolean field. The strings "true" and "false" are accepted too, as on RabbitMQ. */
  flag(name: string, absent = false): boolean {
    const value = this.#values[name] ?? absent;
    if (typeof value === "boolean" || value === "true" || value === "false") return value === true || value === "true";
    throw new RestError(400, `${name} must be true or false`);
  }

  number(name: string, absent: number): number {
    const value = this.#values[name] ?? absent;
    if (typeof value === "number") return value;
    throw new RestError(400, `${name} must be a number`);
  }

  /** Reads a whole number from 0 to `max`. A string of digits is accepted too, as on RabbitMQ. */
  count(name: string, max: number = Number.MAX_SAFE_INTEGER): number | undefined {
    const value = this.#values[name] ?? undefined;
    if (value === undefined) return undefined;
    if (typeof value !== "object" && /^\d+$/.test(String(value)) && Number(value) <= max) return Number(value);
    throw new RestError(400, `${name} must be a whole number from 0 to ${max}`);
  }

  /** Reads a field that holds a nested object. An absent field gives an empty object. */
  object(name: string): Fields {
    return new Fields(JSON.parse(this.json(name)), name);
  }

  /** Reads a field that holds a list of strings, or one comma-separated string. */
  words(name: string): string[] | undefined {
    const value = this.#values[name] ?? undefined;
    if (value === undefined) return undefined;
    const words = typeof value === "string" ? value.split(",") : value;
    if (!Array.isArray(words) || words.some((word) => typeof word !== "string"))
      throw new RestError(400, `${name} must be a list of strings`);
    return words.map((word) => word.trim()).filter(Boolean);
  }

  /** Returns an object field as JSON text. `[]` is accepted too, since Erlang writes an empty object that way. */
  json(name: string): string {
    try {
      return JSON.stringify(this.#values[name] ?? {}).replace(/^\[\]$/, "{}");
    } catch {
      throw new RestError(400, `${name} is nested too deeply`);
    }
  }

  /**
   * The body's `arguments` field as an AMQP table.
   * @throws {ExchangeError}
   */
  get arguments(): HeaderTable {
    return parseArguments(this.json("arguments"));
  }

  list(name: string): Fields[] {
    const value = this.#values[name] ?? [];
    if (!Array.isArray(value)) throw new RestError(400, `${name} must be a list`);
    return value.map((item) => new Fields(item, `each of ${name}`));
  }
}
