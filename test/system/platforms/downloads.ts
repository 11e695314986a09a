// Downloads runtimes through npm, pip and apt into a cache that outlives the clone.

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Project } from "../published/project.ts";

const cacheDirectory = process.env.VARVE_TEST_PLATFORMS ?? "/var/cache/varve-ci/platforms";

/** Returns the cache's directory `name`, after `fill` has completed in it once for these `versions`. */
export async function cached(
  name: string,
  versions: readonly string[],
  fill: (target: Project) => Promise<unknown>,
): Promise<string> {
  const directory = join(cacheDirectory, name);
  const stamp = join(directory, "stamp");
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === versions.join(" ")) return directory;
  rmSync(directory, { recursive: true, force: true });
  const target = new Project(directory);
  await fill(target);
  target.write("stamp", versions.join(" "));
  return directory;
}

/** Unpacks an npm package of any platform. @returns its directory. */
export function npmPackage(name: string, version: string): Promise<string> {
  return cached(name.replace("@", "").replace("/", "-"), [version], async (target) => {
    const tarball = (await target.run("npm", "pack", "--silent", "--prefer-offline", `${name}@${version}`)).trim();
    await target.run("tar", "--extract", "--strip-components=1", "--file", tarball);
    rmSync(target.path(tarball));
  });
}

/**
 * Unpacks packages of a Debian release from the machine's own mirror. The release fixes their versions.
 * Nothing is installed, so qemu registers no binfmt handler.
 * @returns the root of the unpacked files.
 */
export function debianPackages(release: string, names: readonly [string, ...string[]]): Promise<string> {
  return cached(names[0], [release, ...names], async (target) => {
    const sources = await target.run("apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)");
    const mirror = sources.split("\n").find((uri) => uri.endsWith("/debian/"));
    if (mirror === undefined) throw new Error("apt has no Debian mirror among its sources");
    mkdirSync(target.path("apt/partial"), { recursive: true });
    target.write(
      "sources.list",
      `deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${mirror} ${release} main\n`,
    );
    const options = [
      `Dir::Etc::SourceList=${target.path("sources.list")}`,
      "Dir::Etc::SourceParts=-",
      `Dir::State::Lists=${target.path("apt")}`,
      `Dir::Cache=${target.path("apt")}`,
      "Dir::State::Status=/dev/null",
    ].flatMap((option) => ["-o", option]);
    await target.run("apt-get", ...options, "update", "--error-on=any");
    await target.run("apt-get", ...options, "download", ...names);
    const archives = readdirSync(target.directory).filter((name) => name.endsWith(".deb"));
    for (const archive of archives) await target.run("dpkg", "--extract", archive, ".");
    for (const name of ["apt", ...archives]) rmSync(target.path(name), { recursive: true });
  });
}
