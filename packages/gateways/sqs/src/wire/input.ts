// Reads the parameters of a request, or of a structure in it. Both protocols decode to the JSON
// protocol's names, but the query protocol's numbers are text.

import { invalidValue, SqsError } from "../errors.ts";

type Members = Readonly<Record<string, unknown>>;

/**
 * Reads a request's parameters. Every method throws `SqsError` for a value of the wrong type. Null counts as
 * absent.
 */
export class Input {
  readonly #members: Members;
  readonly #readNames: string[] = [];

  constructor(value: unknown, name: string) {
    this.#members = membersOf(value, name);
  }

  text(name: string): string | undefined {
    const value = this.#member(name);
    return value === undefined ? undefined : asText(value, name);
  }

  /** Reads a text parameter that must be present and not empty. */
  requiredText(name: string): string {
    const value = this.text(name);
    if (value === undefined || value === "") throw missing(name);
    return value;
  }

  integer(name: string, min: number, max: number): number | undefined {
    const value = this.#member(name);
    if (value === undefined) return undefined;
    const number = integerOf(value, min, max);
    if (number === undefined) throw invalidValue(`${name} must be an integer from ${min} to ${max}`);
    return number;
  }

  texts(name: string): string[] {
    return this.#list(name).map((item) => asText(item, name));
  }

  structures(name: string): Input[] {
    return this.#list(name).map((item) => new Input(item, name));
  }

  textMap(name: string): Map<string, string> {
    return new Map(this.#entries(name).map(([key, value]) => [key, asText(value, name)]));
  }

  structureMap(name: string): Map<string, Input> {
    return new Map(this.#entries(name).map(([key, value]) => [key, new Input(value, name)]));
  }

  /** Returns the names of the request's parameters that have not been read. */
  unreadNames(): string[] {
    const members = this.#members;
    return Object.keys(members).filter((name) => !this.#readNames.includes(name) && (members[name] ?? "") !== "");
  }

  #member(name: string): unknown {
    this.#readNames.push(name);
    return this.#members[name] ?? undefined;
  }

  /** Reads a list parameter. The query protocol sends an empty list or map as its name without a value. */
  #list(name: string): readonly unknown[] {
    const member = this.#member(name);
    const value = member === undefined || member === "" ? [] : member;
    if (!Array.isArray(value)) throw invalidValue(`${name} must be a list`);
    return checkedLength(value, name);
  }

  #entries(name: string): readonly [string, unknown][] {
    const member = this.#member(name);
    return member === undefined || member === "" ? [] : checkedLength(Object.entries(membersOf(member, name)), name);
  }
}

/**
 * The most items of a list or map. It is far above every limit of SQS, so that SQS's own errors apply to any
 * plausible request.
 */
const itemsMax = 1_000;

export const missing = (name: string): SqsError =>
  new SqsError("MissingParameter", `the request must contain the parameter ${name}`);

/**
 * Parses an integer or its digits.
 * @returns undefined unless it is valid and in the range.
 */
export function integerOf(value: unknown, min: number, max: number): number | undefined {
  const number = typeof value === "string" && /^-?\d{1,15}$/.test(value) ? Number(value) : value;
  return typeof number === "number" && Number.isInteger(number) && number >= min && number <= max ? number : undefined;
}

function checkedLength<Item>(items: readonly Item[], name: string): readonly Item[] {
  if (items.length > itemsMax) throw invalidValue(`${name} has over ${itemsMax} items`);
  return items;
}

function asText(value: unknown, name: string): string {
  if (typeof value !== "string") throw invalidValue(`${name} has a value that is not a string`);
  return value;
}

function membersOf(value: unknown, name: string): Members {
  if (typeof value !== "object" || value === null || Array.isArray(value))
    throw invalidValue(`${name} has a value that is not a structure`);
  return value as Members;
}
