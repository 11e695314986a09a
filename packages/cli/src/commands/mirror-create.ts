// `varve mirror create`: checks the source, and creates or changes a mirror.

import type { MirrorSpec } from "@varve/client";
import { ClusterError } from "@varve/model";
import { withCluster } from "../cluster/connection.ts";
import { askPassword } from "../cluster/credentials.ts";
import { type Invocation, UsageError } from "../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../definition/flag-tables.ts";
import { readPemFile, readSecretFile } from "../files/read-secret.ts";
import type { createFlags } from "../mirror/flags.ts";
import { CommandError } from "../process/failure.ts";
import { exitOfPlan } from "../terminal/plan.ts";
import { counted, printable } from "../terminal/table.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof createFlags;

const tlsAdvice =
  "TLS to the source has its own flags: --source-tls, --source-tls-ca FILE for a private CA, and --source-tls-cert with --source-tls-key.";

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
  return saved ? 0 : exitOfPlan(invocation, "nothing was changed; add --yes to create the mirror");
}

async function specOf({ args, flags, signal }: Invocation<Flags>): Promise<MirrorSpec> {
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
  const tls = flags["source-tls"] || (ca ?? cert ?? key) !== undefined ? { ca, cert, key } : false;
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
  };
}

/** These messages say what to do, and the error table's advice for their codes is about something else. */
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
