// The steps between CONNECT and CONNACK: the login, the will's check, and taking the session.

import type { Connection, Credentials } from "@varve/listener";
import { ClusterError, decodeUtf8, encodeUtf8, failureOf, throwIfFailed, uuidToText } from "@varve/model";
import { type ConnectPacket, encodeConnack, type Properties, parseTopicFilter, type Recipient } from "./codec/index.ts";
import { checkResponseSize, PacketError, reasonCodes } from "./errors.ts";
import { clientIdBytesMax, receiveMaximum, sessionOverheadBytes, topicAliasesMax } from "./limits.ts";
import { encodePublication } from "./mapping/index.ts";
import type { MqttNode } from "./node.ts";
import type { MqttCaller } from "./session/host.ts";
import { Session } from "./session/session.ts";
import type { ClaimHolder, SessionClaim } from "./store/claim.ts";
import { emptyState, expiresAtMs, type StoredSession, sessionKey, willDueAtMs } from "./store/stored-session.ts";

export interface Request {
  readonly connection: Connection;
  readonly recipient: Recipient;
  readonly connect: ConnectPacket;
  readonly holder: ClaimHolder;
}

export interface Accepted {
  readonly session: Session;
  readonly isPresent: boolean;
  /** The properties to send in the CONNACK. */
  readonly properties: Properties;
}

const jwt = /^eyJ[\w-]+\.[\w-]+\.[\w-]+$/;

/**
 * Logs in the client of a CONNECT. There is no deadline, since a fleet that connects at once waits in line for its
 * passwords to be checked.
 * @throws {PacketError} or {ClusterError} to reject the connection.
 */
export async function authenticate(node: MqttNode, { connection, connect }: Request): Promise<MqttCaller> {
  checkConnect(connect);
  const clientId = connect.clientId || `varve-${uuidToText(node.gateway.ports.entropy.bytes(16))}`;
  connection.labels.clientId = clientId;
  return { protocol: "mqtt", session: await logIn(connection, connect), clientId };
}

/**
 * Starts or resumes the session of a CONNECT.
 * @throws {PacketError} or {ClusterError} to reject the connection; the signal's reason.
 */
export async function handshake(
  node: MqttNode,
  request: Request,
  caller: MqttCaller,
  signal: AbortSignal,
): Promise<Accepted> {
  const { connection, recipient, connect, holder } = request;
  const { will, properties } = connect;
  const { clock } = node.gateway.ports;
  const { clientId } = caller;
  const { principal } = caller.session;
  const denial =
    will && node.retained.openChannel(caller, () => () => {}).check(will.topic, will.properties.responseTopic);
  if (denial !== undefined) throw new ClusterError(denial.code, `the will is not allowed: ${denial.message}`);

  const wantedMs = expiryMsOf(connect);
  const expiryMs = Math.min(wantedMs, node.expiryMsMax);
  const connack = {
    ...connackProperties(connect, clientId, wantedMs, expiryMs),
    maximumPacketSize: node.publishBytesMax,
    serverKeepAlive: serverKeepAliveOf(connect, node.keepAliveSecondsMax),
  };
  checkResponseSize(
    "CONNACK",
    encodeConnack(recipient, reasonCodes.success, false, connack),
    recipient.maximumPacketSize,
  );
  const delayMs = (will?.properties.willDelayInterval ?? 0) * 1_000;
  const own = { principal, expiryMs, will: will && { delayMs, publication: encodePublication(will) } };
  signal.throwIfAborted();
  const claim = await node.store.reserve(sessionKey(principal.user, clientId), holder, signal);
  /** The session to store if the connection is rejected after it has taken the session over. */
  let fallback: StoredSession | undefined;
  try {
    let plan!: Plan;
    let found: StoredSession | undefined;
    const replace = (previous: StoredSession | undefined) => {
      found = previous;
      plan = planOf(previous, own, connect.cleanStart, clock.wallMs());
      const error = node.store.mirror.checkGrowth(principal.user, growthOf(previous, plan.next));
      if (error !== undefined) throw error;
      if (previous === undefined && expiryMs > 0)
        throwIfFailed(node.store.memory.rejectionOfNew("a new persistent session"));
      return plan.dueWill ?? plan.next;
    };
    await node.store.take(claim, replace, signal);
    for (let replacesLost = false; ;) {
      // A new session that no CONNACK has announced must not be present at the next attempt.
      const withoutWill = { ...plan.next, expiryMs: plan.isPresent ? expiryMs : 0, will: undefined };
      fallback = plan.dueWill ?? withoutWill;
      if (plan.dueWill !== undefined) {
        const failure = await node.wills.publish(claim, plan.dueWill);
        if (failure !== undefined) throw failure;
        found = undefined;
        fallback = withoutWill;
        await claim.save(plan.next);
      }
      const shares = plan.discarded.map(({ text }) => parseTopicFilter(text)!).filter(({ shareName }) => shareName);
      await Promise.all(shares.map((filter) => node.shared.forget(caller, filter)));
      const session = new Session(node, {
        connection,
        recipient,
        caller,
        properties,
        claim,
        stored: plan.next,
        replacesLost,
      });
      const loss = await session.restore(plan.next, signal);
      if (loss === undefined) return { session, isPresent: plan.isPresent, properties: connack };
      node.reportLost(caller, loss);
      // The entry stays until the new session is stored. Shared subscriptions keep their other messages, for the client to subscribe again.
      plan = { ...planOf(found, own, true, clock.wallMs()), discarded: [] };
      replacesLost = true;
    }
  } catch (error) {
    void abandon(node, claim, fallback);
    throw error;
  }
}

