// Buttons that copy text or a `varve` command to the clipboard.

import type { Cluster, Session } from "@varve/rest-api";
import { problemOf, request } from "../api/request.ts";
import { type Command, commandLine } from "../text/cli.ts";
import { sentence } from "../text/format.ts";
import { showToast } from "./toast.tsx";

const defaultBootstrap = "127.0.0.1:7070";
let bootstrap: string | undefined;

/**
 * Finds the bootstrap address for a copied CLI command. With access control there is none: the command relies on
 * the user's profile, which also holds the login and the CA.
 */
export async function findBootstrap({ accessControl, nodeId }: Session): Promise<void> {
  if (accessControl !== "off") return;
  const cluster = await request<Cluster>("GET", "/cluster").catch(() => undefined);
  const address = cluster?.nodes.find((node) => node.nodeId === nodeId)?.address;
  if (address && address !== defaultBootstrap) bootstrap = address;
}

/** A button that copies the equivalent CLI command. Several commands are chained to run in order until one fails. */
export function CopyCli({ command }: { command(): Command | readonly Command[] }) {
  const lineOf = ({ flags, ...rest }: Command) => commandLine({ ...rest, flags: { ...flags, bootstrap } });
  const line = () => [command()].flat().map(lineOf).join(" && ");
  return <CopyButton label="Copy as CLI" class="copy cli" text={line} />;
}

export function CopyButton({ label, text, class: kind = "copy" }: { label: string; class?: string; text(): string }) {
  const copy = async () => {
    try {
      const copied = text();
      // Browsers offer the clipboard only to pages from localhost or over TLS.
      if (!isSecureContext) return void prompt("Copy this text:", copied);
      await navigator.clipboard.writeText(copied);
      showToast("Copied", copied.slice(0, 400));
    } catch (error) {
      showToast(`Not copied. ${sentence(problemOf(error).detail)}`);
    }
  };
  return (
    <button type="button" class={kind} onClick={() => void copy()}>
      {label}
    </button>
  );
}
