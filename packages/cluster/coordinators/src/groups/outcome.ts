// Turns the failure of one item of a request into a value.

import type { Outcome } from "@varve/api";
import { failureOf } from "@varve/model";

export function outcomeOf<Value>(action: () => Value): Outcome<Value> {
  try {
    return { kind: "ok", value: action() };
  } catch (error) {
    return { kind: "failed", failure: failureOf(error) };
  }
}
