// The key prefixes to which an ACL can narrow a topic, and their variables.

import { type Subject, subjectOfText } from "../subjects.ts";

export interface KeyVariables {
  readonly user: string;
  readonly clientId: string;
}

/** An ACL's key prefix, split into alternating literal text and variable names. It starts and ends with text. */
export type KeyPrefixTemplate = readonly Subject[];

const variablePattern = /\$\{(user|clientId)\}/;
/** The wildcard characters of MQTT, NATS and Redis subjects. */
const wildcards = /[+#*>]/;

/**
 * Returns an error message if an ACL's key prefix misuses variables. Its length and characters are checked with
 * the ACL.
 */
export function keyPrefixProblem(prefix: string): string | undefined {
  const parts = prefix.split(variablePattern);
  for (let at = 0; at < parts.length; at += 2) {
    if (parts[at]!.includes("${")) return `the variables of a key prefix are \${user} and \${clientId}`;
    // Otherwise the prefix of the user "al" would cover the keys of "alice".
    if (at > 0 && !/^[/.:]/.test(parts[at]!))
      return `\${${parts[at - 1]}} must be followed by a separator: "/", "." or ":"`;
  }
  // As a literal it would match nothing, and a deny would protect nothing.
  return /(^|[/.:])[+#*>]($|[/.:])|\*$/.test(prefix)
    ? "a key prefix has no wildcards; it covers every key that starts with it"
    : undefined;
}

export function parseKeyPrefix(prefix: string): KeyPrefixTemplate {
  return prefix.split(variablePattern).map(subjectOfText);
}

/**
 * Substitutes `${user}` and `${clientId}` in an ACL's key prefix. It stops at the first variable whose value could
 * reach another caller's keys: one that is empty, or has a wildcard, the topic's separator, or the separator that
 * follows the variable.
 */
export function expandKeyPrefix(
  template: KeyPrefixTemplate,
  variables: KeyVariables,
  separator: string,
): { readonly prefix: Subject; readonly isComplete: boolean } {
  let prefix = template[0]!;
  for (let at = 1; at < template.length; at += 2) {
    const value = variables[template[at] as keyof KeyVariables];
    const following = template[at + 1]!;
    if (value === "" || wildcards.test(value) || value.includes(separator) || value.includes(following[0]!))
      return { prefix, isComplete: false };
    // Joined, so that the result is a flat string.
    prefix = [prefix, subjectOfText(value), following].join("");
  }
  return { prefix, isComplete: true };
}
