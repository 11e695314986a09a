// Reads the tokens of a .proto file, and the names, numbers and options that are made of them.

import { type Budget, brief, invalidSchema, schemaLimits } from "../limits.ts";
import type { ProtoOption, ProtoValue } from "./proto-file.ts";
import { unescapeBytes } from "./text.ts";

const word = /[A-Za-z_]\w*|0[xX][\da-fA-F]+|(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?/y;
const integer = /^(?:0[xX][\da-fA-F]{1,16}|0[0-7]{0,22}|[1-9]\d{0,19})$/;

export class Scanner {
  readonly #text: string;
  readonly #budget: Budget;
  #start = 0;
  #end = 0;
  #depth = 0;
  /** The current token. Empty at the end of the file. */
  token = "";

  constructor(text: string, budget: Budget) {
    this.#budget = budget;
    this.#text = text;
    this.next();
  }

  /** Advances to the next token, and returns the one that it consumed. */
  next(): string {
    const [text, consumed] = [this.#text, this.token];
    this.#budget.spend(6);
    this.#skipBlanks();
    const first = text[this.#start];
    word.lastIndex = this.#start;
    if (first === '"' || first === "'") {
      let at = this.#start + 1;
      for (; text[at] !== first; at += text[at] === "\\" ? 2 : 1)
        if (at >= text.length || text[at] === "\n") this.fail("a string is not closed");
      this.#end = at + 1;
    } else this.#end = word.test(text) ? word.lastIndex : this.#start + 1;
    this.token = text.slice(this.#start, this.#end);
    return consumed;
  }

  accept(token: string): boolean {
    if (this.token !== token) return false;
    this.next();
    return true;
  }

  expect(token: string): void {
    if (!this.accept(token)) this.#unexpected(`"${token}"`);
  }

  fail(problem: string): never {
    throw invalidSchema(`line ${this.#text.slice(0, this.#start).split("\n").length}: ${problem}`);
  }

  get atString(): boolean {
    return this.token.startsWith('"') || this.token.startsWith("'");
  }

  get atIdentifier(): boolean {
    return /^[A-Za-z_]/.test(this.token);
  }

  identifier(): string {
    if (!this.atIdentifier) this.#unexpected("a name");
    return this.#bounded(this.next());
  }

  /** Reads a dotted name, which may start with a dot. */
  name(): string {
    let name = (this.accept(".") ? "." : "") + this.identifier();
    while (this.accept(".")) name = this.#bounded(`${name}.${this.identifier()}`);
    return name;
  }

  integer(): number {
    const sign = this.accept("-") ? -1 : 1;
    if (!integer.test(this.token)) this.#unexpected("a whole number");
    return sign * Number(bigIntOf(this.next())) + 0;
  }

  /** Reads a string literal, joining adjacent ones. The result has one character per byte. */
  string(): string {
    if (!this.atString) this.#unexpected("a string");
    let bytes = "";
    while (this.atString) bytes += unescapeBytes(this.next().slice(1, -1));
    return bytes;
  }

  /** Reads a bracketed block, calling `item` for each statement. Skips empty statements. */
  block(item: () => void, open = "{", close = "}"): void {
    this.expect(open);
    this.#nested(() => {
      while (!this.accept(close)) if (!this.accept(";")) item();
    });
  }

  /** Reads an option. `a.b = 1` is read as `a = { b: 1 }`. */
  option(): ProtoOption {
    const isExtension = this.accept("(");
    const name = isExtension ? `(${this.name()})` : this.identifier();
    if (isExtension) this.expect(")");
    if (this.accept(".")) return { name, value: { kind: "message", entries: [this.#nested(() => this.option())] } };
    this.expect("=");
    return { name, value: this.#value() };
  }

  #value(): ProtoValue {
    if (this.atString) return { kind: "string", bytes: this.string() };
    if (this.token === "{" || this.token === "<") {
      const entries: ProtoOption[] = [];
      this.block(() => this.#entry(entries), this.token, this.token === "{" ? "}" : ">");
      return { kind: "message", entries };
    }
    const sign = this.accept("-") ? "-" : "";
    this.accept("+");
    if (this.atIdentifier) return { kind: "literal", text: sign + this.name() };
    if (!/^\.?\d/.test(this.token)) this.#unexpected("a value");
    const digits = this.next();
    return { kind: "literal", text: sign + (integer.test(digits) ? bigIntOf(digits) : floatText(Number(digits))) };
  }

  #entry(entries: ProtoOption[]): void {
    const isExtension = this.accept("[");
    const name = isExtension ? `(${this.name()})` : this.identifier();
    if (isExtension) this.expect("]");
    this.accept(":");
    const element = (): void => {
      entries.push({ name, value: this.#value() });
      this.accept(",");
    };
    if (this.token === "[") this.block(element, "[", "]");
    else element();
    this.accept(",");
  }

  #nested<Result>(read: () => Result): Result {
    if (++this.#depth > schemaLimits.depthMax) this.fail(`the schema nests deeper than ${schemaLimits.depthMax}`);
    const result = read();
    this.#depth--;
    return result;
  }

  #bounded(name: string): string {
    return name.length > schemaLimits.nameCharactersMax ? this.fail("a name is too long") : name;
  }

  #skipBlanks(): void {
    const text = this.#text;
    for (this.#start = this.#end; this.#start < text.length;) {
      if (text.startsWith("//", this.#start)) this.#start = text.indexOf("\n", this.#start) + 1 || text.length;
      else if (text.startsWith("/*", this.#start)) {
        const end = text.indexOf("*/", this.#start + 2);
        if (end < 0) this.fail("a comment is not closed");
        this.#start = end + 2;
      } else if (" \t\n\r\f\v\ufeff".includes(text.charAt(this.#start))) this.#start++;
      else return;
    }
  }

  #unexpected(expected: string): never {
    this.fail(`expected ${expected}, found ${this.token === "" ? "the end" : `"${brief(this.token)}"`}`);
  }
}

function bigIntOf(digits: string): bigint {
  return BigInt(/^0\d/.test(digits) ? `0o${digits}` : digits);
}

export function floatText(value: number): string {
  return String(value).replace("Infinity", "inf").replace("NaN", "nan");
}
