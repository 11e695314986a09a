// The choice of light or dark colours, which the browser remembers.

import { Store } from "../store.ts";

export const themes = ["Auto", "Light", "Dark"] as const;
type Theme = (typeof themes)[number];

const storageKey = "varve.theme";

export const theme = new Store<Theme>(themes.find((name) => name === storage()?.getItem(storageKey)) ?? "Auto");

export function chooseTheme(name: Theme): void {
  storage()?.setItem(storageKey, name);
  theme.set(name);
  applyTheme();
}

export function applyTheme(): void {
  document.documentElement.style.colorScheme = theme.value === "Auto" ? "" : theme.value.toLowerCase();
}

/** Returns the browser's local storage, or undefined if the browser blocks site data. */
function storage(): Storage | undefined {
  try {
    return localStorage;
  } catch {
    return undefined;
  }
}
