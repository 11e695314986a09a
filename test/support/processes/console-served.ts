// Checks, without a browser, that a packaged node serves the console.

import assert from "node:assert/strict";

const signsOfContent = {
  "": 'src="console.js"',
  "console.js": "Copy as CLI",
  "console.css": ".uplot",
  "icon.svg": "<svg",
};

export async function checkConsoleIsServed(url: string): Promise<void> {
  for (const [file, sign] of Object.entries(signsOfContent)) {
    const response = await fetch(`${url}/${file}`);
    assert.ok(
      response.ok && (await response.text()).includes(sign),
      `${url}/${file} is not the console's file (${response.status})`,
    );
  }
}
