// The schema of a setting. Its type, parser, help text and reference entry derive from it.

import { parseDuration, parseSize } from "./units.ts";

interface Common {
  /** Description shown in help and in the reference page. */
  readonly about: string;
  /** Whether a change needs a restart of the process. */
  readonly restart: boolean;
}

export type Property = Common &
  (
    | {
        readonly type: "bytes" | "ms" | "count" | "ratio";
        readonly default: number;
        readonly min: number;
        readonly max: number;
      }
    | { readonly type: "text"; readonly default: string }
    | { readonly type: "boolean"; readonly default: boolean }
    | { readonly type: "choice"; readonly choices: readonly string[]; readonly default: string }
    | { readonly type: "list"; readonly choices?: readonly string[]; readonly default: readonly string[] }
  );

export type Table = Readonly<Record<string, Property>>;

type ValueOf<P extends Property> = P extends { type: "choice"; choices: readonly (infer C)[] }
  ? C
  : P extends { type: "list"; choices: readonly (infer C)[] }
    ? readonly C[]
    : P extends { type: "list" }
      ? readonly string[]
      : P extends { type: "text" }
        ? string
        : P extends { type: "boolean" }
          ? boolean
          : number;

/** The parsed values of a table of settings, each typed according to its definition. */
export type Values<T extends Table> = { readonly [K in keyof T]: ValueOf<T[K]> };

/** Returns the default value of every setting in the table. */
export function defaults<T extends Table>(table: T): Values<T> {
  return Object.fromEntries(Object.entries(table).map(([key, property]) => [key, property.default])) as Values<T>;
}

const quantities = {
  bytes: { parse: parseSize, forms: "a whole number of bytes or a size such as 64KiB, 1.5GiB or 1GB" },
  ms: { parse: parseDuration, forms: "a whole number of milliseconds or a duration such as 30s, 1h30m or 7d" },
  count: { parse: () => undefined, forms: "a whole number" },
};

/** Parses a value such as "64MiB", "7d", "true" or "a,b". Returns it, or an error message. */
export function parseValue(key: string, property: Property, text: string): { value: unknown } | { problem: string } {
  switch (property.type) {
    case "text":
      return { value: text };
    case "boolean":
      if (text === "true" || text === "1") return { value: true };
      if (text === "false" || text === "0") return { value: false };
      return { problem: `${key} must be true or false, not "${text}"` };
    case "choice":
      if (property.choices.includes(text)) return { value: text };
      return { problem: `${key} must be one of ${property.choices.join(", ")}, not "${text}"` };
    case "list": {
      const items = text === "" ? [] : text.split(",").map((item) => item.trim());
      const invalid = items.find(
        (item) => item === "" || (property.choices !== undefined && !property.choices.includes(item)),
      );
      if (invalid === undefined) return { value: items };
      return {
        problem: `${key} must be a comma-separated list of ${property.choices?.join(", ") ?? "names"}, not "${invalid}"`,
      };
    }
    case "ratio": {
      const value = /^([0-9]+(\.[0-9]*)?|\.[0-9]+)(e-?[0-9]+)?$/i.test(text) ? Number(text) : Number.NaN;
      if (value >= property.min && value <= property.max) return { value };
      return { problem: `${key} must be a decimal number from ${property.min} to ${property.max}, not "${text}"` };
    }
    default: {
      const { parse, forms } = quantities[property.type];
      const unsigned = text.replace(/^-/, "");
      const magnitude = /^\d+$/.test(unsigned) ? Number(unsigned) : parse(unsigned);
      if (magnitude === undefined) return { problem: `${key} must be ${forms}, not "${text}"` };
      // Subtracting avoids -0.
      const value = unsigned === text ? magnitude : 0 - magnitude;
      // Kafka configurations write "unlimited" as Long.MAX_VALUE.
      const isUnlimited = property.max === Number.MAX_SAFE_INTEGER && value > property.max && value <= 2 ** 63;
      return checkNumber(key, property, isUnlimited ? property.max : value);
    }
  }
}

function checkNumber(
  key: string,
  { min, max }: { min: number; max: number },
  value: number,
): { value: number } | { problem: string } {
  if (Number.isSafeInteger(value) && value >= min && value <= max) return { value };
  return { problem: `${key} must be between ${min} and ${max}, not ${value}` };
}

/** Formats a setting's value as text that `parseValue` accepts. */
export function printValue(value: unknown): string {
  return Array.isArray(value) ? value.join(",") : String(value);
}
