// The schema of a flag. Parsing, environment variables, help and docs/reference/cli.md derive from it.

import { type Property, parseValue } from "@varve/model";

export type Flag = {
  /** Help text: capitalized, with no full stop. */
  readonly about: string;
  readonly short?: string;
  /**
   * The server setting that this flag sets, if any. The config loader then handles its variable, default and
   * validation.
   */
  readonly setting?: string;
  /** Whether the value is a path, in which `~` and variables are expanded. */
  readonly isPath?: boolean;
  /** The value is a comma-separated list, and repeating the flag extends it. */
  readonly isList?: boolean;
  /**
   * Whether this is a connection flag, which the help lists apart. Its environment variable has no command prefix,
   * and is ignored if empty.
   */
  readonly isConnection?: boolean;
} & (
  | { readonly kind: "switch" }
  /** A flag with a text value. `many` collects repeated flags into a list. `value` is the placeholder in the help. */
  | { readonly kind: "text"; readonly value: string; readonly many?: boolean; readonly default?: string }
  | { readonly kind: "choice"; readonly choices: readonly string[]; readonly default?: string }
  | {
      readonly kind: "count" | "ms" | "bytes";
      readonly value: string;
      readonly min: number;
      readonly max: number;
      readonly default?: number;
      /** Whether the value is a rate, and so may end in `/s`. */
      readonly isRate?: boolean;
    }
);

export type FlagTable = Readonly<Record<string, Flag>>;

type ValueOf<F extends Flag> = F extends { kind: "switch" }
  ? boolean
  : F extends { many: true }
    ? readonly string[]
    : F extends { kind: "text" }
      ? string
      : F extends { choices: readonly (infer C)[] }
        ? C
        : number;

type AlwaysDefined = { kind: "switch" } | { many: true } | { default: string | number };

/** The parsed values of a command's flags. An omitted flag without a default is undefined. */
export type FlagValues<T extends FlagTable> = {
  readonly [K in keyof T]: T[K] extends AlwaysDefined ? ValueOf<T[K]> : ValueOf<T[K]> | undefined;
};

/** A flag's unparsed value: `true` for a switch, otherwise one or more strings. */
export type RawValue = string | true | readonly string[];

/**
 * Parses a flag's value, or returns an error message.
 * @param source names the flag in messages: `--timeout` or `VARVE_TIMEOUT`.
 */
export function parseFlag(source: string, flag: Flag, raw: RawValue): { value: unknown } | { problem: string } {
  if (flag.kind === "switch") {
    if (raw === true) return { value: true };
    return parseValue(source, { type: "boolean", default: false, about: "", restart: false }, String(raw));
  }
  if (flag.kind === "text" && flag.many === true) return { value: typeof raw === "object" ? raw : [String(raw)] };
  const text = String(raw);
  if (flag.kind === "text") return { value: text };
  return parseValue(source, propertyOf(flag), flag.kind !== "choice" && flag.isRate ? text.replace(/\/s$/, "") : text);
}

function propertyOf(flag: Flag & { kind: "choice" | "count" | "ms" | "bytes" }): Property {
  const common = { about: flag.about, restart: false };
  if (flag.kind === "choice") return { ...common, type: "choice", choices: flag.choices, default: flag.choices[0]! };
  return { ...common, type: flag.kind, min: flag.min, max: flag.max, default: flag.min };
}

export function defaultOf(flag: Flag): unknown {
  if (flag.kind === "switch") return false;
  if (flag.kind === "text" && flag.many === true) return [];
  return flag.default;
}

/** The flag as the help shows it: `-p, --partition <n>`. */
export function usageOf(name: string, flag: Flag): string {
  const value =
    flag.kind === "switch" ? "" : flag.kind === "choice" ? ` <${flag.choices.join("|")}>` : ` <${flag.value}>`;
  return `${flag.short === undefined ? "" : `-${flag.short}, `}--${name}${value}`;
}

/** Builds an environment variable name, such as `VARVE_PRODUCE_ACKS`. */
export function variableOf(...words: readonly string[]): string {
  return `VARVE_${words.join("_").toUpperCase().replaceAll("-", "_")}`;
}
