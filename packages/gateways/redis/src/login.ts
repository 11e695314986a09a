// Logs a Redis connection in: by AUTH, by HELLO, which also chooses the protocol version, or without credentials.

import type { CommandSequence } from "@varve/gateway";
import type { Credentials } from "@varve/listener";
import { failureOf } from "@varve/model";
import { type Command, encodeError, encodeReply, type RespVersion } from "./codec.ts";
import { credentialsOf } from "./credentials.ts";
import { errorTexts, failureText, ReplyError } from "./errors.ts";
import type { Publication } from "./mapping.ts";
import type { RedisNode } from "./node.ts";
import * as queries from "./queries.ts";

export interface LoginClient extends queries.ClientState {
  version: RespVersion;
  send(reply: Uint8Array): void;
  /** Reports that a login has succeeded with another user than before. */
  userChanged(): void;
}

export class Login {
  readonly #node: RedisNode;
  readonly #client: LoginClient;
  readonly #sequence: CommandSequence<Publication>;

  constructor(node: RedisNode, client: LoginClient, sequence: CommandSequence<Publication>) {
    this.#node = node;
    this.#client = client;
    this.#sequence = sequence;
  }

  /**
   * Handles the AUTH command.
   * @throws {ReplyError}
   */
  auth(command: Command): void {
    if (command.length > 3) throw new ReplyError(errorTexts.syntax);
    const credentials = credentialsOf(command, command.length - 1, command.length === 3);
    this.#sequence.exclusive(async () => {
      const error = await this.#login(credentials);
      this.#client.send(error === undefined ? encodeReply(queries.ok, 2) : encodeError(error));
    });
  }

  /**
   * Handles the HELLO command.
   * @throws {ReplyError}
   */
  hello(command: Command): void {
    const version =
      command.length > 1 ? queries.integerAt(command, 1, errorTexts.versionNotInteger) : this.#client.version;
    if (version !== 2 && version !== 3) throw new ReplyError(errorTexts.protocolVersion);
    let credentials: Credentials | undefined;
    let name: string | undefined;
    for (let at = 2; at < command.length; at += 2) {
      const option = queries.keyword(command, at);
      if (option === "setname" && at + 1 < command.length) name = queries.labelAt(command, at + 1, "Client names");
      else if (option === "auth" && at + 2 < command.length) credentials = credentialsOf(command, ++at + 1, true);
      else throw new ReplyError(`ERR Syntax error in HELLO option '${option}'`);
    }
    if (credentials === undefined && this.#sequence.caller === undefined)
      throw new ReplyError(errorTexts.helloWithoutLogin);
    this.#sequence.exclusive(async () => {
      const error = credentials && (await this.#login(credentials));
      if (error !== undefined) return this.#client.send(encodeError(error));
      this.#client.version = version;
      if (name !== undefined) this.#client.connection.labels.clientId = name;
      this.#sequence.reply(encodeReply(queries.hello(this.#client), version));
    });
  }

  async implicitly(): Promise<void> {
    const error = await this.#login({ kind: "none" });
    if (error === undefined) return;
    this.#client.send(encodeError(error));
    this.#client.connection.close(error, error.startsWith(errorTexts.wrongPassword) ? "denied" : "unavailable");
  }

  /**
   * Logs the client in.
   * @returns the error reply, if that failed.
   */
  async #login(credentials: Credentials): Promise<string | undefined> {
    const previous = this.#sequence.caller?.session.principal;
    try {
      const session = await this.#client.connection.login(credentials);
      await this.#node.counts.table.ready;
      this.#sequence.caller = { protocol: "redis", session, clientId: "" };
      if (session.principal.user !== previous?.user) this.#client.userChanged();
      return undefined;
    } catch (error) {
      const failure = failureOf(error);
      if (failure.code !== "SASL_AUTHENTICATION_FAILED") return failureText(failure);
      return `${errorTexts.wrongPassword} (${failure.message})`;
    }
  }
}
