// Decides whether one JSON Schema accepts the documents of another. Like Confluent's check it compares keywords, and
// ignores `format` and whether the branches of a `oneOf` overlap.

import type { Incompatibility } from "@varve/api";
import { isJsonArray, type JsonObject, ownValue, sortedJson } from "../json-text.ts";
import { Budget, brief, invalidSchema, schemaLimits } from "../limits.ts";
import { compareConstraints, declaredKinds, enumOf, type ValueKind } from "./constraints.ts";
import { compareArrays, compareObjects, mapOf, namesOf, type PairContext } from "./content.ts";
import type { JsonSchema, JsonSchemaNode } from "./json-schema-node.ts";
import { Patterns } from "./patterns.ts";
import { Sameness } from "./sameness.ts";
import {
  anything,
  type Conditional,
  type Conjunction,
  type Keywords,
  nothing,
  type Term,
  Terms,
  type Union,
} from "./terms.ts";

type Problems = readonly Incompatibility[];
/** The constraints that all values of the writer's schema are known to satisfy. */
type Known = Term | Conjunction;

/** The deepest nesting of subschema comparisons, which follow references. The limit prevents a stack overflow. */
const nestingMax = 2 * schemaLimits.depthMax;
/** The kinds of incompatibility that Confluent's compatibility policy LENIENT allows. */
const lenientRules: readonly string[] = [
  "ADDITIONAL_PROPERTIES_NARROWED",
  "ADDITIONAL_PROPERTIES_REMOVED",
  "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
  "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
  "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
];

export function compareJsonSchemas(reader: JsonSchema, writer: JsonSchema, isLenient: boolean): Problems {
  const comparison = new Comparison(new Map([...reader.targets, ...writer.targets]), isLenient ? lenientRules : []);
  return comparison.check(reader.root, writer.root, "#").map((problem) => ({ ...problem, path: brief(problem.path) }));
}

class Comparison {
  readonly #allowedRules: readonly string[];
  readonly #budget = new Budget();
  readonly #patterns = new Patterns(this.#budget);
  readonly #sameness: Sameness;
  readonly #terms: Terms;
  /**
   * Caches comparison results, by the reader's and then the writer's constraint. A pair that is still being
   * compared counts as compatible, which ends recursion.
   */
  readonly #results = new Map<Term, Map<Known, Problems | "open" | "assumed">>();
  /** The pairs of reader and writer constraints that were found compatible, in order. */
  readonly #successes: [results: Map<Known, unknown>, writer: Known][] = [];
  #nesting = 0;

  constructor(targets: JsonSchema["targets"], allowedRules: readonly string[]) {
    this.#allowedRules = allowedRules;
    this.#sameness = new Sameness(targets, this.#budget);
    this.#terms = new Terms(targets, this.#budget);
  }

