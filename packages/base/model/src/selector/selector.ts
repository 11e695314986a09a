// Compiles a message selector (Jakarta Messaging 3.1, section 3.8.1) to a test of a record's headers.

import { amqpHeaders } from "../amqp-headers.ts";
import { messageHeaders } from "../subjects.ts";
import { compileLike } from "./like.ts";
import { and, calculate, compare, not, or, truthOf, type Value } from "./operators.ts";
import { invalidSelector, type Token, tokensOf } from "./tokens.ts";

/** Returns the text of a record's last header with this name, or null if it has none. */
export type HeaderLookup = (name: string) => string | null;

export const selectorLengthMax = 2_048;
export const selectorDepthMax = 32;

interface Expression {
  /** The expression's static type. A header has "any", since only the operator that uses it decides its type. */
  readonly type: "truth" | "number" | "text" | "any";
  evaluate(header: HeaderLookup): Value;
}

const jmsFields = new Map<string, Expression["evaluate"]>([
  ["JMSCorrelationID", (header) => header(messageHeaders.correlationId)],
  ["JMSDeliveryMode", (header) => (isPersistent(header) ? "PERSISTENT" : "NON_PERSISTENT")],
  ["JMSExpiration", (header) => header(messageHeaders.expiresAt) ?? 0n],
  ["JMSMessageID", (header) => header(amqpHeaders.messageId)],
  ["JMSPriority", (header) => header(amqpHeaders.priority) ?? 4n],
  ["JMSTimestamp", (header) => header(amqpHeaders.timestampMs) ?? 0n],
  ["JMSType", (header) => header(amqpHeaders.type)],
  ["JMSXGroupID", (header) => header(amqpHeaders.groupId)],
  ["JMSXUserID", (header) => header(amqpHeaders.userId)],
]);

/**
 * Whether a record counts as a persistent AMQP message. A record from a non-AMQP producer has no routing key, and
 * always does.
 */
function isPersistent(header: HeaderLookup): boolean {
  return header(amqpHeaders.deliveryMode) === "2" || header(amqpHeaders.routingKey) === null;
}

/**
 * Compiles a JMS message selector into a test of a record's headers. An empty selector accepts everything.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function compileSelector(selector: string): (header: HeaderLookup) => boolean {
  if (selector.length > selectorLengthMax) throw invalidSelector(`it exceeds ${selectorLengthMax} characters`);
  const tokens = tokensOf(selector);
  if (tokens.length === 0) return () => true;
  const { evaluate } = new Parser(tokens).whole();
  return (header) => truthOf(evaluate(header)) === true;
}

/** Parses a message selector by recursive descent, from the lowest precedence to the highest. */
class Parser {
  readonly #tokens: readonly Token[];
  #at = 0;
  #depth = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  whole(): Expression {
    const expression = this.#or();
    if (this.#at < this.#tokens.length) throw this.#expected("an operator");
    return typed("truth", expression);
  }

