// The JSON of INFO and CONNECT.

import { type Connection, type Credentials, FrameError } from "@varve/listener";
import { decodeUtf8, encodeUtf8, parseJsonObject, withoutBom } from "@varve/model";
import { errorTexts } from "./errors.ts";

/** The nats-server release whose core protocol the gateway follows. Clients choose features by it. */
const natsVersion = "2.10.0";

export interface ServerIdentity {
  readonly serverId: string;
  readonly serverName: string;
  readonly clusterId: string;
  readonly version: string;
  readonly hasLogins: boolean;
}

/**
 * Encodes the server's INFO, without `connect_urls`. A node cannot know by which address a client reaches the
 * others, and clients would spend their reconnection attempts on wrong ones.
 */
export function encodeInfo(
  server: ServerIdentity,
  connection: Connection,
  payloadBytesMax: number,
  isLameDuck: boolean,
): Uint8Array {
  const info = {
    server_id: server.serverId,
    server_name: server.serverName,
    version: natsVersion,
    varve_version: server.version,
    cluster: server.clusterId,
    proto: 1,
    go: "",
    host: "0.0.0.0",
    port: 0,
    headers: true,
    max_payload: payloadBytesMax,
    client_id: connection.id,
    client_ip: connection.remoteAddress,
    ...(server.hasLogins && { auth_required: true }),
    ...(connection.tlsOffer === "required" && { tls_required: true }),
    ...(connection.tlsOffer === "optional" && { tls_available: true }),
    ...(isLameDuck && { ldm: true }),
  };
  return encodeUtf8(`INFO ${JSON.stringify(info)}\r\n`);
}

export interface ClientOptions {
  readonly isVerbose: boolean;
  readonly isPedantic: boolean;
  readonly wantsEcho: boolean;
  readonly hasHeaders: boolean;
  readonly wantsNoResponders: boolean;
  /** Whether the client accepts INFO at any time. */
  readonly takesInfo: boolean;
}

/** The options of a client that sends no CONNECT, such as a person at a terminal. */
export const defaultOptions: ClientOptions = {
  isVerbose: true,
  isPedantic: true,
  wantsEcho: true,
  hasHeaders: false,
  wantsNoResponders: false,
  takesInfo: false,
};

export interface Handshake {
  readonly options: ClientOptions;
  readonly name: string;
  readonly credentials: Credentials;
  /** The fields that are set, but have no effect. */
  readonly ignored?: readonly string[];
}

const nameLengthMax = 256;
/** The CONNECT fields that only describe the client, and so need no warning when they are ignored. */
const descriptiveFields = ["lang", "version", "tls_required"];

/**
 * Parses the JSON of a CONNECT.
 * @throws {FrameError}
 */
export function parseConnect(json: Uint8Array): Handshake {
  const fields = parseObject(json);
  const known = new Set(descriptiveFields);
  const read = <Value extends string | number | boolean>(name: string, absent: Value): Value => {
    known.add(name);
    const value = fields[name] ?? absent;
    if (typeof value !== typeof absent) throw new FrameError(`${errorTexts.parser}: ${name} is not a ${typeof absent}`);
    return value as Value;
  };
  const protocol = read<number>("protocol", 0);
  if (protocol !== 0 && protocol !== 1) throw new FrameError(errorTexts.clientProtocol);
  const options: ClientOptions = {
    isVerbose: read("verbose", defaultOptions.isVerbose),
    isPedantic: read("pedantic", defaultOptions.isPedantic),
    wantsEcho: read("echo", defaultOptions.wantsEcho),
    hasHeaders: read("headers", defaultOptions.hasHeaders),
    wantsNoResponders: read("no_responders", defaultOptions.wantsNoResponders),
    takesInfo: protocol === 1,
  };
  if (options.wantsNoResponders && !options.hasHeaders) throw new FrameError(errorTexts.noRespondersNeedsHeaders);
  const user = read<string>("user", "");
  const token = read<string>("auth_token", "");
  const credentials: Credentials =
    user !== ""
      ? { kind: "password", user, password: read("pass", "") }
      : token !== ""
        ? { kind: "token", token }
        : { kind: "none" };
  const name = read<string>("name", "").slice(0, nameLengthMax);
  return { options, name, credentials, ignored: Object.keys(fields).filter((key) => fields[key] && !known.has(key)) };
}

function parseObject(json: Uint8Array): Readonly<Record<string, unknown>> {
  const value = parseJsonObject(withoutBom(decodeUtf8(json)));
  if (value !== undefined) return value;
  throw new FrameError(`${errorTexts.parser}: CONNECT needs a JSON object`);
}
