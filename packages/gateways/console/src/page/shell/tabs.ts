// Keeps the console's tabs in step, since they share the login cookie.

const channel = new BroadcastChannel(`varve.login ${location.pathname}`);
// A reload also drops the former user's data and open dialogs.
channel.onmessage = () => location.reload();

/** Tells the other tabs that this one has logged in or out. */
export function announceLoginChange(): void {
  channel.postMessage("changed");
}
