// The commands that describe the node, its channels and the connection.

import { type BusCaller, compileGlob } from "@varve/gateway";
import type { Connection } from "@varve/listener";
import { subjectOfText } from "@varve/model";
import type { Command, Reply, RespVersion } from "./codec.ts";
import { type CommandSpec, commandTable } from "./command-table.ts";
import { arityError, errorTexts, ReplyError, unknownSubcommand } from "./errors.ts";
import { clientLabelBytesMax } from "./limits.ts";
import { checkChannelSize, globOf } from "./mapping.ts";
import type { RedisNode } from "./node.ts";

/** The Redis release whose Pub/Sub the gateway follows. Clients choose features by it. */
const redisVersion = "7.2.0";
export const ok: Reply = { status: "OK" };

/** The details that a client has told the node about itself, such as its name. */
export interface ClientState {
  readonly connection: Connection;
  version: RespVersion;
  libraryName: string;
  libraryVersion: string;
}

/** Reads a command's argument as a keyword, in lower case. */
export function keyword(command: Command, index: number): string {
  return command.size(index) > 128 ? "(too long)" : command.text(index).toLowerCase();
}

function rest<Item>(command: Command, from: number, read: (index: number) => Item): Item[] {
  return Array.from({ length: Math.max(command.length - from, 0) }, (_, at) => read(from + at));
}

/**
 * Reads the channel names or patterns in a command, from an argument on.
 * @throws {ReplyError}
 */
export function channelsOf(command: Command, from: number): string[] {
  return rest(command, from, (index) => {
    checkChannelSize(command.size(index));
    return command.text(index);
  });
}

/**
 * Reads an integer argument.
 * @throws {ReplyError}
 */
export function integerAt(command: Command, index: number, error: string = errorTexts.notInteger): number {
  const text = keyword(command, index);
  if (!/^-?\d{1,15}$/.test(text)) throw new ReplyError(error);
  return Number(text);
}

/**
 * Reads a name, library or version that a client gives itself.
 * @throws {ReplyError}
 */
export function labelAt(command: Command, index: number, what: string): string {
  if (command.size(index) > clientLabelBytesMax)
    throw new ReplyError(`ERR ${what} cannot exceed ${clientLabelBytesMax} bytes.`);
  const label = command.text(index);
  if (/[^!-~]/.test(label)) throw new ReplyError(`ERR ${what} cannot contain spaces, newlines or special characters.`);
  return label;
}

function expectCount(command: Command, name: string, min: number, max = min): void {
  if (command.length < min || command.length > max) throw arityError(name);
}

/** Handles the PUBSUB command. Returns a function if the reply needs a search, which then runs in steps. */
export function pubsub({ counts }: RedisNode, caller: BusCaller, command: Command): Reply | (() => Promise<Reply>) {
  const subcommand = keyword(command, 1);
  const kind = subcommand.startsWith("shard") ? "s" : "";
  switch (subcommand) {
    case "numsub":
    case "shardnumsub":
      return channelsOf(command, 2).flatMap((channel) => [channel, counts.subscribers(caller, kind, channel)]);
    case "channels":
    case "shardchannels": {
      expectCount(command, `pubsub|${subcommand}`, 2, 3);
      const [pattern] = channelsOf(command, 2);
      const glob = pattern === undefined ? undefined : globOf(pattern);
      return () => counts.names(caller, kind, glob?.matches);
    }
    case "numpat":
      expectCount(command, "pubsub|numpat", 2);
      return async () => (await counts.names(caller, "p")).length;
    default:
      throw unknownSubcommand("pubsub", subcommand);
  }
}

export function client(state: ClientState, caller: BusCaller, command: Command): Reply {
  const { id, labels, remoteAddress } = state.connection;
  const subcommand = keyword(command, 1);
  const name = `client|${subcommand}`;
  switch (subcommand) {
    case "id":
      expectCount(command, name, 2);
      return id;
    case "getname":
      expectCount(command, name, 2);
      return labels.clientId || null;
    case "setname":
      expectCount(command, name, 3);
      labels.clientId = labelAt(command, 2, "Client names");
      return ok;
    case "setinfo": {
      expectCount(command, name, 4);
      const attribute = keyword(command, 2);
      if (attribute !== "lib-name" && attribute !== "lib-ver")
        throw new ReplyError(`ERR Unrecognized option '${attribute}'`);
      state[attribute === "lib-name" ? "libraryName" : "libraryVersion"] = labelAt(command, 3, attribute);
      return ok;
    }
    // Other connections belong to other users, so the list has only this one.
    case "list":
    case "info": {
      const user = subjectOfText(caller.session.principal.user.replaceAll(/\s/g, "_"));
      const library = `lib-name=${state.libraryName} lib-ver=${state.libraryVersion}`;
      const line = `id=${id} addr=${remoteAddress} name=${labels.clientId} db=0 user=${user} resp=${state.version} ${library}`;
      return { verbatim: `${line}\n` };
    }
    default:
      throw unknownSubcommand("client", subcommand);
  }
}

