// The contract of a script: an operator's task, made of CLI commands on resources of its own.

import type { Varve } from "@varve/client";
import type { Product } from "../product.ts";
import type { Terminal } from "./terminal.ts";

export interface ScriptContext {
  readonly product: Product;
  /** Runs a command once. */
  readonly cli: Terminal;
  /**
   * Repeats a command until it succeeds, for a script that cannot start again. It then runs the command once
   * more, as after a lost response, so that every seed checks that a repeat succeeds or matches `orFails`.
   */
  readonly insist: Terminal;
  /** The operator's client, for what a script needs besides commands. */
  readonly varve: Varve;
  /** An unused name. */
  readonly name: string;
}

/** A script that throws starts again under another name, and fails the seed if that lasts. */
export type Script = (context: ScriptContext) => Promise<unknown>;

/** Creates a topic with one partition, and the records `one`, `two` and `three`. */
export async function fillTopic({ cli, varve, name }: ScriptContext, flags = ""): Promise<void> {
  await cli(`topic create ${name} --partitions 1${flags}`);
  await varve.send(
    name,
    ["one", "two", "three"].map((value) => ({ value })),
  );
}

export const allRecords = /^one\ntwo\nthree\n$/;
