// Reads the JSON of RabbitMQ's definition exports, of a cluster or of one virtual host.

import { tryDecodeFile } from "@varve/model";
import { CommandError } from "../../failures/failure.ts";
import { inputName, readInput } from "../../files/read-input.ts";
import { printable } from "../../terminal/table.ts";

export type JsonObject = Readonly<Record<string, unknown>>;

const fileBytesMax = 67_108_864;
const help = "Nothing was changed. `rabbitmqctl export_definitions definitions.json` writes such a file.";

/**
 * Reads the fields of one JSON object in a RabbitMQ export. Each method throws a `CommandError` that names the
 * place of a bad field.
 */
export class Fields {
  readonly values: JsonObject;
  readonly #where: string;

  constructor(value: unknown, where: string) {
    this.#where = where;
    if (kindOf(value) !== "an object") throw invalid(where, `expected an object, found ${kindOf(value)}`);
    this.values = value as JsonObject;
  }

  /** Reads a string field. Without a fallback, the field is required. */
  text(name: string, fallback?: string): string {
    return this.#field(name, "a string", fallback);
  }

  number(name: string, fallback: number): number {
    return this.#field(name, "a number", fallback);
  }

  /** Reads a boolean field. Like RabbitMQ, it also accepts the strings "true" and "false". */
  flag(name: string, fallback: boolean): boolean {
    const value = this.values[name];
    return value === "true" || value === "false" ? value === "true" : this.#field(name, "true or false", fallback);
  }

  /** Reads a nested object. An empty array counts as one, since Erlang writes some empty objects as `[]`. */
  object(name: string): Fields {
    const value = this.values[name] ?? {};
    return new Fields(Array.isArray(value) && value.length === 0 ? {} : value, `${this.#where}, ${name}`);
  }

  list(name: string): Fields[] {
    const items = this.#field<unknown[]>(name, "a list", []);
    return items.map((item, at) => new Fields(item, `${this.#where}, entry ${at + 1} of ${name}`));
  }

  invalid(problem: string): CommandError {
    return invalid(this.#where, problem);
  }

  #field<Value>(name: string, kind: string, fallback: Value | undefined): Value {
    const value = this.values[name] ?? fallback;
    if (kindOf(value) === kind) return value as Value;
    throw this.invalid(`"${name}" must be ${kind}, found ${kindOf(value)}`);
  }
}

/**
 * Names a JSON value's type for an error. Errors show no value, since the file has password hashes and URLs with
 * passwords.
 */
function kindOf(value: unknown): string {
  if (value === undefined || value === null) return "nothing";
  if (typeof value === "boolean") return "true or false";
  if (typeof value === "object") return Array.isArray(value) ? "a list" : "an object";
  return `a ${typeof value}`;
}

/**
 * Reads and parses a RabbitMQ definitions export.
 * @param path `-` reads standard input.
 * @throws {CommandError}
 */
export async function readDefinitionsFile(path: string, signal: AbortSignal): Promise<Fields> {
  const bytes = await readInput(path, fileBytesMax, signal);
  if (bytes === undefined)
    throw invalid(inputName(path), `it has more than ${fileBytesMax} bytes; export one virtual host at a time`);
  return parseDefinitions(inputName(path), bytes);
}

export function parseDefinitions(name: string, bytes: Uint8Array): Fields {
  const text = tryDecodeFile(bytes);
  if (text === undefined) throw invalid(name, "this is not UTF-8 or UTF-16 text; is it compressed?");
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    throw invalid(name, `invalid JSON: ${(error as SyntaxError).message.replace(/, (\.\.\.)?".*/s, "")}`);
  }
  const file = new Fields(parsed, name);
  if (!["vhosts", "exchanges", "queues", "bindings", "policies", "users"].some((key) => key in file.values))
    throw invalid(name, 'this is not a RabbitMQ export: it has no "exchanges", "queues" or "bindings"');
  return file;
}

function invalid(where: string, problem: string): CommandError {
  return new CommandError("usage", printable(`${where}: ${problem}`), { help });
}
