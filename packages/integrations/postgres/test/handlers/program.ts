// Draws the handlers that people write, as data: with concurrent branches, throws, nested transactions, late
// statements and slow queries.

import type { Random } from "@varve/sim";

export type Step =
  /** Inserts a row, or sends a record through the outbox. */
  | { readonly kind: "write" }
  | { readonly kind: "query"; readonly ms: number }
  /** Waits without the database, as for an HTTP call. */
  | { readonly kind: "timer"; readonly ms: number }
  /** Fails the first time that it runs for this record, in JavaScript or in the database. */
  | { readonly kind: "throw"; readonly record: number; readonly isSql: boolean }
  | { readonly kind: "catch"; readonly body: Steps }
  | { readonly kind: "all"; readonly branches: readonly Steps[] }
  /**
   * The library's own nested transaction, BEGIN and COMMIT, or SAVEPOINT and RELEASE. A throw rolls it back.
   * One that is abandoned always throws at its end, and the handler catches that.
   */
  | { readonly kind: "nested"; readonly style: NestingStyle; readonly isAbandoned: boolean; readonly body: Steps }
  /** A write that is not awaited. It starts at once, or after a timer. */
  | { readonly kind: "late"; readonly ms: number };
export type Steps = readonly Step[];
export type NestingStyle = "library" | "begin" | "savepoint";

/** A sink's handler, the body of `once`, or the application's own transaction with an outbox. */
export type Role = "sink" | "once" | "outbox";

export interface Program {
  readonly role: Role;
  /** Whether a sink runs the steps for all records at once, or for one after the other. */
  readonly isConcurrent: boolean;
  readonly steps: Steps;
}

/** What a handler may do in the transaction that it gets. */
export interface Repertoire {
  readonly styles: readonly NestingStyle[];
  readonly hasSqlErrors: boolean;
  /** Whether a nested transaction may overlap with statements that are not its own. */
  readonly hasOverlaps: boolean;
}

export const sinkRecords = 3;
/** A sink gives a record three attempts. */
const throwsMax = 2;
const depthMax = 3;

export function drawProgram(random: Random, repertoireOf: (role: Role) => Repertoire): Program {
  const role = random.pick<Role>(["sink", "once", "outbox"]);
  const repertoire = repertoireOf(role);
  for (;;) {
    const isConcurrent = role === "sink" && random.chance(0.4);
    const program = { role, isConcurrent, steps: drawSteps(random, role, repertoire) };
    const all = flatten(program.steps);
    const throws = all.filter(({ kind }) => kind === "throw").length;
    if (throws > throwsMax || all.length > 16 || !all.some(({ kind }) => kind === "write" || kind === "late")) continue;
    if (repertoire.hasOverlaps || !hasOverlap(program)) return program;
  }
}

function drawSteps(random: Random, role: Role, { styles, hasSqlErrors }: Repertoire): Steps {
  // Each program leaves out some kinds of step, so that the others meet more often.
  const leaves = ["write", "write", "throw", ...(["query", "timer", "late"] as const).filter(() => random.chance(0.5))];
  const blocks = (["all", "nested", "catch"] as const).filter(() => random.chance(0.6));
  const steps = (depth: number): Steps => Array.from({ length: random.integer(1, 3) }, () => step(depth));
  const step = (depth: number): Step => {
    const kind = random.pick(depth < depthMax && blocks.length > 0 && random.chance(0.6 / depth) ? blocks : leaves);
    switch (kind) {
      case "query":
      case "timer":
      case "late":
        return { kind, ms: random.pick([0, 0, 2, 10, 30]) };
      case "throw":
        return {
          kind,
          record: role === "sink" ? random.below(sinkRecords) : 0,
          isSql: hasSqlErrors && random.chance(0.25),
        };
      case "all":
        return { kind, branches: Array.from({ length: random.integer(2, 3) }, () => steps(depth + 1)) };
      case "catch":
        return { kind, body: steps(depth + 1) };
      case "nested": {
        const nested: Step = {
          kind,
          style: random.pick(styles),
          isAbandoned: random.chance(0.3),
          body: steps(depth + 1),
        };
        return random.chance(0.3) ? { kind: "catch", body: [nested] } : nested;
      }
      default:
        return { kind: "write" };
    }
  };
  return steps(1);
}

function childrenOf(step: Step): readonly Steps[] {
  return "body" in step ? [step.body] : "branches" in step ? step.branches : [];
}

export function flatten(steps: Steps): Step[] {
  return steps.flatMap((step) => [step, ...childrenOf(step).flatMap(flatten)]);
}

const has = (steps: Steps, kind: Step["kind"]) => flatten(steps).some((step) => step.kind === kind);

/** Whether a step catches an error while other branches inside it may go on. */
function leavesBranches(step: Step): boolean {
  const catches = step.kind === "catch" || (step.kind === "nested" && step.isAbandoned);
  return catches && has(step.body, "all") && has(step.body, "throw");
}

/** Whether a statement may start after the handler has returned. */
export function hasLateStatement({ steps }: Program): boolean {
  return has(steps, "late") || flatten(steps).some(leavesBranches);
}

/** Whether a nested transaction may be open while a statement runs that is not its own, or the other way round. */
export function hasOverlap(program: Program): boolean {
  const { isConcurrent, steps } = program;
  const nestsInBranch = flatten(steps).some((step) => step.kind === "all" && has([step], "nested"));
  return has(steps, "nested") && (isConcurrent || nestsInBranch || hasLateStatement(program));
}

/** Whether the program may catch a failed statement, after which PostgreSQL cannot commit. */
export function catchesSqlError({ steps }: Program): boolean {
  const fails = (body: Steps): boolean =>
    body.some((step) => (step.kind === "throw" ? step.isSql : step.kind !== "nested" && childrenOf(step).some(fails)));
  return flatten(steps).some((step) => step.kind === "catch" && fails(step.body));
}

/** The programs that are one step or one block smaller. */
export function smallerPrograms(program: Program): Program[] {
  const smaller = (steps: Steps): Steps[] =>
    steps.flatMap((step, at) => {
      const replacements: Steps[] = [[], ...childrenOf(step)];
      if ("body" in step) replacements.push(...smaller(step.body).map((body) => [{ ...step, body }]));
      if ("branches" in step)
        for (const [index, branch] of step.branches.entries())
          replacements.push(...smaller(branch).map((one) => [{ ...step, branches: step.branches.with(index, one) }]));
      return replacements.map((replacement) => steps.toSpliced(at, 1, ...replacement));
    });
  const programs = smaller(program.steps).map((steps) => ({ ...program, steps }));
  const sorted = programs.sort((a, b) => flatten(a.steps).length - flatten(b.steps).length);
  return program.isConcurrent ? [{ ...program, isConcurrent: false }, ...sorted] : sorted;
}

export function formatProgram({ role, isConcurrent, steps }: Program): string {
  const list = (body: Steps): string => body.map(one).join("; ");
  const one = (step: Step): string => {
    if (step.kind === "throw") return `${step.isSql ? "failSql" : "throw"}Once(record ${step.record})`;
    if (step.kind === "all") return `all(${step.branches.map((branch) => `{ ${list(branch)} }`).join(", ")})`;
    if (step.kind === "catch") return `catch { ${list(step.body)} }`;
    if (step.kind === "nested")
      return `nested:${step.style}${step.isAbandoned ? ":abandoned" : ""} { ${list(step.body)} }`;
    return "ms" in step ? `${step.kind}(${step.ms} ms)` : step.kind;
  };
  return `${role}${isConcurrent ? ", all records at once" : ""}: ${list(steps)}`;
}
