// Verifies SASL logins and authorization headers, and delays and audits the failures.

import {
  ClusterError,
  hostOf,
  isProtocolName,
  type SaslMechanism,
  saslMechanisms,
  toBase64,
  userNameBytesMax,
  userNameProblem,
} from "@varve/model";
import { type Clock, type Entropy, type Hashing, sleep } from "@varve/runtime";
import type { AuditLog } from "../audit-log.ts";
import type { ClientConnection, RequestSignature } from "../gatekeeper.ts";
import { failedLoginDelayMs, loginMessageBytesMax, verifiedTokenMs } from "../limits.ts";
import { SignatureChecker } from "./access-keys.ts";
import { fromSaslName, fromUtf8, loginFailure, parseBase64 } from "./encoding.ts";
import type { Attempt, Identity, ServerExchange, Verified, VerifyToken } from "./exchange.ts";
import { FailureThrottle } from "./failure-throttle.ts";
import { PasswordChecker } from "./password-checker.ts";
import { scramServer } from "./scram-server.ts";
import type { UserDirectory } from "./user-directory.ts";

export interface AuthenticatorOptions {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly hashing: Hashing;
  readonly audit: AuditLog;
  readonly directory: UserDirectory;
  readonly mechanisms: readonly SaslMechanism[];
  readonly verifyToken: VerifyToken | undefined;
}

/** Takes the client's next message. `identity` is set when the exchange is complete. */
export type SaslStep = (
  message: Uint8Array,
) => Promise<{ readonly response: Uint8Array; readonly identity?: Identity }>;

const nonceBytes = 24;

export class Authenticator {
  readonly #options: AuthenticatorOptions;
  /**
   * The throttles of failed logins. Passwords and tokens count apart, so that a client with a stale token cannot
   * block the passwords of its address.
   */
  readonly #throttles: { readonly passwords: FailureThrottle; readonly tokens: FailureThrottle };
  readonly #passwords: PasswordChecker;
  readonly #signatures: SignatureChecker;

  constructor(options: AuthenticatorOptions) {
    this.#options = options;
    this.#throttles = { passwords: new FailureThrottle(options.clock), tokens: new FailureThrottle(options.clock) };
    this.#passwords = new PasswordChecker(options.clock, options.hashing, options.directory);
    this.#signatures = new SignatureChecker(options.hashing, options.directory);
  }

  mechanisms({ isTls, isLoopback = false }: ClientConnection): readonly SaslMechanism[] {
    const isPrivate = isTls || isLoopback;
    const { mechanisms, verifyToken } = this.#options;
    return mechanisms.filter(
      (name) => name.startsWith("SCRAM") || (isPrivate && (name === "PLAIN" || verifyToken !== undefined)),
    );
  }

