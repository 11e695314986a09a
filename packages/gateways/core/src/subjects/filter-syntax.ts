// Parses a subject filter as each protocol writes it.

import { protocols, type Subject, type SubjectProtocolName } from "@varve/model";
import { compileGlob, globRunLengthMax } from "./glob.ts";
import { exactFilter, parseFilter, prefixFilter, type SubjectFilter } from "./subject-filter.ts";

export interface FilterSyntax {
  /** A description of a valid filter, for error messages. */
  readonly rule: string;
  /** Parses a subject filter. Undefined if the text is invalid. */
  parse(text: Subject): SubjectFilter | undefined;
}

const bindingKeySyntax: FilterSyntax = { rule: "# is only the whole last word", parse: parseBindingKey };

export const filterSyntaxes: { readonly [Name in SubjectProtocolName]: FilterSyntax } = {
  mqtt: { rule: "it is not empty, + is a whole level, and # is the whole last one", parse: parseFilter },
  nats: { rule: "it has no empty token or white space, and > is the last token", parse: parseNatsFilter },
  redis: {
    rule: `a part between two * has at most ${globRunLengthMax} characters if it contains ? or [`,
    parse: parseRedisPattern,
  },
  zeromq: { rule: "it is any prefix", parse: (prefix) => prefixFilter(prefix, protocols.zeromq.separator) },
  amqp: bindingKeySyntax,
  stomp: bindingKeySyntax,
};

function parseNatsFilter(text: Subject): SubjectFilter | undefined {
  const tokens = text.split(protocols.nats.separator);
  const rest = tokens.at(-1) === ">" ? "some" : "none";
  if (rest === "some") tokens.pop();
  if (/[ \t\r\n\f]/.test(text) || tokens.some((token) => token === "" || token === ">")) return undefined;
  return { levels: tokens.map((token) => (token === "*" ? null : token)), rest };
}

function parseBindingKey(text: Subject): SubjectFilter | undefined {
  const words = text.split(protocols.amqp.separator);
  const rest = words.at(-1) === "#" ? "any" : "none";
  if (rest === "any") words.pop();
  return words.includes("#") ? undefined : { levels: words.map((word) => (word === "*" ? null : word)), rest };
}

function parseRedisPattern(pattern: Subject): SubjectFilter | undefined {
  const { separator } = protocols.redis;
  const glob = compileGlob(pattern);
  if (glob === undefined) return undefined;
  if (glob.isExact) return exactFilter(glob.prefix, separator);
  return { ...prefixFilter(glob.prefix, separator, glob.matches), stepsPerByte: glob.stepsPerByte };
}
