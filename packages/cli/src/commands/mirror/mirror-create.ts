// `varve mirror create`: checks the source, and creates or changes a mirror.

import type { MirrorSpec } from "@varve/client";
import { ClusterError } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import { askPassword } from "../../connecting/credentials.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { CommandError } from "../../failures/failure.ts";
import { readPemFile, readSecretFile } from "../../files/read-secret.ts";
import { counted, printable } from "../../terminal/table.ts";
import { exitOfPlan } from "../plan.ts";
import type { createFlags } from "./flags.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof createFlags;

const tlsAdvice =
  "TLS to the source has its own flags: --source-tls, --source-tls-ca FILE for a private CA, --source-tls-cert with --source-tls-key, and --source-tls-server-name NAME. A token endpoint's CA is --source-oauth-ca FILE.";

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const spec = await specOf(invocation);
  const { plan, saved } = await withCluster(invocation, async ({ admin }) => {
    const plan = await admin.mirrors.create(spec, { signal, validateOnly: true });
    const saved = !flags["dry-run"] && (flags.yes || (plan.returningTopicCount === 0 && !flags.discard));
    if (saved) await admin.mirrors.create(spec, { signal });
    return { plan, saved };
  }).catch(withoutGeneralAdvice);
  if (flags.format === "json") output.json({ name: spec.name, saved, ...plan });
  else {
    for (const warning of plan.warnings) say(`varve: warning: ${printable(warning)}`);
    const what = plan.isStandby ? "the whole cluster" : counted(plan.topicCount, "topic");
    output.print(`mirror ${spec.name} ${saved ? "copies" : "would copy"} ${what} from ${printable(spec.from)}`);
    if (plan.returningTopicCount > 0)
      output.print(`read-only from then on: ${counted(plan.returningTopicCount, "topic")} of this cluster`);
    if (plan.returningTopicCount > 0 && plan.isStandby)
      output.print("replaced by the source's: offsets, queue progress, users and ACLs");
    if (flags.discard) output.print("discarded: what this cluster has written, and the source lacks");
  }
  if (flags.discard) {
    const problem = "a group that only this cluster has, and that writes without transactions, keeps its offsets";
    say(`varve: warning: ${problem}; to repeat its discarded output, move it back with \`varve group seek\``);
  }
  return saved ? 0 : exitOfPlan(invocation, "nothing was changed; add --yes to create the mirror");
}

async function specOf(invocation: Invocation<Flags>): Promise<MirrorSpec> {
  const { args, flags, signal } = invocation;
  const { from, topics, acls, schemas, discard, "source-user": username, "source-mechanism": mechanism } = flags;
  const passwordFile = flags["source-password-file"];
  if (from === undefined) throw new UsageError(["--from is required, as in --from kafka://kafka-1:9092"]);
  if (username === undefined && (passwordFile ?? mechanism) !== undefined)
    throw new UsageError(["--source-password-file and --source-mechanism need --source-user"]);
  const pem = (path: string | undefined, kind: "certificate" | "private key") =>
    path === undefined ? undefined : readPemFile(path, kind, signal);
  const ca = await pem(flags["source-tls-ca"], "certificate");
  const cert = await pem(flags["source-tls-cert"], "certificate");
  const key = await pem(flags["source-tls-key"], "private key");
  const serverName = flags["source-tls-server-name"];
  const oauth = await oauthOf(invocation);
  const usesTls = flags["source-tls"] || (ca ?? cert ?? key ?? serverName ?? oauth) !== undefined;
  const tls = usesTls && { ca, cert, key, serverName };
  const password = (user: string) =>
    passwordFile === undefined
      ? askPassword(user, signal, "give --source-password-file")
      : readSecretFile(passwordFile, signal);
  const auth = username === undefined ? undefined : { username, password: await password(username), mechanism };
  return {
    name: args[0]!,
    from,
    topics,
    acls,
    schemas,
    discard,
    replicationFactor: flags["replication-factor"],
    tls,
    auth,
    oauth,
    principals: principalsOf(flags["map-principal"]),
  };
}

async function oauthOf({ flags, signal }: Invocation<Flags>): Promise<MirrorSpec["oauth"]> {
  const { "source-oauth-url": tokenUrl, "source-oauth-client": clientId, "source-oauth-scope": scope } = flags;
  const { "source-oauth-secret-file": secretFile, "source-oauth-ca": caFile, "source-oauth-extension": pairs } = flags;
  const audience = flags["source-oauth-audience"];
  if ((tokenUrl ?? clientId ?? secretFile ?? scope ?? audience ?? caFile ?? pairs[0]) === undefined) return undefined;
  if (tokenUrl === undefined || clientId === undefined || secretFile === undefined)
    throw new UsageError([
      "an OAuth login needs --source-oauth-url, --source-oauth-client and --source-oauth-secret-file",
    ]);
  if (flags["source-user"] !== undefined) throw new UsageError(["an OAuth login takes no --source-user"]);
  const extensions = pairs.map((pair) => {
    const [, name, value] = /^(.*?)=(.*)$/s.exec(pair) ?? [];
    if (name === undefined) throw new UsageError(["--source-oauth-extension takes NAME=VALUE"]);
    return [name, value!] as const;
  });
  return {
    tokenUrl,
    clientId,
    clientSecret: await readSecretFile(secretFile, signal),
    scope,
    audience,
    ca: caFile === undefined ? undefined : await readPemFile(caFile, "certificate", signal),
    extensions: extensions.length > 0 ? Object.fromEntries(extensions) : undefined,
  };
}

/**
 * Parses the `PRINCIPAL=User:NAME` pairs that map a source's principals to local users. A distinguished name
 * contains `=`, so a pair is split at its last `=User:`.
 */
function principalsOf(pairs: readonly string[]): Record<string, string[]> {
  const users = new Map<string, string[]>();
  for (const pair of pairs) {
    const [, principal, user] = /^(.+)=(User:.+)$/s.exec(pair) ?? [];
    if (principal === undefined)
      throw new UsageError(["--map-principal takes PRINCIPAL=User:NAME, as in 'User:CN=app,OU=hr=User:hr'"]);
    users.set(principal, [...(users.get(principal) ?? []), user!]);
  }
  return Object.fromEntries(users);
}

/**
 * Rethrows an error without the error table's advice, if its own message says what to do. The table's advice for
 * those codes is about something else.
 */
function withoutGeneralAdvice(error: unknown): never {
  const isOwn =
    error instanceof ClusterError &&
    ["INVALID_CONFIG", "POLICY_VIOLATION", "TOPIC_ALREADY_EXISTS"].includes(error.code);
  if (!isOwn) throw error;
  const { code, message } = error;
  const sourceProblem = /\bmirror \S+ cannot read \S+ (.*)/s.exec(message)?.[1];
  const exit = code === "INVALID_CONFIG" && sourceProblem === undefined ? "usage" : "failed";
  throw new CommandError(exit, message, {
    cause: error,
    help: /TLS|certificate/.test(sourceProblem ?? "") ? tlsAdvice : undefined,
  });
}
