// Keeps production code deterministic: outside the listed directories, it must use ports instead of
// Node built-ins, clocks, randomness, `process` and `console`.

import { type Source, sourceOf, type Token } from "./source.ts";
import { partOf, type Rule, sources } from "./tree.ts";

/** Tests, benchmarks and scripts are exempt too. */
const exemptDirectories = [
  "packages/base/runtime/src/any-signal.ts",
  "packages/base/runtime/src/node/",
  "packages/transports/security/src/node/",
  "packages/transports/grpc/src/node/",
  "packages/gateways/http/src/",
  "packages/gateways/console/src/",
  "packages/integrations/",
  "packages/server/src/",
  "packages/cli/src/",
  "packages/replay/src/node/",
  "packages/tools/local-cluster/src/",
  "packages/tools/testing/src/",
];

const portOf = {
  time: "take a Clock (runtime/src/clock.ts)",
  randomness: "take an Entropy (runtime/src/entropy.ts)",
  bytes: "use Uint8Array and DataView",
  process: "take the value as an argument; what belongs to a process lives in server or cli",
  log: "take a Logger (runtime/src/logger.ts)",
  order: "compare code units, so that every machine and seed sorts alike",
} as const;

/** Forbidden globals, with the advice to print. */
const globals: Readonly<Record<string, string>> = {
  Date: portOf.time,
  performance: portOf.time,
  setTimeout: portOf.time,
  setInterval: portOf.time,
  setImmediate: portOf.time,
  clearTimeout: portOf.time,
  clearInterval: portOf.time,
  clearImmediate: portOf.time,
  queueMicrotask: portOf.time,
  Temporal: portOf.time,
  crypto: portOf.randomness,
  Buffer: portOf.bytes,
  process: portOf.process,
  globalThis: portOf.process,
  console: portOf.log,
  WeakRef: "dispose explicitly; garbage collection is not deterministic",
  FinalizationRegistry: "dispose explicitly; garbage collection is not deterministic",
  Intl: portOf.order,
};

/** Forbidden members of allowed globals. */
const members: Readonly<Record<string, string>> = {
  "Math.random": portOf.randomness,
  "AbortSignal.any": "call anySignal, which does not leak on Node 20",
  "AbortSignal.timeout": portOf.time,
  "Atomics.wait": portOf.time,
};

/** The methods of a `Date` that depend on the machine's time zone. */
const localTimeMethods = [
  ...["FullYear", "Month", "Date", "Hours", "Minutes"].flatMap((part) => [`get${part}`, `set${part}`]),
  ...["getDay", "getTimezoneOffset", "toDateString", "toTimeString", "toLocaleDateString", "toLocaleTimeString"],
];

const methods: Readonly<Record<string, string>> = {
  localeCompare: portOf.order,
  toLocaleString: portOf.order,
  ...Object.fromEntries(localTimeMethods.map((name) => [name, "use UTC, so that every machine agrees"])),
};

function isMember(tokens: readonly Token[], at: number): boolean {
  return tokens[at - 1]?.text === "." || tokens[at - 1]?.text === "?.";
}

/** Detects a local name that matches a global, as in `{ process: 1 }` or `process(batch)`. */
function isOwnName(tokens: readonly Token[], at: number): boolean {
  const next = tokens[at + 1]?.text;
  if (next === ":" || (next === "?" && tokens[at + 2]?.text === ":")) return true;
  return tokens[at]!.text === "process" && next === "(";
}

/** Detects `Date.UTC` and `new Date(value)`, which do not read the clock. */
function isCalendarUse(tokens: readonly Token[], at: number): boolean {
  const [before, name, next, second] = [-1, 0, 1, 2].map((step) => tokens[at + step]?.text);
  if (name !== "Date") return false;
  return next === "." ? second === "UTC" : before === "new" && next === "(" && second !== ")" && second !== "...";
}

interface Finding {
  readonly line: number;
  readonly what: string;
  readonly instead: string;
}

function findings(source: Source): readonly Finding[] {
  const found: Finding[] = [];
  for (const { specifier, line } of source.imports) {
    if (specifier.startsWith("node:")) found.push({ line, what: `"${specifier}"`, instead: "take a port of runtime" });
  }
  source.tokens.forEach((token, at) => {
    if (token.kind !== "word") return;
    if (isMember(source.tokens, at)) {
      const member = `${source.tokens[at - 2]?.text}.${token.text}`;
      const instead = members[member] ?? (Object.hasOwn(methods, token.text) ? methods[token.text] : undefined);
      if (instead !== undefined) found.push({ line: token.line, what: member, instead });
    } else if (
      Object.hasOwn(globals, token.text) &&
      !isOwnName(source.tokens, at) &&
      !isCalendarUse(source.tokens, at)
    ) {
      found.push({ line: token.line, what: token.text, instead: globals[token.text]! });
    }
  });
  return found;
}

export const portsOnly: Rule = (tree) =>
  sources(tree)
    .filter((path) => partOf(path) === "src" && !exemptDirectories.some((directory) => path.startsWith(directory)))
    .flatMap((path) =>
      findings(sourceOf(tree.read(path))).map(
        ({ line, what, instead }) => `${path}:${line}: ${what} bypasses the ports: ${instead}`,
      ),
    );
