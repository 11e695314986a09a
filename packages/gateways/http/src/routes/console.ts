// Serves the console's static files. They are loaded at the first request, and need no login.

import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { type ConsoleFiles, loadConsole } from "@varve/console";
import type { App, AppContext } from "../context.ts";

interface StaticFile {
  readonly plain: Buffer;
  readonly gzipped: Buffer;
  readonly etag: string;
}

const contentTypes: Readonly<Record<keyof ConsoleFiles, string>> = {
  "index.html": "text/html",
  "console.js": "text/javascript",
  "console.css": "text/css",
  "icon.svg": "image/svg+xml",
};

/**
 * The console's content security policy, which allows only this node's own files and API. Trusted Types make the
 * browser reject `innerHTML`.
 */
const policy = [
  "default-src 'none'",
  ...["script", "style", "img", "connect"].map((kind) => `${kind}-src 'self'`),
  "frame-ancestors 'none'",
  "base-uri 'none'",
  "form-action 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join("; ");

export function consoleRoutes(app: App, { options }: AppContext): void {
  let loading: Promise<ReadonlyMap<string, StaticFile>> | undefined;
  for (const [name, type] of Object.entries(contentTypes)) {
    app.get(
      name === "index.html" ? "/" : `/${name}`,
      { config: { isPublic: true }, schema: { hide: true } },
      async ({ headers }, reply) => {
        loading ??= loadFiles(options.oidc?.issuer);
        const { plain, gzipped, etag } = (await loading).get(name)!;
        reply.headers({
          "cache-control": "no-cache",
          "content-security-policy": policy,
          etag,
          vary: "accept-encoding",
        });
        if (headers["if-none-match"] === etag) return reply.code(304).send();
        reply.type(`${type}; charset=utf-8`);
        if (!/\bgzip\b(?!;\s*q=0(?:\.0*)?(?:,|$))/.test(String(headers["accept-encoding"]))) return reply.send(plain);
        return reply.header("content-encoding", "gzip").send(gzipped);
      },
    );
  }
}

async function loadFiles(issuer: string | undefined): Promise<ReadonlyMap<string, StaticFile>> {
  const files = new Map<string, StaticFile>();
  for (const [name, text] of Object.entries(await loadConsole())) {
    const plain = Buffer.from(name === "index.html" && issuer !== undefined ? withProvider(text, issuer) : text);
    const etag = `W/"${createHash("sha256").update(plain).digest("base64url").slice(0, 22)}"`;
    files.set(name, { plain, gzipped: await promisify(gzip)(plain), etag });
  }
  return files;
}

/** Tells the login screen which OpenID Connect provider to offer. */
function withProvider(html: string, issuer: string): string {
  return html.replace("<body", `<body data-oidc-provider="${encodeURIComponent(new URL(issuer).host)}"`);
}
