// Replacements for built-ins that Node 20 or a test sandbox lacks. build.mjs substitutes them for
// the globals inside our own code, so the application's globals stay untouched.

import { types } from "node:util";

export function withResolvers() {
  let resolve;
  let reject;
  const promise = new Promise((onValue, onError) => {
    resolve = onValue;
    reject = onError;
  });
  return { promise, resolve, reject };
}

export function mapGroupBy(items, keyOf) {
  const groups = new Map();
  let index = 0;
  for (const item of items) {
    const key = keyOf(item, index++);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return groups;
}

export function objectGroupBy(items, keyOf) {
  const groups = Object.create(null);
  let index = 0;
  for (const item of items) {
    const key = keyOf(item, index++);
    groups[key] ??= [];
    groups[key].push(item);
  }
  return groups;
}

/** Jest runs tests in a separate realm, where errors from Node's modules are not `instanceof Error`. */
export const ErrorOfAnyRealm = {
  [Symbol.hasInstance]: (value) =>
    value instanceof Error || types.isNativeError(value) || value instanceof DOMException,
};
