// Tests that every export, command, flag, setting, call, route and metric of a release still exists.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { extractRelease, hasRelease, root } from "./release.ts";
import { surfaceOf } from "./surface.ts";

const kinds = ["export", "command", "flag", "setting", "rpc", "metric"];
const kindsIn = (names: Set<string>) => new Set([...names].map((name) => name.split(" ")[0]));
let current: Set<string> | undefined;

export function testReleasedNames(release: string, commit: string, { hasRoutes = true } = {}): void {
  test(`every name of ${release} still exists`, { timeout: 240_000 }, async ({ skip }) => {
    skip(!hasRelease(commit), `commit ${commit} is not in this clone; run git fetch --unshallow`);
    const tree = mkdtempSync(join(tmpdir(), "varve-names-"));
    onTestFinished(() => rmSync(tree, { recursive: true, force: true }));
    current ??= await surfaceOf(root, join(tree, "current-data"));
    await extractRelease(tree, commit);
    const released = await surfaceOf(tree, join(tree, "data"));
    expect(kindsIn(released)).toEqual(new Set(hasRoutes ? [...kinds, "route"] : kinds));
    expect([...released.difference(current)]).toEqual([]);
  });
}