  /**
   * Starts a SASL exchange with the named mechanism.
   * @throws {ClusterError} UNSUPPORTED_SASL_MECHANISM
   */
  beginSasl(connection: ClientConnection, name: string): SaslStep {
    const mechanism = this.#require(connection, name);
    const attempt = this.#attempt(connection, mechanism);
    let exchange: ServerExchange | undefined;
    let isExpectingMessage = true;
    return (message) =>
      this.#audited(connection, mechanism, attempt, async () => {
        if (!isExpectingMessage) throw new ClusterError("ILLEGAL_SASL_STATE", "the login expects no message now");
        isExpectingMessage = false;
        requireSmall(message.length);
        exchange ??= this.#exchange(mechanism, attempt, message);
        const next = await exchange.next(message);
        if (next.done) return next.value;
        isExpectingMessage = true;
        return { response: next.value };
      });
  }

  /** Verifies an HTTP `authorization` header. Basic stands for PLAIN, and Bearer for OAUTHBEARER. */
  async verifyHeader(connection: ClientConnection, authorization: string): Promise<Verified> {
    const [, scheme, value = ""] = /^(basic|bearer) +(\S+)$/i.exec(authorization) ?? [];
    if (scheme === undefined) throw loginFailure("the authorization header must be Basic or Bearer");
    const mechanism = this.#require(connection, scheme.toLowerCase() === "basic" ? "PLAIN" : "OAUTHBEARER");
    const attempt = this.#attempt(connection, mechanism);
    return this.#audited(connection, mechanism, attempt, async () => {
      requireSmall(authorization.length);
      if (mechanism === "OAUTHBEARER") return this.#verifyToken(attempt, value);
      const [, user, password] = /^([^:]+):(.+)$/s.exec(fromUtf8(parseBase64(value))) ?? [];
      if (user === undefined) throw loginFailure("Basic credentials have the form user:password");
      return this.#passwords.check(attempt, user, password!);
    });
  }

  /** Verifies a plain user name and password, for a protocol without SASL. */
  async verifyPassword(
    connection: ClientConnection,
    user: string,
    password: string,
    isAbandoned: () => boolean,
  ): Promise<Identity> {
    const attempt = this.#attempt(connection, "PLAIN");
    attempt.user = user;
    attempt.isAbandoned = isAbandoned;
    return this.#audited(connection, "PLAIN", attempt, async () => {
      this.#requireOffered(connection, "PLAIN", "a password");
      requireSmall(user.length + password.length);
      return (await this.#passwords.check(attempt, user, password)).identity;
    });
  }

  /**
   * Verifies a JWT.
   * @param verify replaces the node's JWT check, for another kind of token.
   */
  async verifyJwt(connection: ClientConnection, token: string, verify?: VerifyToken): Promise<Identity> {
    const attempt = this.#attempt(connection, "OAUTHBEARER");
    return this.#audited(connection, "OAUTHBEARER", attempt, async () => {
      if (verify === undefined) this.#requireOffered(connection, "OAUTHBEARER", "a token");
      else if (!connection.isTls && !connection.isLoopback)
        throw loginFailure("this login needs TLS, unless the client is on the broker's machine");
      requireSmall(token.length);
      return (await this.#verifyToken(attempt, token, verify)).identity;
    });
  }

  /**
   * Verifies an AWS request signature. Failures are not throttled: a secret cannot be guessed, and a check is
   * cheap.
   */
  verifySignature(connection: ClientConnection, signature: RequestSignature): Identity | Promise<never> {
    const result = this.#signatures.check(signature);
    if (!(result instanceof ClusterError)) return result;
    const user = this.#options.directory.accessKey(signature.accessKeyId)?.user.name;
    return this.#audited(connection, "access-key", { user }, () => Promise.reject(result));
  }

  /** What a client that has not logged in could use, in its protocol's terms. */
  describeLogins(connection: ClientConnection): string {
    if (connection.protocol === "sqs") return "a signature with an access key";
    const offered = this.mechanisms(connection);
    if (!isProtocolName(connection.protocol)) return offered.join(", ") || "a client certificate";
    const secrets = [offered.includes("PLAIN") && "a password", offered.includes("OAUTHBEARER") && "a token"];
    return secrets.filter(Boolean).join(" or ") || "a password, token or client certificate over TLS";
  }

  /** Requires that a mechanism is offered on this connection, with an error for a client that knows nothing of SASL. */
  #requireOffered(connection: ClientConnection, mechanism: SaslMechanism, secret: string): void {
    if (this.mechanisms(connection).includes(mechanism)) return;
    const cause = this.mechanisms({ ...connection, isTls: true }).includes(mechanism)
      ? "needs TLS, unless the client is on the broker's machine"
      : this.#options.mechanisms.includes(mechanism)
        ? "needs a broker that is set up to verify JWTs"
        : `needs ${mechanism} in the broker's sasl.enabled.mechanisms`;
    throw new ClusterError("UNSUPPORTED_SASL_MECHANISM", `a login with ${secret} ${cause}`);
  }

  #require(connection: ClientConnection, name: string): SaslMechanism {
    const offered = this.mechanisms(connection);
    const mechanism = offered.find((candidate) => candidate === name);
    if (mechanism !== undefined) return mechanism;
    const proxyAdvice = connection.protocol === "http" ? " (a proxy that ends TLS must send X-Forwarded-Proto)" : "";
    const needsTls = this.mechanisms({ ...connection, isTls: true }).some((candidate) => candidate === name);
    const problem = `${JSON.stringify(name.slice(0, 40))} ${needsTls ? `needs TLS${proxyAdvice}` : "is not enabled"}`;
    this.#options.audit.loginFailed(connection, {
      user: undefined,
      mechanism: saslMechanisms.find((known) => known === name),
      cause: "the mechanism is not offered",
    });
    throw new ClusterError(
      "UNSUPPORTED_SASL_MECHANISM",
      `${problem}; this connection offers ${offered.join(", ") || "no mechanism"}`,
    );
  }

  #attempt({ address, protocol, labels }: ClientConnection, mechanism: SaslMechanism): Attempt {
    const throttle = this.#throttles[mechanism === "OAUTHBEARER" ? "tokens" : "passwords"];
    const host = hostOf(address) ?? address;
    return {
      protocol,
      host,
      receivedBytes: labels?.receivedBytes ?? 0,
      user: undefined,
      throttled: (subject, check) => throttle.run(host, subject, check),
    };
  }

  async *#exchange(mechanism: SaslMechanism, attempt: Attempt, message: Uint8Array): ServerExchange {
    const { hashing, directory, entropy } = this.#options;
    if (mechanism !== "PLAIN" && mechanism !== "OAUTHBEARER") {
      return yield* scramServer(
        { hashing, directory, mechanism, nonce: toBase64(entropy.bytes(nonceBytes)) },
        attempt,
        message,
      );
    }
    const text = fromUtf8(message);
    const { identity } = await (mechanism === "PLAIN" ? this.#plain(attempt, text) : this.#bearer(attempt, text));
    return { identity, response: new Uint8Array(0) };
  }

  /** Verifies a SASL PLAIN message (RFC 4616). */
  #plain(attempt: Attempt, message: string): Promise<Verified> {
    const [actAs, user, password, extra] = message.split("\0", 4);
    if (!user || !password || extra !== undefined)
      throw loginFailure("a PLAIN message needs a user name and a password");
    if (actAs !== "" && actAs !== user) throw loginFailure("a user cannot act as another one");
    return this.#passwords.check(attempt, user, password);
  }

  /** Verifies a SASL OAUTHBEARER message (RFC 7628). Extensions are ignored. */
  async #bearer(attempt: Attempt, message: string): Promise<Verified> {
    const [header = "", ...pairs] = message.split("\x01");
    const gs2 = /^[ny],(?:a=([^,]*))?,$/.exec(header);
    const token = pairs.map((pair) => /^auth=bearer +(\S+)$/i.exec(pair)?.[1]).find((value) => value !== undefined);
    if (gs2 === null || token === undefined) throw loginFailure("the OAUTHBEARER message is malformed");
    const verified = await this.#verifyToken(attempt, token);
    if (gs2[1] && fromSaslName(gs2[1]) !== verified.identity.user)
      throw loginFailure("a user cannot act as another one");
    return verified;
  }

  async #verifyToken(attempt: Attempt, token: string, verify = this.#options.verifyToken!): Promise<Verified> {
    const { clock } = this.#options;
    const { user, person, expiresMs } = await attempt.throttled(token, () => verify(token, clock.wallMs()));
    attempt.user = user;
    const problem = userNameProblem(user);
    if (problem !== undefined) throw loginFailure(`the token is not acceptable: ${problem}`);
    const untilMs = clock.monotonicMs() + Math.min(verifiedTokenMs, expiresMs - clock.wallMs());
    return {
      identity: { user, person, mechanism: "OAUTHBEARER", expiresMs },
      isCurrent: () => clock.monotonicMs() < untilMs,
    };
  }

  async #audited<Result>(
    connection: ClientConnection,
    mechanism: Identity["mechanism"],
    attempt: Pick<Attempt, "user">,
    work: () => Promise<Result>,
  ): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.#options.audit.loginFailed(connection, {
        user: attempt.user?.slice(0, userNameBytesMax),
        mechanism,
        cause: error.message,
      });
      await sleep(this.#options.clock, failedLoginDelayMs);
      throw error;
    }
  }
}

function requireSmall(bytes: number): void {
  if (bytes > loginMessageBytesMax)
    throw loginFailure(`the login message has ${bytes} bytes, the limit is ${loginMessageBytesMax}`);
}