  check(reader: JsonSchemaNode, writer: JsonSchemaNode, path: string): Problems {
    if (reader === true || this.#sameness.isSame(reader, writer)) return [];
    return this.#satisfy(this.#terms.of(reader).terms, this.#terms.of(writer), path);
  }

  /**
   * Checks that each of the reader's constraints follows from the writer's. A failure is explained by the writer's
   * constraint at the same index.
   */
  #satisfy(needed: readonly Term[], known: Known, path: string): Problems {
    const terms = termsOf(known);
    const problems = new Set<Incompatibility>();
    for (const [index, term] of needed.entries()) {
      const found = this.#compare(term, terms[index] ?? (terms[0] as Term), path);
      if (found.length > 0 && (terms.length === 1 || this.#compare(term, known, path).length > 0))
        addAll(problems, found);
    }
    return [...problems];
  }

  #accepts(reader: JsonSchemaNode, writer: Known, path: string): boolean {
    return this.#satisfy(this.#terms.of(reader).terms, writer, path).length === 0;
  }

  #compare(reader: Term, writer: Known, path: string): Problems {
    this.#budget.spend(2);
    if (reader === anything || writer === nothing) return [];
    const results = this.#results.get(reader) ?? new Map<Known, Problems | "open" | "assumed">();
    const earlier = results.get(writer);
    if (typeof earlier === "object") return earlier;
    this.#results.set(reader, results.set(writer, earlier === undefined ? "open" : "assumed"));
    if (earlier !== undefined) return [];
    if (++this.#nesting > nestingMax) throw invalidSchema(`the schema's references nest deeper than ${nestingMax}`);
    this.#budget.spend(40);
    const successesBefore = this.#successes.length;
    const problems = this.#compareOnce(reader, writer, path);
    this.#nesting--;
    if (problems.length === 0) this.#successes.push([results, writer]);
    // What passed since may rest on the assumption that has just proved wrong.
    else if (results.get(writer) === "assumed")
      for (const [others, term] of this.#successes.splice(successesBefore)) others.delete(term);
    results.set(writer, problems);
    return problems;
  }

  #compareOnce(reader: Term, writer: Known, path: string): Problems {
    if (writer.form === "allOf") {
      if (writer.terms.some((term) => this.#compare(reader, term, path).length === 0)) return [];
      // A branch or an outcome may need several of the writer's terms at once.
      if (reader.form === "if") return this.#compareConditional(reader, writer, path);
      if (reader.form !== "keywords" && reader.branches.some((branch) => this.#accepts(branch, writer, path)))
        return [];
      return this.#compare(reader, writer.terms[0] as Term, path);
    }
    if (writer.form === "anyOf" || writer.form === "oneOf") return this.#compareWithUnion(reader, writer, path);
    if (reader.form === "if") return this.#compareConditional(reader, writer, path);
    if (writer.form !== "keywords") return this.#compare(reader, anything, path);
    if (reader.form === "keywords") return this.#compareKeywords(reader.node, writer, path);
    return this.#compareBranches(reader, writer, path);
  }

  #compareWithUnion(reader: Term, writer: Union, path: string): Problems {
    const own = "branches" in reader ? reader.branches : [];
    const problems = new Set<Incompatibility>();
    if (reader.form === "oneOf" && writer.form === "anyOf" && own.length > 1) {
      problems.add({ rule: "COMBINED_TYPE_CHANGED", path, message: "the reader's oneOf is narrower than anyOf" });
    } else {
      // Branches mostly keep their order, so the search for an unchanged one starts after the last that was found.
      let next = 0;
      for (const branch of writer.branches) {
        let step = 0;
        while (step < own.length && !this.#sameness.isSame(own[(next + step) % own.length] ?? false, branch)) step++;
        if (step < own.length) next += step + 1;
        else addAll(problems, this.#satisfy([reader], this.#terms.of(branch), path));
      }
    }
    return problems.size === 0 || own.some((branch) => this.#accepts(branch, writer, path)) ? [] : [...problems];
  }

  #compareBranches(reader: Union, writer: Keywords, path: string): Problems {
    const attempts: Problems[] = [];
    for (const branch of reader.branches) {
      const problems = this.#satisfy(this.#terms.of(branch).terms, writer, path);
      if (problems.length === 0) return [];
      attempts.push(problems);
    }
    if (writer.kinds.length > 1) {
      const isCovered = (kind: ValueKind) => this.#compare(reader, { ...writer, kinds: [kind] }, path).length === 0;
      if (writer.kinds.every(isCovered)) return [];
    }
    // The only branch of the right type says best what is wrong.
    const near = attempts.filter((problems) => problems[0]?.path !== `${path}/type`);
    const message = `no branch of the reader's ${reader.form} accepts the writer's ${writer.kinds.join(", ")}`;
    return near.length === 1 ? (near[0] as Problems) : [{ rule: "SUM_TYPE_NARROWED", path, message }];
  }

  #compareConditional({ condition, outcomes }: Conditional, writer: Known, path: string): Problems {
    const [then, otherwise] = outcomes;
    if (writer.form === "if") {
      if (!this.#sameness.isSame(condition, writer.condition))
        return [{ rule: "CONDITION_CHANGED", path: `${path}/if`, message: "the writer has another condition" }];
      const [thenWritten, otherwiseWritten] = writer.outcomes;
      return [
        ...this.check(then, thenWritten, `${path}/then`),
        ...this.check(otherwise, otherwiseWritten, `${path}/else`),
      ];
    }
    const isNeverMet = (term: Term): boolean => termsOf(writer).some((known) => this.#excludes(term, known));
    const meetsThen = this.#terms.of(condition).terms.some(isNeverMet) || this.#accepts(then, writer, path);
    if (meetsThen && (this.#accepts(otherwise, writer, path) || this.#accepts(condition, writer, path))) return [];
    return [{ rule: "CONDITION_ADDED", path: `${path}/if`, message: "only the reader has this condition" }];
  }

  /**
   * Whether no value satisfies both the subschema `condition` and the writer schema's constraint, as when the
   * condition tests for a new property, or a new value of a discriminator property.
   */
  #excludes(condition: Term, writer: Term, isNested = false): boolean {
    this.#budget.spend(4);
    if (condition.form !== "keywords" || writer.form !== "keywords") return false;
    const shared = condition.kinds.filter((kind) => writer.kinds.includes(kind));
    if (shared.length === 0) return true;
    const [tested, written] = [enumOf(condition.node), enumOf(writer.node)];
    if (tested !== undefined && written !== undefined) {
      const texts = [...tested, ...written].map(sortedJson);
      this.#budget.spend(texts.reduce((sum, text) => sum + 2 + (text.length >> 2), 0));
      return new Set(texts).size === texts.length;
    }
    if (isNested || shared.some((kind) => kind !== "object")) return false;
    const propertyOf = ({ node }: Keywords, name: string): readonly Term[] => {
      const rest = Object.keys(mapOf(node.patternProperties)).length === 0 ? node.additionalProperties : true;
      return this.#terms.of((ownValue(mapOf(node.properties), name) ?? rest ?? true) as JsonSchemaNode).terms;
    };
    return [...namesOf(condition.node.required), ...namesOf(writer.node.required)].some((name) =>
      propertyOf(condition, name).some((one) => propertyOf(writer, name).some((it) => this.#excludes(one, it, true))),
    );
  }

  #compareKeywords(reader: JsonObject, { node: writer, kinds }: Keywords, path: string): Problems {
    const problems = new Set<Incompatibility>();
    const context: PairContext = {
      budget: this.#budget,
      patterns: this.#patterns,
      check: (read, written, below) => this.check(read, written, `${path}/${brief(below)}`),
      descend: (read, written, below) => addAll(problems, context.check(read, written, below)),
      report: (rule, below, message) => {
        if (!this.#allowedRules.includes(rule)) addAll(problems, [{ rule, path: `${path}/${brief(below)}`, message }]);
      },
    };
    this.#budget.spend(isJsonArray(reader.type) ? reader.type.length : 0);
    compareConstraints(reader, writer, kinds, this.#budget, context.report);
    const accepted = declaredKinds(reader).filter((kind) => kinds.includes(kind));
    if (accepted.includes("object")) compareObjects(reader, writer, context);
    if (accepted.includes("array")) compareArrays(reader, writer, context);
    const [excluded, neverWritten] = [reader.not ?? false, writer.not ?? false] as [JsonSchemaNode, JsonSchemaNode];
    if (context.check(neverWritten, excluded, "not").length > 0)
      context.report("NOT_TYPE_EXTENDED", "not", "the reader excludes more than the writer");
    return [...problems];
  }
}

function termsOf(known: Known): readonly Term[] {
  return known.form === "allOf" ? known.terms : [known];
}

function addAll(problems: Set<Incompatibility>, found: Problems): void {
  for (const problem of found) if (problems.size < schemaLimits.incompatibilitiesMax) problems.add(problem);
}
