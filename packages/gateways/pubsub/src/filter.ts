// Translates a subscription's filter into a `JobFilter`, which the partitions' leaders apply.
//
//   expression = term { "AND" term } | term { "OR" term }
//   term       = [ "NOT" | "-" ] ( "(" expression ")" | test )
//   test       = "attributes" ":" key | attribute ( "=" | "!=" ) string | "hasPrefix" "(" attribute "," string ")"
//   attribute  = "attributes" "." key
//   key        = word | string

import { encodeUtf8, type JobFilter, jobFilterDepthMax } from "@varve/model";
import { invalidArgument, quoted } from "./errors.ts";
import { filterBytesMax } from "./limits.ts";

const tokenPattern = /\s*("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\w[\w-]*|!=|\S)/gsu;
const escapePattern = /\\(?:u([0-9a-fA-F]{4})|x([0-9a-fA-F]{2})|(.))/gs;
const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", "\\": "\\", '"': '"', "'": "'" };

/**
 * Translates a Pub/Sub subscription filter into a job filter.
 * @throws {StatusError} INVALID_ARGUMENT
 */
export function parseFilter(text: string): JobFilter {
  if (text.length > filterBytesMax || encodeUtf8(text).length > filterBytesMax)
    throw invalidArgument(`the filter may have at most ${filterBytesMax} bytes`);
  const filter = new FilterParser(text).parse();
  if (depthOf(filter) > jobFilterDepthMax)
    throw invalidArgument(`the filter is nested more than ${jobFilterDepthMax} deep`);
  return filter;
}

function depthOf(filter: JobFilter): number {
  const parts = "all" in filter ? filter.all : "any" in filter ? filter.any : "not" in filter ? [filter.not] : [];
  return 1 + Math.max(0, ...parts.map(depthOf));
}

class FilterParser {
  readonly #tokens: readonly string[];
  #at = 0;

  constructor(text: string) {
    this.#tokens = Array.from(text.matchAll(tokenPattern), ([, token]) => token!);
  }

  parse(): JobFilter {
    const filter = this.#expression();
    if (this.#next !== undefined) this.#fail("AND, OR or the end");
    return filter;
  }

  get #next(): string | undefined {
    return this.#tokens[this.#at];
  }

  #expression(): JobFilter {
    const terms = [this.#term()];
    const operator = this.#next;
    if (operator !== "AND" && operator !== "OR") return terms[0]!;
    while (this.#take(operator)) terms.push(this.#term());
    if (this.#next === "AND" || this.#next === "OR")
      throw invalidArgument("the filter needs parentheses to combine AND with OR");
    return operator === "AND" ? { all: terms } : { any: terms };
  }

  #term(): JobFilter {
    if (this.#take("NOT") || this.#take("-")) return { not: this.#term() };
    if (this.#take("(")) {
      const nested = this.#expression();
      this.#require(")");
      return nested;
    }
    if (this.#take("hasPrefix")) {
      this.#require("(", "attributes", ".");
      const header = this.#key();
      this.#require(",");
      const prefix = this.#string();
      this.#require(")");
      return { header, prefix };
    }
    this.#require("attributes");
    if (this.#take(":")) return { header: this.#key(), exists: true };
    this.#require(".");
    const header = this.#key();
    if (this.#take("!=")) return { not: { header, equals: this.#string() } };
    this.#require("=");
    return { header, equals: this.#string() };
  }

  #key(): string {
    return /^\w/.test(this.#next ?? "") ? this.#tokens[this.#at++]! : this.#string();
  }

  #string(): string {
    const token = this.#next ?? "";
    if (token.length < 2 || !/^["']/.test(token)) this.#fail("a quoted string");
    this.#at += 1;
    return token.slice(1, -1).replace(escapePattern, (sequence, unicode?: string, hex?: string, letter?: string) => {
      if (letter === undefined) return String.fromCharCode(Number.parseInt(unicode ?? hex!, 16));
      if (!Object.hasOwn(escapes, letter)) throw invalidArgument(`the filter has the unknown escape ${sequence}`);
      return escapes[letter]!;
    });
  }

  #take(token: string): boolean {
    if (this.#next !== token) return false;
    this.#at += 1;
    return true;
  }

  #require(...tokens: readonly string[]): void {
    for (const token of tokens) if (!this.#take(token)) this.#fail(quoted(token));
  }

  #fail(expected: string): never {
    const found = this.#next === undefined ? "its end" : quoted(this.#next);
    throw invalidArgument(`the filter is invalid: expected ${expected}, but found ${found}`);
  }
}