/** Warns that a listing's further arguments are ignored. Redis would filter by them. */
export function warnOfIgnoredFilter({ gateway }: RedisNode, command: Command): void {
  if (command.length > 2 && keyword(command, 1) === "list")
    gateway.ignoredOptions.warn("redis", `${keyword(command, 0).toUpperCase()} LIST filter`, keyword(command, 2));
}

export function hello({ connection, version }: ClientState): Reply {
  const fields = { server: "redis", version: redisVersion, proto: version, id: connection.id };
  return { map: Object.entries({ ...fields, mode: "standalone", role: "master", modules: [] }) };
}

export function info(node: RedisNode, command: Command): Reply {
  const { nodeId, ports } = node.gateway;
  const sections = {
    Server: {
      redis_version: redisVersion,
      redis_mode: "standalone",
      varve_version: node.version,
      varve_node_id: nodeId,
      uptime_in_seconds: Math.floor((ports.clock.monotonicMs() - node.startedMs) / 1_000),
    },
    Clients: { connected_clients: node.connectionCount },
    Persistence: { loading: 0 },
    Replication: { role: "master", connected_slaves: 0 },
    Cluster: { cluster_enabled: 0 },
    Keyspace: {},
  };
  const wanted = rest(command, 1, (index) => keyword(command, index));
  const wantsAll = wanted.length === 0 || wanted.some((name) => ["all", "default", "everything"].includes(name));
  const texts = Object.entries(sections)
    .filter(([title]) => wantsAll || wanted.includes(title.toLowerCase()))
    .map(([title, fields]) =>
      [`# ${title}`, ...Object.entries(fields).map((field) => field.join(":")), ""].join("\r\n"),
    );
  return { verbatim: texts.join("\r\n") };
}

/**
 * The settings that CONFIG GET reports. Redis's own persistence is not in use, and there is no keyspace to report
 * on.
 */
const settings = { save: "", appendonly: "no", databases: "16", "notify-keyspace-events": "" };

export function config(command: Command): Reply {
  if (keyword(command, 1) !== "get") throw unknownSubcommand("config", keyword(command, 1));
  expectCount(command, "config|get", 3, 64);
  const globs = rest(command, 2, (index) => compileGlob(keyword(command, index)));
  return { map: Object.entries(settings).filter(([name]) => globs.some((glob) => glob?.matches(name))) };
}

export function describeCommands(command: Command): Reply {
  const subcommand = command.length === 1 ? "info" : keyword(command, 1);
  if (command.length > 1_000) throw arityError(`command|${subcommand}`);
  const named = rest(command, 2, (index) => commandTable.get(keyword(command, index)));
  const specs = named.length > 0 ? named : [...commandTable.values()];
  switch (subcommand) {
    case "count":
      return commandTable.size;
    case "list":
      return [...commandTable.keys()];
    case "info":
      return specs.map((spec) => (spec === undefined ? null : describe(spec)));
    case "docs":
      return {
        map: specs
          .filter((spec) => spec !== undefined)
          .map(({ name, summary, group }) => [name, { map: Object.entries({ summary, group }) }]),
      };
    default:
      throw unknownSubcommand("command", subcommand);
  }
}

/**
 * Describes a command for COMMAND: its name, arity, flags, key positions, ACL categories, tips, key specifications
 * and subcommands.
 */
function describe({ name, arity, group, isOpen }: CommandSpec): Reply {
  const flags = [...(group === "pubsub" ? ["pubsub"] : []), ...(isOpen ? ["no_auth"] : [])];
  const none = { set: [] };
  return [name, arity, { set: flags.map((status) => ({ status })) }, 0, 0, 0, none, none, none, none];
}
