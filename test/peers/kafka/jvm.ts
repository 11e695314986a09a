// Fetches Apache Kafka's jars with Maven and runs their main classes.

import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { Subprocess } from "../subprocess.ts";

const kafkaPom = readFileSync(join(import.meta.dirname, "pom.xml"));
const cache = join(import.meta.dirname, "../../../node_modules/.cache/kafka");
const directoryOf = (pom: Uint8Array) => join(cache, hash("sha256", pom).slice(0, 12));

/** Trades peak speed for a cheap start. Benchmarks must pass their own options. */
export const quickStart: readonly string[] = [
  "-XX:TieredStopAtLevel=1",
  "-XX:+UseSerialGC",
  "-XX:-UsePerfData",
  "-Xms128m",
  "-Xmx768m",
];

/** Returns why Kafka cannot run on this machine, if it cannot. */
export function whyNoKafka(): string | undefined {
  const major = /javac (\d+)/.exec(String(spawnSync("javac", ["-version"]).stdout))?.[1];
  if (Number(major ?? 0) < 25) return "JDK 25 or later is not installed";
  return existsSync(directoryOf(kafkaPom)) || spawnSync("mvn", ["--version"]).status === 0
    ? undefined
    : "Maven is not installed";
}

/**
 * Safe to call from several processes: the directory appears only when it is complete.
 * @returns the directory with the dependencies of that pom.xml.
 */
export async function fetchJars(pom: Uint8Array): Promise<string> {
  const jars = directoryOf(pom);
  if (existsSync(jars)) return jars;
  mkdirSync(cache, { recursive: true });
  const staging = mkdtempSync(join(cache, "staging-"));
  try {
    writeFileSync(join(staging, "pom.xml"), pom);
    const goal = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies";
    const env = { MAVEN_OPTS: quickStart.join(" "), ...process.env };
    await new Subprocess("mvn", ["--batch-mode", "--quiet", "--file", staging, goal], env).output();
    renameSync(join(staging, "target/dependency"), jars);
  } catch (error) {
    if (!existsSync(jars)) throw error;
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
  return jars;
}

export function fetchKafkaJars(): Promise<string> {
  return fetchJars(kafkaPom);
}

/** Compiles a source file against Kafka's jars, so that its process need not load the compiler. */
export async function compileJava(source: string, classes: string): Promise<void> {
  const classPath = join(await fetchKafkaJars(), "*");
  await new Subprocess("javac", ["-proc:none", "-cp", classPath, "-d", classes, source]).output();
}

/**
 * @param main A class in the jars or in the directory `classes`, or the path of a Java source file.
 * @param launcher A command that runs `java`, such as `env` with variables.
 */
export async function startJava(
  main: string,
  args: readonly string[],
  jvmOptions: readonly string[] = quickStart,
  classes?: string,
  launcher: readonly string[] = [],
): Promise<Subprocess> {
  const jars = await fetchKafkaJars();
  const logging = `-Dlog4j2.configurationFile=${join(import.meta.dirname, "log4j2.xml")}`;
  const classPath = [join(jars, "*"), classes ?? []].flat().join(delimiter);
  const [command, ...launch] = [...launcher, "java"];
  return new Subprocess(command, [...launch, ...jvmOptions, logging, "-cp", classPath, main, ...args]);
}

export type Properties = Readonly<Record<string, string | number | boolean>>;

export function formatProperties(properties: Properties): string {
  return Object.entries(properties)
    .map(([name, value]) => `${name}=${value}\n`)
    .join("");
}
