// `varve cert status`: lists certificates, and exits with 7 if one expires soon.

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { Invocation } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { CommandError } from "../../failures/failure.ts";
import { counted, printable, table } from "../../terminal/table.ts";
import { authorityFiles, dateOf, dayMs } from "./directory.ts";
import type { DirectoryFlags, statusFlags } from "./flags.ts";
import { describeCertificate, isSignedBy, readCertificates } from "./inspect.ts";

export async function run({
  args,
  flags,
  output,
  say,
  signal,
}: Invocation<DirectoryFlags & typeof statusFlags>): Promise<number> {
  const files = args.length > 0 ? args : certificatesIn(flags.dir);
  const caFile = authorityFiles(flags.dir).certFile;
  const authorities = existsSync(caFile) ? await readCertificates(caFile, signal) : undefined;
  const nowMs = Date.now();
  const rows = [];
  for (const file of files) {
    for (const certificate of await readCertificates(file, signal)) {
      const description = describeCertificate(certificate);
      const leftMs = description.expires.getTime() - nowMs;
      const isEarly = description.validFrom.getTime() > nowMs;
      rows.push({
        file,
        ...description,
        daysLeft: Math.trunc(leftMs / dayMs),
        signedByCa: authorities === undefined ? null : isSignedBy(certificate, authorities),
        status: leftMs <= 0 ? "expired" : isEarly ? "not-yet-valid" : leftMs <= flags.within ? "expiring" : "ok",
      });
    }
  }
  if (flags.format === "json") output.json(rows);
  else {
    const cells = rows.map(({ file, kind, subject, nodeId, hosts, expires, daysLeft, signedByCa, status }) => {
      const signed = signedByCa === null ? "-" : signedByCa ? "yes" : "no";
      return [file, kind, subject, nodeId ?? "-", hosts.join(",") || "-", dateOf(expires), daysLeft, signed, status];
    });
    output.print(
      table(["FILE", "KIND", "SUBJECT", "NODE", "HOSTS", "EXPIRES", "DAYS", "SIGNED BY CA", "STATUS"], cells),
    );
  }
  await output.flush();
  const failing = rows.filter(({ status }) => status !== "ok");
  if (failing.length === 0) return exitCodes.ok.code;
  const names = printable([...new Set(failing.map(({ file }) => file))].join(", "));
  say(
    `varve: ${counted(failing.length, "certificate")} to renew, in ${names}; repeat the \`varve cert\` command with --force`,
  );
  return exitCodes.conditionNotMet.code;
}

function certificatesIn(directory: string): readonly string[] {
  const names = existsSync(directory) ? readdirSync(directory).filter((name) => name.endsWith(".crt")) : [];
  if (names.length > 0) return names.sort().map((name) => join(directory, name));
  throw new CommandError("notFound", `there are no .crt files in ${directory}`, {
    help: "--dir names another directory; `varve cert init` creates a CA.",
  });
}
