// Builds the documentation site and reads it in Chromium, on a laptop's screen and on a phone's.
// With VARVE_TEST_SITE=built, the last build is tested instead.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import * as client from "@varve/client";
import { afterAll, describe, expect, test } from "vitest";
import { outputDirectory, root } from "../../../site/paths.ts";
import { patience, startBrowser } from "../../support/clients/browser.ts";
import { readPage } from "../../support/examples.ts";

const node = (...args: string[]) =>
  promisify(execFile)(process.execPath, args, { cwd: root, env: { ...process.env, NODE_ENV: "production" } });

// The build fails on a broken link or anchor in any page. Below a path, it also finds the links that ignore the base.
if (process.env.VARVE_TEST_SITE !== "built") await node("site/main.ts", "--base", "/varve/");
const server = spawn(process.execPath, [join(root, "site/main.ts"), "serve", "--port", "0"], {
  stdio: ["ignore", "pipe", "inherit"],
});
afterAll(() => void server.kill());
await once(server.stdout, "readable");
const url = new URL(String(server.stdout.read())).href;
const openProfile = await startBrowser(url.slice(0, -1)).catch((error) => {
  server.kill();
  throw error;
});

async function open(width: number) {
  const screen = await openProfile("");
  const { page } = screen;
  await page.setViewportSize({ width, height: 900 });
  const hydrated = () => page.waitForFunction(() => "__vue_app__" in document.querySelector("#app")!);
  await hydrated();
  return { screen, page, visit: (path: string) => page.goto(url + path).then(hydrated) };
}

/** A newcomer's questions, and the page that must be among the first three results. */
const questions = {
  "how do I install it": "install",
  "retry a failed job": "queues",
  "run a job on a cron schedule": "schedules",
  "exactly once delivery": "delivery",
  "migrate from Kafka": "migrating-from-kafka",
  "what is a consumer group": "groups",
  "set up TLS": "security",
  "restore a backup": "backup",
  "deploy on Kubernetes": "kubernetes",
  Prisma: "postgres",
  Debezium: "recipes/debezium",
  GDPR: "erasing-data",
  "graceful shutdown": "getting-started",
  "unit test my handler": "testing",
};

test("a wide screen shows every column of the settings", async () => {
  const { page, visit } = await open(1440);
  await visit("reference/settings.html");
  const hiddenWidths = await page
    .locator("table")
    .evaluateAll((all) => all.map((one) => one.scrollWidth - one.clientWidth));
  expect(Math.max(...hiddenWidths)).toBe(0);
});

describe.for([
  { name: "wide", width: 1440 },
  { name: "narrow", width: 390 },
])("on a $name screen", ({ name, width }) => {
  test("the front page leads to the tutorial, and its sidebar to a guide", async () => {
    const { page } = await open(width);
    await page.locator(".VPHero").getByRole("link", { name: "Get started" }).click();
    await page.getByRole("heading", { level: 1, name: "Getting started" }).waitFor();
    if (name === "narrow") await page.getByRole("button", { name: "Menu", exact: true }).click();
    await page.locator(".VPSidebar").getByRole("link", { name: "Queues", exact: true }).click();
    await page.getByRole("heading", { level: 1, name: "Queues" }).waitFor();
  });

  test("each kind of page fits the screen", async () => {
    const { screen, page, visit } = await open(width);
    for (const path of [
      "index",
      "queues",
      "architecture",
      "reference/settings",
      "api/queues",
      "repository/test/runner/stages-ts",
    ]) {
      await visit(`${path}.html`);
      await screen.screenshot(`site-${name}-${path.replaceAll("/", "-")}`);
      expect(await page.evaluate(() => document.documentElement.scrollWidth), path).toBe(width);
    }
  });

  test("the search finds the page for each question of a newcomer", async () => {
    const { screen, page } = await open(width);
    await page.getByRole("button", { name: "Search" }).click();
    const [input, results] = [page.locator("#localsearch-input"), page.locator("a.result")];
    for (const [question, guide] of Object.entries(questions)) {
      await input.clear();
      await results.first().waitFor({ state: "detached" });
      await input.fill(question);
      await results.first().waitFor();
      const links = await results.evaluateAll((all) => all.slice(0, 3).map((link) => link.href));
      const pages = links.map((link) => link.slice(url.length).split(".html")[0]);
      expect.soft(pages, `"${question}" found ${pages}`).toContain(guide);
    }
    await screen.screenshot(`site-${name}-search`);
    await results.and(page.locator('[href*="/testing.html"]')).first().click();
    await page.getByRole("heading", { level: 1, name: "Test" }).waitFor();
  });
});

test("the header has the version, and the tutorial leads to the source", async () => {
  const { version } = JSON.parse(readPage("package.json")) as { version: string };
  const { screen, page, visit } = await open(1440);
  await visit("getting-started.html");
  expect(await page.locator(".VPNavBarTitle").textContent()).toContain(`Varve ${version}`);
  await page.locator("main").getByRole("link", { name: "Varve's repository" }).click();
  await screen.sees(new RegExp(`describes Varve ${version}, at commit [0-9a-f]{12}`));
});

test("the theme follows the system's", async () => {
  const { page } = await open(1440);
  const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  expect(await background()).toBe("rgb(255, 255, 255)");
  await page.emulateMedia({ colorScheme: "dark" });
  await expect.poll(background, patience).toBe("rgb(27, 27, 31)");
});

test("the API reference lists the SDK's exports, with the tooling ones apart", async () => {
  const { page, visit } = await open(1440);
  await visit("api/");
  const listed = (link: string) => page.locator(`main a[href*="${link}"]`).allTextContents();
  expect(await listed(".html#")).toEqual(expect.arrayContaining(Object.keys(client)));
  expect(await listed("tooling.html")).toContain("healthProblems");
  expect(await listed("admin.html")).not.toContain("healthProblems");
});

test("a type in a signature leads to its options", async () => {
  const { screen, page, visit } = await open(1440);
  await visit("api/client.html");
  await page.locator(".signature").getByRole("link", { name: "RunOptions", exact: true }).first().click();
  await page.locator("h2#RunOptions").waitFor();
  await screen.sees("concurrency?: number");
  await screen.sees(/Inherited from FailureOptions:.*deadLetter/);
  await screen.screenshot("site-options");
});

test("every page of the manual is on the site", () => {
  const pages = globSync("**/*.md", { cwd: join(root, "docs"), exclude: ["README.md"] });
  const built = globSync("**/*.html", { cwd: outputDirectory });
  expect(pages.filter((page) => !built.includes(page.replace(/md$/, "html")))).toEqual([]);
});

// The types of VitePress are installed only by a build, so the lint stage cannot check this.
test("the generator's types are correct", async () => {
  const { stdout, stderr } = await node("node_modules/typescript/bin/tsc", "-p", "site").catch((error) => error);
  expect(stdout + stderr).toBe("");
});
