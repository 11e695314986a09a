// Records logins, denials and admin changes. Repeats of the first two are counted instead of
// written, so that a client cannot fill the disk.

import { type AclOperation, type AclResource, aclResourceNameBytesMax, hostOf } from "@varve/model";
import type { Clock, Counter, LogFields, Logger, Metrics, Timer } from "@varve/runtime";
import type { ClientConnection } from "./gatekeeper.ts";
import { auditEventsMax, auditWindowMs } from "./limits.ts";

type RepeatableEvent = "login" | "login-failed" | "denied";

interface Window {
  readonly events: Map<string, { readonly fields: LogFields; repeats: number }>;
  omitted: number;
}

export class AuditLog {
  readonly #clock: Clock;
  readonly #output: Logger;
  readonly #events: Counter<"event">;
  readonly #windows = new Map<RepeatableEvent, Window>();
  #timer: Timer | undefined;
  #isClosed = false;

  constructor({ clock, metrics }: { readonly clock: Clock; readonly metrics: Metrics }, output: Logger) {
    this.#clock = clock;
    this.#output = output;
    this.#events = metrics.counter({
      name: "varve_security_events_total",
      help: "Audit events: login, login-failed, denied and change.",
      labels: ["event"],
    });
  }

  login(connection: ClientConnection, user: string, mechanism: string): void {
    this.#repeatable("login", { user, ...origin(connection), mechanism, tls: connection.isTls });
  }

  loginFailed(
    connection: ClientConnection,
    fields: { readonly user: string | undefined; readonly mechanism: string | undefined; readonly cause: string },
  ): void {
    this.#repeatable("login-failed", { ...fields, ...origin(connection) });
  }

  /** @param isEnforced false if the request went ahead, in permissive mode. */
  denied(connection: ClientConnection, user: string, operation: AclOperation, { type, name }: AclResource, isEnforced: boolean): void {
    const resource = name.slice(0, aclResourceNameBytesMax);
    this.#repeatable("denied", { user, ...origin(connection), operation, resourceType: type, resource, enforced: isEnforced });
  }

  /** @param result "ok", or an error code. */
  changed(
    connection: ClientConnection,
    user: string,
    fields: { readonly action: string; readonly target: string; readonly result: string },
  ): void {
    this.#events.add(1, { event: "change" });
    this.#write("change", { user, ...origin(connection), ...fields });
  }

  /** Writes the pending counts. */
  close(): void {
    this.#isClosed = true;
    this.#endWindow();
  }

  #repeatable(event: RepeatableEvent, fields: LogFields): void {
    this.#events.add(1, { event });
    if (this.#isClosed) return;
    this.#timer ??= this.#clock.setTimer(auditWindowMs, () => this.#endWindow());
    const window = this.#windows.get(event) ?? { events: new Map(), omitted: 0 };
    this.#windows.set(event, window);
    const key = JSON.stringify(fields);
    const seen = window.events.get(key);
    if (seen !== undefined) seen.repeats += 1;
    else if (window.events.size >= auditEventsMax) window.omitted += 1;
    else {
      window.events.set(key, { fields, repeats: 0 });
      this.#write(event, fields);
    }
  }

  #endWindow(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const [event, { events, omitted }] of this.#windows) {
      for (const { fields, repeats } of events.values()) if (repeats > 0) this.#write(event, { ...fields, repeats });
      if (omitted > 0) this.#write(event, { omitted });
    }
    this.#windows.clear();
  }

  #write(event: string, fields: LogFields): void {
    this.#output.info("audit", { event, ...fields });
  }
}

function origin({ address, protocol }: ClientConnection): LogFields {
  return { host: hostOf(address) ?? address, protocol };
}
