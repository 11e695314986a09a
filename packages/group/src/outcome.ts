// Turns the failure of one item of a request into a value.

import type { Outcome } from "@varve/api";
import { failureOf } from "@varve/model";

export function outcomeOf(action: () => void): Outcome<void> {
  try {
    action();
    return { kind: "ok", value: undefined };
  } catch (error) {
    return { kind: "failed", failure: failureOf(error) };
  }
}
