// Reads a policy of a RabbitMQ export.

import type { AmqpPolicy } from "@varve/model";
import type { Fields } from "./definitions-file.ts";

/**
 * Reads a policy of a RabbitMQ export.
 * @param body the policy itself, or the value of an operator policy's parameter.
 */
export function policyOf(virtualHost: string, name: string, body: Fields, isOperator: boolean): AmqpPolicy {
  return {
    virtualHost,
    name,
    isOperator,
    pattern: regExpOf(body.text("pattern")),
    applyTo: body.text("apply-to", "all"),
    priority: body.number("priority", 0),
    definition: body.object("definition").values,
  };
}

/**
 * Compiles a policy's PCRE pattern, translating its anchors and a leading `(?i)`. Undefined for other PCRE
 * extensions, which JavaScript would misread as letters.
 */
function regExpOf(pattern: string): RegExp | undefined {
  const anchors: Readonly<Record<string, string>> = { A: "^", z: "$", Z: "$" };
  let isKnown = !/\[:\^?\w+:\]/.test(pattern);
  const source = pattern.replace(/^\(\?i\)/, "").replaceAll(/\\(x\{|.)/gs, (sequence, escaped: string) => {
    isKnown &&= !/^[a-z]/i.test(escaped) || /^[AzZdDwWsSbBtnrfx]$/.test(escaped);
    return anchors[escaped] ?? sequence;
  });
  try {
    return isKnown ? new RegExp(source, pattern.startsWith("(?i)") ? "i" : "") : undefined;
  } catch {
    return undefined;
  }
}
