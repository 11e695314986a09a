// Compiles the Deny statements of an AWS resource policy. Allow statements are skipped: only ACLs grant access.

import { wildcard } from "@varve/model";
import { quoted } from "../errors.ts";
import { accountId } from "../queues/names.ts";
import { iamActions } from "./iam-actions.ts";

/** The request that a policy's statement is matched against. The regions and accounts of ARNs do not count. */
export interface PolicyRequest {
  /** The action's IAM name, as in `sqs:SendMessage`. */
  readonly action: string;
  readonly resourceArn: string;
  /** The ARN of the caller, or for a copy of an SNS message of the subscription's owner. */
  readonly userArn: string;
  /** The topic's ARN, if SNS delivers a copy. */
  readonly sourceArn?: string | undefined;
  readonly isSecure: boolean;
}

type Test = (request: PolicyRequest) => boolean;
type Fields = Readonly<Record<string, unknown>>;

export interface Denies {
  /** One test for each Deny statement that Varve can evaluate. */
  readonly tests: readonly Test[];
  /** Describes what Varve cannot evaluate in the first unsupported Deny statement, if there is one. */
  readonly unsupported: string | undefined;
}

class UnsupportedError extends Error {}

const conditionKeys = new Map<string, (request: PolicyRequest) => string | undefined>([
  ["aws:securetransport", ({ isSecure }) => String(isSecure)],
  ["aws:principalarn", ({ userArn }) => userArn],
  ["aws:sourcearn", ({ sourceArn }) => sourceArn],
]);

/**
 * Compiles the Deny statements of an AWS policy.
 * @param policy the text of a JSON object.
 */
export function compileDenies(policy: string): Denies {
  const tests: Test[] = [];
  let unsupported: string | undefined;
  for (const statement of [JSON.parse(policy)?.Statement].flat()) {
    if (typeof statement?.Effect !== "string" || statement.Effect.toLowerCase() !== "deny") continue;
    try {
      tests.push(compileStatement(statement));
    } catch (error) {
      if (!(error instanceof UnsupportedError)) throw error;
      unsupported ??= error.message;
    }
  }
  return { tests, unsupported };
}

function compileStatement(statement: Fields): Test {
  const unknown = Object.keys(statement).find(
    (name) => !/^(Sid|Effect|Condition|(Not)?(Principal|Action|Resource))$/.test(name),
  );
  if (unknown !== undefined) throw new UnsupportedError(`the element ${quoted(unknown)}`);
  const tests = [
    element(statement, "Principal", principalTest),
    element(statement, "Action", actionTest),
    element("NotResource" in statement ? statement : { Resource: "*", ...statement }, "Resource", resourceTest),
    ...entriesOf(statement.Condition ?? {}).flatMap(([operator, keys]) =>
      entriesOf(keys).map(([key, values]) => conditionTest(operator, key, textsOf(values))),
    ),
  ];
  return (request) => tests.every((test) => test(request));
}

/** Compiles an element such as `Action`, or its negation `NotAction`. */
function element(statement: Fields, name: string, compile: (value: unknown) => Test): Test {
  const isNegated = `Not${name}` in statement;
  if (isNegated === name in statement) throw new UnsupportedError(`both or neither of ${name} and Not${name}`);
  const test = compile(statement[isNegated ? `Not${name}` : name]);
  return (request) => test(request) !== isNegated;
}

/**
 * Compiles a statement's actions. A misspelled action is not accepted, since it would deny nothing. A batch has no
 * action of its own, but may stand beside its single one.
 */
function actionTest(value: unknown): Test {
  const patterns = textsOf(value).map((text) => text.toLowerCase());
  const matches = anyPattern(patterns);
  for (const pattern of patterns) {
    const isCoveredBatch = pattern.endsWith("batch") && matches(pattern.slice(0, -"batch".length));
    if (!isCoveredBatch && !iamActions.some(anyPattern([pattern])))
      throw new UnsupportedError(`the unknown action ${quoted(pattern)}`);
  }
  return ({ action }) => matches(action.toLowerCase());
}

function resourceTest(value: unknown): Test {
  const patterns = textsOf(value);
  const other = patterns.find((pattern) => !/^(\*|arn:)/.test(pattern));
  if (other !== undefined) throw new UnsupportedError(`the resource ${quoted(other)} in place of an ARN`);
  const matches = anyPattern(patterns);
  return ({ resourceArn }) => matches(resourceArn);
}

function principalTest(value: unknown): Test {
  if (value === "*") return () => true;
  const tests = entriesOf(value).flatMap(([kind, names]) =>
    textsOf(names).map((name): Test => {
      if (kind === "Service") return ({ sourceArn }) => name === "sns.amazonaws.com" && sourceArn !== undefined;
      if (kind === "AWS" && name === "*") return () => true;
      const user = canonical(name);
      if (kind === "AWS" && /^arn:aws:iam:::user\/[^*/]+$/.test(user))
        return ({ userArn }) => canonical(userArn) === user;
      throw new UnsupportedError(`the principal ${quoted(name)}`);
    }),
  );
  return (request) => tests.some((test) => test(request));
}

function conditionTest(operator: string, key: string, values: readonly string[]): Test {
  const read = conditionKeys.get(key.toLowerCase());
  if (read === undefined || !/^(Bool|(Arn|String)(Not)?(Equals|Like))(IfExists)?$/.test(operator))
    throw new UnsupportedError(`the condition ${quoted(operator)} on ${quoted(key)}`);
  const exact = values.map((value) => (operator.startsWith("Bool") ? value.toLowerCase() : canonical(value)));
  const matches = /Arn|Like/.test(operator) ? anyPattern(values) : (text: string) => exact.includes(canonical(text));
  const isNegated = operator.includes("Not");
  // Accounts do not count, so a deny of one whole other account would deny every local caller.
  const account = values.map(wholeAccountOf).find((id) => id !== undefined && id !== accountId);
  if (account !== undefined && !isNegated) throw new UnsupportedError(`a condition on the account ${account}`);
  return (request) => {
    const text = read(request);
    return text === undefined ? isNegated || operator.endsWith("IfExists") : matches(text) !== isNegated;
  };
}

/** Returns the AWS account id in an ARN pattern, if the pattern covers all of that account's users or topics. */
const wholeAccountOf = (pattern: string): string | undefined => /:(\d{12}):(user\/)?\*$/.exec(pattern)?.[1];

function anyPattern(patterns: readonly string[]): (text: string) => boolean {
  const tests = patterns.map((pattern) => wildcard(canonical(pattern)));
  return (text) => tests.some((test) => test(canonical(text)));
}

/** Removes an ARN's region and account, also if a final `*` covers the rest. Other text is unchanged. */
const canonical = (text: string): string =>
  text.replace(/^arn:[^:]*:([^:]*):(?:[^:]*:[^:]*:|.*(?=\*$))/, "arn:aws:$1:::");

function textsOf(value: unknown): string[] {
  return [value].flat().map((item) => {
    if (typeof item === "object") throw new UnsupportedError("a value that is not text");
    const text = String(item);
    if (/\?|\$\{/.test(text)) throw new UnsupportedError(`the variable or question mark in ${quoted(text)}`);
    return text;
  });
}

function entriesOf(value: unknown): [string, unknown][] {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return Object.entries(value);
  throw new UnsupportedError("a Principal or Condition that is not an object");
}