  #or(): Expression {
    return this.#chain(
      "truth",
      ["OR"],
      () => this.#and(),
      (_, left, right) => or(left, right),
    );
  }

  #and(): Expression {
    return this.#chain(
      "truth",
      ["AND"],
      () => this.#not(),
      (_, left, right) => and(left, right),
    );
  }

  #not(): Expression {
    return this.#take("NOT")
      ? negated(
          typed(
            "truth",
            this.#nested(() => this.#not()),
          ),
        )
      : this.#condition();
  }

  #condition(): Expression {
    const left = this.#sum();
    const operator = this.#take("=", "<>", "<", "<=", ">", ">=");
    if (operator !== undefined) return comparison(operator, left, this.#sum());
    const isNullTest = this.#take("IS") !== undefined;
    const isNegated = this.#take("NOT") !== undefined;
    const test = isNullTest ? this.#nullTest(left) : this.#keywordTest(left);
    if (test === undefined && isNegated) throw this.#expected("BETWEEN, IN or LIKE");
    return isNegated ? negated(test!) : (test ?? left);
  }

  #nullTest({ evaluate }: Expression): Expression {
    this.#expect("NULL");
    return { type: "truth", evaluate: (header) => evaluate(header) === null };
  }

  #keywordTest(left: Expression): Expression | undefined {
    if (this.#take("BETWEEN")) {
      const low = comparison(">=", left, this.#sum());
      this.#expect("AND");
      const high = comparison("<=", left, this.#sum());
      return { type: "truth", evaluate: (header) => and(low.evaluate(header), high.evaluate(header)) };
    }
    if (this.#take("IN")) {
      this.#expect("(");
      const options = new Set<string>();
      do options.add(this.#string());
      while (this.#take(","));
      this.#expect(")");
      return textTest(left, (text) => options.has(text));
    }
    if (!this.#take("LIKE")) return undefined;
    const pattern = this.#string();
    const escapeCharacter = this.#take("ESCAPE") && this.#string();
    if (escapeCharacter !== undefined && escapeCharacter.length !== 1)
      throw invalidSelector("ESCAPE takes one character");
    return textTest(left, compileLike(pattern, escapeCharacter));
  }

  #sum(): Expression {
    return this.#chain("number", ["+", "-"], () => this.#product(), calculate);
  }

  #product(): Expression {
    return this.#chain("number", ["*", "/", "%"], () => this.#operand(), calculate);
  }

  #operand(): Expression {
    const sign = this.#take("+", "-");
    if (sign !== undefined) {
      const { evaluate } = typed(
        "number",
        this.#nested(() => this.#operand()),
      );
      return { type: "number", evaluate: (header) => calculate(sign, 0n, evaluate(header)) };
    }
    if (this.#take("(")) {
      const inner = this.#nested(() => this.#or());
      this.#expect(")");
      return inner;
    }
    const token = this.#tokens[this.#at];
    if (token === undefined || token.kind === "symbol") throw this.#expected("a name or a value");
    this.#at += 1;
    if (token.kind === "name")
      return { type: "any", evaluate: jmsFields.get(token.text) ?? ((header) => header(token.text)) };
    const { value } = token;
    const type = typeof value === "string" ? "text" : typeof value === "boolean" ? "truth" : "number";
    return { type, evaluate: () => value };
  }

  #chain(
    type: "truth" | "number",
    operators: readonly string[],
    operand: () => Expression,
    combine: (operator: string, left: Value, right: Value) => Value,
  ): Expression {
    const first = operand();
    const rest: [operator: string, right: Expression][] = [];
    for (let operator = this.#take(...operators); operator !== undefined; operator = this.#take(...operators))
      rest.push([operator, typed(type, operand())]);
    if (rest.length === 0) return first;
    const start = typed(type, first).evaluate;
    return {
      type,
      evaluate: (header) =>
        rest.reduce((left, [operator, right]) => combine(operator, left, right.evaluate(header)), start(header)),
    };
  }

  #nested(parse: () => Expression): Expression {
    if (++this.#depth > selectorDepthMax) throw invalidSelector(`it is nested more than ${selectorDepthMax} deep`);
    const expression = parse();
    this.#depth -= 1;
    return expression;
  }

  #string(): string {
    const token = this.#tokens[this.#at];
    if (token?.kind !== "literal" || typeof token.value !== "string") throw this.#expected("a string in single quotes");
    this.#at += 1;
    return token.value;
  }

  #take(...symbols: readonly string[]): string | undefined {
    const token = this.#tokens[this.#at];
    if (token?.kind !== "symbol" || !symbols.includes(token.text)) return undefined;
    this.#at += 1;
    return token.text;
  }

  #expect(symbol: string): void {
    if (!this.#take(symbol)) throw this.#expected(symbol);
  }

  #expected(what: string): Error {
    const found = this.#tokens[this.#at]?.text.slice(0, 40);
    return invalidSelector(`expected ${what}, not ${found === undefined ? "the end" : JSON.stringify(found)}`);
  }
}

const typeNames = { truth: "a condition", number: "a number", text: "a string" };

function typed(type: keyof typeof typeNames, expression: Expression): Expression {
  if (expression.type === type || expression.type === "any") return expression;
  throw invalidSelector(`expected ${typeNames[type]}, not ${typeNames[expression.type]}`);
}

function negated({ evaluate }: Expression): Expression {
  return { type: "truth", evaluate: (header) => not(evaluate(header)) };
}

function comparison(operator: string, left: Expression, right: Expression): Expression {
  if (operator !== "=" && operator !== "<>") for (const operand of [left, right]) typed("number", operand);
  return { type: "truth", evaluate: (header) => compare(operator, left.evaluate(header), right.evaluate(header)) };
}

function textTest(operand: Expression, test: (text: string) => boolean): Expression {
  const { evaluate } = typed("text", operand);
  return {
    type: "truth",
    evaluate: (header) => {
      const value = evaluate(header);
      return value === null ? null : test(String(value));
    },
  };
}
