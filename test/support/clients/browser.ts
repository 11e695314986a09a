// Drives the console in the Chromium that is on the PATH. A test fails if its page logs an error or
// contacts another origin. With VARVE_TEST_SCREENSHOTS=DIRECTORY, the screens are saved there.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { chromium, type Locator, type Page } from "playwright-core";
import { afterAll, expect, onTestFinished } from "vitest";
import { bareEnvironment, varve as program } from "../processes/server-process.ts";

/** Only ends a wait that hangs. */
export const patience = { timeout: 30_000 };

function findChromium(): string {
  const directories = (process.env.PATH ?? "").split(delimiter);
  const found = ["chromium", "chromium-browser", "google-chrome"]
    .flatMap((name) => directories.map((path) => join(path, name)))
    .find(existsSync);
  if (found === undefined)
    throw new Error("the console's tests need Chromium on the PATH; on Debian, install the package chromium");
  return found;
}

/**
 * @param otherOrigins origins that the page may contact too.
 * @returns a function that opens a link of the console at `url`, in a new browser profile.
 */
export async function startBrowser(url: string, otherOrigins: readonly string[] = []) {
  const origins = [new URL(url).origin, ...otherOrigins];
  const browser = await chromium.launch({ executablePath: findChromium(), args: ["--disable-gpu", "--disable-quic"] });
  afterAll(() => browser.close());
  /** @param expectedFailures matches the browser's messages about requests that the test makes fail. */
  return async (link: string, expectedFailures?: RegExp): Promise<Screen> => {
    const context = await browser.newContext({
      viewport: { width: 1280, height: 800 },
      permissions: ["clipboard-read", "clipboard-write"],
      // A secure test cluster has its own CA.
      ignoreHTTPSErrors: true,
    });
    context.setDefaultTimeout(patience.timeout);
    const page = await context.newPage();
    const problems: string[] = [];
    page.on("pageerror", (error) => problems.push(String(error.stack)));
    page.on("console", (message) => {
      const isExpected = message.text().startsWith("Failed to load resource") && expectedFailures?.test(message.text());
      if (message.type() === "error" && !isExpected) problems.push(`${message.text()} at ${message.location().url}`);
    });
    context.on("request", (request) => {
      if (!origins.includes(new URL(request.url()).origin)) problems.push(`a request to ${request.url()}`);
    });
    onTestFinished(async ({ task }) => {
      if (task.result?.state === "fail") console.error(await page.locator("body").textContent());
      const seen = [...problems];
      await context.close();
      expect(seen).toEqual([]);
    });
    await page.goto(`${url}/#${link}`);
    return new Screen(page);
  };
}

export class Screen {
  readonly page: Page;

  constructor(page: Page) {
    this.page = page;
  }

  /** Waits until the text is visible. */
  async sees(text: string | RegExp, within: Locator | Page = this.page): Promise<void> {
    await within.getByText(text).filter({ visible: true }).first().waitFor();
  }

  /** Clicks a button or link, in the dialog if one is open. */
  async click(name: string): Promise<void> {
    const scope = await this.#scope();
    const named = { name, exact: true };
    const control = scope.getByRole("button", named).or(scope.getByRole("link", named)).first();
    // A busy button ignores the press.
    await control.and(this.page.locator(':not([aria-busy="true"])')).click();
  }

  async fill(fields: Readonly<Record<string, string>>): Promise<void> {
    const scope = await this.#scope();
    for (const [label, text] of Object.entries(fields)) await scope.getByLabel(label, { exact: true }).fill(text);
  }

  region(name: string): Locator {
    return this.page.getByRole("region", { name, exact: true });
  }

  /** The text of each cell of the tables in `within`, by row. */
  rows(within: Locator = this.page.locator("main")): Promise<string[][]> {
    return within
      .locator("tbody tr")
      .evaluateAll((rows) => rows.map((row) => [...row.children].map((cell) => cell.textContent.trim())));
  }

  figure(label: string): Promise<string | null> {
    return this.page.locator(`dt:text-is("${label}") + dd`).textContent();
  }

  async copy(button: string): Promise<string> {
    await this.page.evaluate(() => navigator.clipboard.writeText(""));
    await this.click(button);
    const read = () => this.page.evaluate(() => navigator.clipboard.readText());
    await expect.poll(read, patience).not.toBe("");
    return read();
  }

  /** Runs what "Copy as CLI" copies in a shell. @returns its output. */
  async runCopiedCommand(): Promise<string> {
    const script = `varve() { "${process.execPath}" "${program}" "$@"; }\n${await this.copy("Copy as CLI")}`;
    return (await promisify(execFile)("sh", ["-c", script], { env: bareEnvironment() })).stdout;
  }

  async screenshot(name: string): Promise<void> {
    const directory = process.env.VARVE_TEST_SCREENSHOTS;
    if (directory === undefined) return;
    for (const colorScheme of ["dark", "light"] as const) {
      await this.page.emulateMedia({ colorScheme });
      await this.page.screenshot({ path: join(directory, `${name}-${colorScheme}.png`), caret: "initial" });
    }
  }

  /** Also on a phone's screen, which the page must fit. */
  async screenshotWidths(name: string): Promise<void> {
    await this.screenshot(name);
    await this.page.setViewportSize({ width: 390, height: 800 });
    await this.screenshot(`${name}-narrow`);
    expect(await this.page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
    await this.page.setViewportSize({ width: 1280, height: 800 });
  }

  async #scope(): Promise<Locator | Page> {
    const dialog = this.page.getByRole("dialog");
    return (await dialog.count()) > 0 ? dialog : this.page;
  }
}