function checkConnect({ clientId, properties: { authenticationMethod } }: ConnectPacket): void {
  if (authenticationMethod !== undefined) {
    const problem =
      "enhanced authentication is not supported; send a user name and password, or a token as the password";
    throw new PacketError(reasonCodes.badAuthenticationMethod, problem);
  }
  if (encodeUtf8(clientId).length > clientIdBytesMax)
    throw new PacketError(reasonCodes.clientIdentifierNotValid, `the client id exceeds ${clientIdBytesMax} bytes`);
}

async function logIn(connection: Connection, connect: ConnectPacket): Promise<MqttCaller["session"]> {
  const credentials = credentialsOf(connect);
  try {
    return await connection.login(credentials);
  } catch (error) {
    const { code, message } = failureOf(error);
    if (code !== "SASL_AUTHENTICATION_FAILED" || credentials.kind === "none") throw error;
    throw new PacketError(reasonCodes.badUserNameOrPassword, message);
  }
}

function credentialsOf({ username = "", password: bytes }: ConnectPacket): Credentials {
  if (bytes === undefined || bytes.length === 0) return { kind: "none" };
  const password = decodeUtf8(bytes);
  // MQTT 3.1.1 allows no password without a user name, so a token comes with any name.
  if (username === "" || jwt.test(password)) return { kind: "token", token: password };
  return { kind: "password", user: username, password };
}

function expiryMsOf({ version, cleanStart, properties }: ConnectPacket): number {
  if (version === 5) return (properties.sessionExpiryInterval ?? 0) * 1_000;
  return cleanStart ? 0 : Number.POSITIVE_INFINITY;
}

/**
 * Returns the Server Keep Alive in seconds, which replaces the client's keep-alive. Before MQTT 5 a client cannot
 * be told, so it keeps its own.
 */
function serverKeepAliveOf({ version, keepAlive }: ConnectPacket, secondsMax: number): number | undefined {
  if (version < 5 || secondsMax === 0) return undefined;
  return keepAlive === 0 || keepAlive > secondsMax ? secondsMax : undefined;
}

interface Plan {
  readonly next: StoredSession;
  readonly isPresent: boolean;
  /**
   * The client's previous session, if its will must be published before the new session starts. It stays stored
   * until then.
   */
  readonly dueWill: StoredSession | undefined;
  readonly discarded: StoredSession["subscriptions"];
}

function planOf(
  previous: StoredSession | undefined,
  own: Pick<StoredSession, "principal" | "expiryMs" | "will">,
  cleanStart: boolean,
  nowMs: number,
): Plan {
  const isResumable = previous !== undefined && expiresAtMs(previous) > nowMs && isSameUser(previous, own);
  const isPresent = isResumable && !cleanStart;
  const isWillDue = previous?.will !== undefined && (!isPresent || willDueAtMs(previous) <= nowMs);
  return {
    next: { ...(isPresent ? previous : emptyState), ...own, disconnectedAtMs: undefined },
    isPresent,
    dueWill: isWillDue ? previous : undefined,
    discarded: isPresent ? [] : (previous?.subscriptions ?? []),
  };
}

/**
 * Whether two sessions belong to the same user. False if the user was removed and its name used again. A token or
 * a certificate has only the name.
 */
function isSameUser(one: Pick<StoredSession, "principal">, other: Pick<StoredSession, "principal">): boolean {
  const [oneId, otherId] = [one.principal.userId, other.principal.userId];
  return oneId === undefined || otherId === undefined || oneId === otherId;
}

function growthOf(previous: StoredSession | undefined, next: StoredSession): number {
  const willBytes = (session?: StoredSession) => session?.will?.publication.length ?? 0;
  return (previous === undefined ? sessionOverheadBytes : 0) + willBytes(next) - willBytes(previous);
}

async function abandon(node: MqttNode, claim: SessionClaim, session: StoredSession | undefined): Promise<void> {
  const disconnectedAtMs = session?.disconnectedAtMs ?? node.gateway.ports.clock.wallMs();
  if (session !== undefined) await node.wills.finish(claim, { ...session, disconnectedAtMs }).catch(failureOf);
  claim.release();
}

function connackProperties(connect: ConnectPacket, clientId: string, wantedMs: number, expiryMs: number): Properties {
  return {
    sessionExpiryInterval: expiryMs < wantedMs ? Math.floor(expiryMs / 1_000) : undefined,
    assignedClientIdentifier: connect.clientId === "" ? clientId : undefined,
    receiveMaximum,
    topicAliasMaximum: topicAliasesMax,
  };
}
