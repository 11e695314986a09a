// Reads the user name and the password of AUTH and HELLO.

import type { Credentials } from "@varve/listener";
import { textOfSubject } from "@varve/model";
import type { Command } from "./codec.ts";
import { errorTexts, ReplyError } from "./errors.ts";

/** The longest user name or password. Longer ones cannot be right. */
const credentialBytesMax = 65_536;

/**
 * Reads the credentials in an AUTH or HELLO.
 * @param hasUser whether the user's name precedes the password.
 * @throws {ReplyError}
 */
export function credentialsOf(command: Command, passwordAt: number, hasUser: boolean): Credentials {
  const text = (index: number) => {
    if (command.size(index) > credentialBytesMax) throw new ReplyError(errorTexts.wrongPassword);
    return textOfSubject(command.text(index));
  };
  return { kind: "password", user: hasUser ? text(passwordAt - 1) : "default", password: text(passwordAt) };
}
