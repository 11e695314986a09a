// Parses the user names of commands, with or without Kafka's `User:` prefix.

import { userNameProblem, userOf } from "@varve/model";
import { UsageError } from "../definition/command.ts";

/**
 * Parses a user name, with or without Kafka's `User:` prefix.
 * @param reserved the reserved names that the command accepts, such as `*`.
 * @throws {UsageError}
 */
export function parseUser(text: string, reserved: readonly string[] = []): string {
  const name = userOf(text) ?? text;
  const problem = reserved.includes(name) ? undefined : userNameProblem(name);
  if (problem !== undefined) throw new UsageError([problem]);
  return name;
}
